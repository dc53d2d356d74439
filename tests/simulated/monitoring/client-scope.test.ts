/** CLIENT LIST, KILL and UNBLOCK across the members of a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createHealthReportHandler } from '@torc/server/health/member-report';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { ONE_PARTITION } from '../../support/sharded-ring.ts';

/** Starts a ring with a blocked worker on n2 and on n3, and returns what these have received. */
async function startRing(options: SimRingOptions = {}): Promise<[SimRing, Record<string, string>]> {
  const ring = await SimRing.start({ ...ONE_PARTITION, hasReports: true, ...options });
  const output: Record<string, string> = {};
  for (const name of ['n2', 'n3']) {
    ring.node(name).reports.source = createHealthReportHandler(ring.sim(name).server?.resp.info ?? assert.fail());
    const socket = ring.openSocket(name, (bytes) => (output[name] = Buffer.from(bytes).toString()));
    socket.on('close', () => (output[name] = 'closed'));
    socket.receive(Buffer.from('CLIENT SETNAME worker\r\nBLPOP jobs 0\r\n'));
  }
  await ring.world.pass(100);
  return [ring, output];
}

async function workers(send: Pipeline, command = 'CLIENT LIST'): Promise<{ id: string; node: string }[]> {
  const text = String((await send(command))[0]);
  assert.match(text, /^id=/);
  return [...text.matchAll(/^id=(\d+) .* name=worker .* node=(\w+)$/gm)].map(([, id = '', node = '']) => ({
    id,
    node,
  }));
}

test('after ACL SETUSER off and CLIENT KILL USER, the user has no connection on any node', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const closed: string[] = [];
  for (const name of ['n1', 'n2', 'n3']) {
    await ring.pipeline(name)('ACL SETUSER app on >secret ~* &* +@all');
    for (const command of ['GET key', 'BLPOP jobs 0', 'SUBSCRIBE news', 'MONITOR']) {
      const socket = ring.openSocket(name, () => {});
      socket.on('close', () => closed.push(name));
      socket.receive(Buffer.from(`AUTH app secret\r\n${command}\r\n`));
    }
  }
  await ring.world.pass(100);
  const admin = ring.pipeline('n1');
  assert.equal(String(await admin('CLIENT LIST')).match(/ user=app /g)?.length, 12);
  assert.deepEqual(await admin('CLIENT SETNAME redisinsight', 'ACL SETUSER app off', 'CLIENT KILL USER app'), [
    'OK',
    'OK',
    12,
  ]);
  await ring.world.pass(100);
  assert.equal(closed.length, 12);
});

test('a KILL by address closes a client on any node, unless clients of several nodes have that address', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const closed: string[] = [];
  for (const [name, remotePort] of [
    ['n1', 7],
    ['n2', 7],
    ['n2', 8],
    ['n1', 9],
  ] as const) {
    const socket = Object.assign(
      ring.openSocket(name, () => {}),
      { remoteAddress: '10.0.0.1', remotePort },
    );
    socket.on('close', () => closed.push(`${name}:${remotePort}`));
  }
  const n1 = ring.pipeline('n1');
  for (const reply of await n1('CLIENT KILL 10.0.0.1:7', 'CLIENT KILL ADDR 10.0.0.1:7'))
    assert.match(String(reply), /^-ERR clients of several nodes have this address/);
  assert.deepEqual(await n1('CLIENT KILL 10.0.0.1:8', 'CLIENT KILL 10.0.0.1:8'), ['OK', '-ERR No such client']);
  ring.sim('n3').crash('process');
  await ring.world.pass(3000);
  assert.deepEqual(await n1('CLIENT KILL ADDR 10.0.0.1:9'), [1]);
  assert.match(String(await n1('CLIENT KILL 10.0.0.1:6')), /^-UNKNOWN node n3/);
  assert.deepEqual(closed, ['n2:8', 'n1:9']);
});

test('while a member is down, CLIENT LIST omits it, and CLIENT KILL does what it can and says so', async () => {
  const [ring, output] = await startRing();
  const n1 = ring.pipeline('n1');
  ring.sim('n3').crash('process');
  assert.equal((await workers(n1)).length, 1);
  assert.match(String((await n1('MULTI', 'CLIENT LIST', 'EXEC'))[2]), /^id=/);
  assert.match(
    String((await n1('MULTI', 'CLIENT KILL TYPE normal', 'DISCARD'))[1]),
    /not allowed inside a transaction/,
  );
  assert.match(String(await n1('CLIENT KILL TYPE normal')), /^-UNKNOWN node n3 .*repeat it/);
  await ring.world.pass(100);
  assert.equal(output['n2'], 'closed');
});

test('with --client-scope node, SCOPE RING lists all clients, with ids that name their nodes', async () => {
  const [ring, output] = await startRing({ clientScope: 'node' });
  const n1 = ring.pipeline('n1');
  assert.deepEqual(await workers(n1), []);
  const [second, third] = await workers(n1, 'CLIENT LIST SCOPE RING TYPE normal');
  assert.deepEqual([second?.node, third?.node], ['n2', 'n3']);
  assert.deepEqual(await workers(n1, `CLIENT LIST ID 1 ${third?.id}`), [third]);
  // All three connections have the number 1 on their nodes.
  assert.deepEqual(await n1('CLIENT ID', 'CLIENT KILL ID 1 SCOPE RING'), [1, 0]);
  assert.deepEqual(await n1(`CLIENT KILL ID ${second?.id}`, `CLIENT UNBLOCK ${third?.id} ERROR`), [1, 1]);
  await ring.world.pass(100);
  assert.match(`${output['n2']} ${output['n3']}`, /^closed -UNBLOCKED/);
  assert.deepEqual(await n1('CLIENT KILL USER default SCOPE RING'), [1]);
});

test('with --client-scope ring, plain commands cover the ring, except those of monitoring tools', async () => {
  const [ring] = await startRing({ clientScope: 'ring' });
  const n1 = ring.pipeline('n1');
  assert.equal((await workers(n1)).length, 2);
  const [id, lines] = await n1('CLIENT ID', 'CLIENT LIST');
  assert.match(String(lines), new RegExp(`^id=${String(id)} `));
  assert.deepEqual(await workers(n1, 'CLIENT LIST SCOPE NODE'), []);
  assert.match(String((await n1('MULTI', 'CLIENT LIST', 'DISCARD'))[1]), /not allowed inside a transaction/);
  for (const invalid of ['LIST SCOPE all', 'LIST SCOPE', 'KILL SCOPE RING', 'KILL TYPE normal SCOPE all']) {
    assert.deepEqual(await n1(`CLIENT ${invalid}`), ['-ERR syntax error']);
  }
  await n1('CLIENT SETNAME redis_exporter');
  assert.deepEqual(await workers(n1), []);
  await n1('ACL SETUSER app on nopass +@all -client|kill -client|list', 'AUTH app any');
  for (const reply of await n1('CLIENT LIST SCOPE RING', 'CLIENT KILL TYPE normal SCOPE RING')) {
    assert.match(String(reply), /^-NOPERM/);
  }
});

test('a member that is down is never omitted silently', async () => {
  const [ring] = await startRing({ clientScope: 'ring' });
  const n1 = ring.pipeline('n1');
  ring.sim('n3').crash('process');
  await ring.world.pass(3000);
  assert.match(String((await n1('CLIENT LIST'))[0]), /^-UNAVAILABLE node n3 is unreachable/);
  assert.equal((await workers(n1, 'CLIENT LIST SCOPE REACHABLE')).length, 1);
});
