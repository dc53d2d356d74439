/** The bulk calls of client libraries in a sharded database: at their limits, under contention, and in a failover. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply, ReplyReader, replyToText } from '@torc/testkit/clients/reply-reader';
import { SimRing } from '@torc/testkit/sim-ring';

type Words = readonly string[];

/** Returns a function that sends commands, and resolves with the last reply. It does not advance time. */
function connect(ring: SimRing, id: string): (...commands: readonly Words[]) => Promise<Reply> {
  const reader = new ReplyReader();
  let onReply = (_: Reply): void => {};
  const socket = ring.openSocket(id, (bytes) => {
    reader.push(Buffer.from(bytes));
    for (let reply = reader.next(); reply !== undefined; reply = reader.next()) onReply(reply);
  });
  return (...commands) =>
    new Promise((resolve) => {
      let left = commands.length;
      onReply = (reply) => ((left -= 1) === 0 ? resolve(reply) : undefined);
      socket.receive(Buffer.concat(commands.map((command) => encodeCommandAsResp(command))));
    });
}

function keysOf(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `k${n}`);
}

function mset(keys: Words, value: string): Words {
  return ['MSET', ...keys.flatMap((key) => [key, value])];
}

/** Django's `set_many`. */
function setMany(keys: Words, value: string): Words[] {
  return [['MULTI'], mset(keys, value), ...keys.map((key) => ['EXPIRE', key, '300']), ['EXEC']];
}

test('thousands of keys are written, read and deleted, and past a limit nothing is written', async () => {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 4 });
  const send = connect(ring, 'n1');
  const ask = async (...commands: readonly Words[]) => replyToText(await ring.world.settle(send(...commands)));
  const keys = keysOf(5000);
  assert.equal(await ask(...setMany(keys, 'v')), `[OK, ${keys.map(() => 1).join(', ')}]`);
  assert.equal(await ask(['MGET', ...keys]), `[${keys.map(() => 'v').join(', ')}]`);
  const remedy = /ERR .*send less .*per command or transaction.*nothing was written/;
  assert.match(await ask(mset(keysOf(65_537), 'w')), remedy);
  assert.match(await ask(['DEL', ...keysOf(65_537)]), remedy);
  assert.match(await ask(mset(keysOf(24), 'w'.repeat(1024 * 1024))), remedy);
  assert.match(await ask(...setMany(keysOf(24), 'w'.repeat(1024 * 1024))), remedy);
  assert.equal(await ask(['GET', 'k0']), 'v');
  assert.equal(await ask(['DEL', ...keys]), '5000');
});

for (const fault of ['stop', 'cut'] as const) {
  test(`overlapping bulk calls get no error, also while a leader is lost: ${fault}`, async () => {
    for (const lost of ['n1', 'n2']) {
      const ring = await SimRing.start({ unsharded: [], partitionBits: 4, seed: lost });
      const { world } = ring;
      const [all, others] = [keysOf(30), ['n1', 'n2', 'n3'].filter((id) => id !== lost)];
      const errors: string[] = [];
      const endMs = world.scheduler.nowMs() + 4000;
      const runClient = async (n: number): Promise<void> => {
        const [send, random] = [connect(ring, others[n % 2] as string), ring.random.fork(`client ${n}`)];
        while (world.scheduler.nowMs() < endMs) {
          const keys = Array.from({ length: 6 }, () => random.pick(all));
          const calls = [setMany(keys, 'v'), [mset(keys, 'v')], [['MGET', ...keys]], [['DEL', ...keys]]];
          const reply = await send(...random.pick(calls));
          if ([reply].flat().some((one) => one instanceof ErrorReply)) errors.push(replyToText(reply));
          await world.sleep(40);
        }
      };
      const clients = Promise.all(Array.from({ length: 12 }, (_, n) => runClient(n)));
      await world.pass(500);
      if (fault === 'cut') ring.cutOff(lost);
      else await ring.stopNode(lost);
      await world.settle(clients);
      assert.deepEqual(errors, []);
    }
  });
}
