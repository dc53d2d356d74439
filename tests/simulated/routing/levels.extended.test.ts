/** Tests consistency levels through RESP on a ring of three: with all nodes up, with a majority, and with one node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { type Pipeline, SimRing } from '@torc/testkit/sim-ring';
import { isCaughtUp } from '../recovery/ring.ts';

const NODES = ['n1', 'n2', 'n3'];
const FEW_PARTITIONS = { partitionBits: 3, partitionsPerMember: 0 };
const FAILOVER_MS = 5000;

/** Sends the commands one at a time, and compares the first word of each reply. */
async function expect(ask: Pipeline, ...steps: readonly (readonly [line: string, reply: string])[]): Promise<void> {
  for (const [line, reply] of steps) {
    const text = (await ask(line)).flat().map(String).join();
    assert.equal(text.split(' ')[0], reply, `${line}: ${text}`);
  }
}

test('a write at consistency level ONE is immediately visible through the same node, also to INCR', async () => {
  const ring = await SimRing.start(FEW_PARTITIONS);
  for (const [at, id] of NODES.entries()) {
    await expect(
      ring.pipeline(id),
      ['TORC.LEVEL READ one WRITE one', 'read,one,write,one'],
      [`SET k ${at}`, 'OK'],
      ['WAIT 0 0', '0'],
      ['GET k', `${at}`],
      ['INCR k', `${at + 1}`],
      ['WAIT 0 0', '1'],
      ['SET k v EX nonsense', '-ERR'],
      ['TORC.LEVEL WRITE all', 'read,one,write,all'],
      ['SET k v', 'OK'],
      ['WAIT 0 0', '2'],
      ['TORC.PUT k v LEVEL 4', '-LEVEL'],
    );
  }
});

test('KEYS sees a write just made through the same node at consistency level ONE', async () => {
  const ring = await SimRing.start({ ...FEW_PARTITIONS, unsharded: [] });
  for (const id of NODES) {
    const ask = ring.pipeline(id);
    await ask('TORC.LEVEL READ one WRITE one');
    for (let n = 0; n < 10; n += 1) {
      const key = `hinted-${id}-${n}`;
      assert.deepEqual(await ask(`SET ${key} v`, `KEYS ${key}`), ['OK', [key]]);
    }
  }
});

test('with READONLY or read consistency ONE, every node returns a new write once it is replicated', async () => {
  const ring = await SimRing.start({ ...FEW_PARTITIONS, unsharded: [] });
  const writer = ring.pipeline('n1');
  for (const id of NODES) {
    const reader = ring.pipeline(id);
    for (const [at, how] of ['READONLY', 'TORC.LEVEL READ one'].entries()) {
      await reader('RESET', how);
      for (let n = 0; n < 20; n += 1) {
        await expect(writer, [`SET k${n} ${id}-${at}`, 'OK']);
        await ring.world.pass(100);
        await expect(reader, [`GET k${n}`, `${id}-${at}`]);
      }
    }
  }
});

test('the only surviving node accepts unconditional writes, and keeps them across its own crash', async () => {
  const ring = await SimRing.start({ ...FEW_PARTITIONS, levels: SLOPPY_LEVELS });
  const ask = ring.pipeline('n1');
  await expect(ask, ['TORC.LEVEL WRITE all', 'read,sloppy,write,all'], ['MSET kept 1 gone 2 changed 3', 'OK']);
  ring.sim('n2').crash('process');
  await ring.world.pass(FAILOVER_MS);
  await expect(
    ask,
    ['SET refused 1', '-UNAVAILABLE'],
    ['TORC.LEVEL WRITE sloppy', 'read,sloppy,write,sloppy'],
    ['INCR n', '1'],
  );
  ring.sim('n3').crash('process');
  await ring.world.pass(FAILOVER_MS);
  await expect(
    ask,
    ['GET kept', '1'],
    ['DEL gone never', '1'],
    ['MSET changed 4 {t}a 5 {t}b 6', 'OK'],
    ['SETEX timed 1000 seven', 'OK'],
    ['STRLEN timed', '5'],
    ['FLUSHDB', '-UNAVAILABLE'],
    ['INCR n', '-UNAVAILABLE'],
    ['SET refused 1 NX', '-UNAVAILABLE'],
    ['TORC.PUT refused 1 LEVEL strict', '-UNAVAILABLE'],
    ['TORC.GET kept LEVEL strict', '-UNAVAILABLE'],
  );
  const all = ['MGET kept gone changed {t}a {t}b timed n refused', '1,null,4,5,6,seven,1,null'] as const;
  ring.sim('n1').crash('process');
  await ring.startNode('n1');
  await ring.world.pass(FAILOVER_MS);
  await expect(ring.pipeline('n1'), all);
  for (const id of ['n2', 'n3']) await ring.startNode(id);
  await ring.world.until(() => isCaughtUp(ring));
  await ring.world.pass(FAILOVER_MS);
  const other = ring.pipeline('n2');
  await expect(other, ['TORC.LEVEL READ strict', 'read,strict,write,sloppy'], all);
  assert.ok(Number(await other('TTL timed')) > 0);
});

test('without a majority the surviving replica answers DBSIZE only at sloppy and one', async () => {
  const ring = await SimRing.start({ ...FEW_PARTITIONS, unsharded: [] });
  const ask = ring.pipeline('n1');
  await expect(ask, ['SELECT 7', 'OK'], ['TORC.LEVEL WRITE all', 'read,quorum,write,all'], ['MSET a 1 b 2 c 3', 'OK']);
  for (const id of ['n2', 'n3']) ring.sim(id).crash('process');
  for (const [level, reply] of Object.entries({
    sloppy: '3',
    one: '3',
    quorum: '-UNAVAILABLE',
    strict: '-UNAVAILABLE',
  })) {
    await expect(ask, [`TORC.LEVEL READ ${level}`, `read,${level},write,all`], ['DBSIZE', reply]);
  }
});
