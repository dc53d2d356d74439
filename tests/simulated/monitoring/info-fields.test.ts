/** The fields of INFO and CLUSTER INFO that alerts read have the meaning that they have in Redis. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Connection } from '@torc/server/resp/connection';
import { type Pipeline, SimRing } from '@torc/testkit/sim-ring';

async function fields(send: Pipeline, command: string, ...names: readonly string[]): Promise<string[]> {
  const text = String((await send(command))[0]);
  return names.map((name) => new RegExp(`^${name}:(.*)\r$`, 'm').exec(text)?.[1] ?? 'absent');
}

/** Returns `connected_slaves`, and the number of different, well-formed lines that a monitor finds by index. */
async function followers(send: Pipeline): Promise<string> {
  const [count, ...lines] = await fields(send, 'INFO replication', 'connected_slaves', 'slave0', 'slave1', 'slave2');
  const valid = lines.filter((line) => /^ip=[\w.-]+,port=[1-9]\d*,state=online,offset=0,lag=0$/.test(line));
  return `${count} ${new Set(valid).size}`;
}

test('INFO and CLUSTER INFO show lost members', async () => {
  const ring = await SimRing.start({ partitionBits: 2, unsharded: [] });
  const n1 = ring.pipeline('n1');
  const state = async (): Promise<string> => {
    const cluster = await fields(n1, 'CLUSTER INFO', 'cluster_size', 'cluster_slots_pfail', 'cluster_slots_fail');
    return [await followers(n1), ...cluster].join(' ');
  };
  assert.equal(await state(), '2 2 3 0 0');
  ring.cutOff('n3');
  await ring.world.pass(15_000);
  assert.equal(await state(), '1 1 2 0 0');
  ring.openSocket('n1', () => {}).receive(Buffer.from('SET k 1\r\nWAIT 2 500\r\n'));
  await ring.world.pass(200);
  assert.deepEqual(await fields(n1, 'INFO clients', 'blocked_clients'), ['1']);
  ring.sim('n2').crash('process');
  await ring.world.pass(10_000);
  assert.equal(await state(), '0 0 1 0 16384');
});

test('with more members than replicas, WAIT reaches connected_slaves', async () => {
  const ring = await SimRing.start({ nodes: 5, partitionBits: 3 });
  const n1 = ring.pipeline('n1');
  assert.deepEqual(await fields(n1, 'INFO', 'connected_slaves', 'cluster_size'), ['2', '5']);
  for (const id of ['n1', 'n2', 'n3', 'n4', 'n5']) assert.equal(await followers(ring.pipeline(id)), '2 2');
  assert.deepEqual(await n1('SET k 1', 'WAIT 2 1000'), ['OK', 2]);
  ring.sim('n5').crash('process');
  await ring.world.pass(10_000);
  assert.deepEqual(await fields(n1, 'INFO', 'connected_slaves'), ['1']);
});

test('INFO examines no connections while none waits, because some clients send it on each new one', async (t) => {
  const ring = await SimRing.start({ partitionBits: 0 });
  const n1 = ring.pipeline('n1');
  const isSuspended = t.mock.getter(Connection.prototype, 'isSuspended');
  assert.deepEqual(await fields(n1, 'INFO', 'blocked_clients'), ['0']);
  assert.equal(isSuspended.mock.callCount(), 0);
  await n1('CLIENT PAUSE 5000 WRITE');
  ring.openSocket('n1', () => {}).receive(Buffer.from('SET k 1\r\n'));
  await ring.world.pass(100);
  assert.deepEqual(await fields(n1, 'INFO', 'blocked_clients'), ['1']);
});
