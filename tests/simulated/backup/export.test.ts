/** Tests the batches of TORC.EXPORT: one snapshot, the user's keys only, and damage that affects single keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { type Pipeline, type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { EXPORT_DAMAGED, EXPORT_KEY } from '@torc/wire/export-batch';

/** Takes a joint snapshot, and opens the share of database 0. */
async function open(ask: Pipeline, databases = '0', command = 'TORC.EXPORT'): Promise<string> {
  const { shares } = JSON.parse(String(await ask(`${command} SNAPSHOT`))) as JointSnapshotPlan;
  const snapshot = shares.find((share) => share.databases.includes(0))?.snapshot ?? '';
  const [reply] = await ask(`${command} SHARE 0 0 ${snapshot} ${databases}`);
  assert.ok(Array.isArray(reply), String(reply));
  return reply[0] as string;
}

async function readItems(ask: Pipeline, id: string): Promise<PlainReply[][]> {
  const items: PlainReply[][] = [];
  for (let number = 0, isLast = 0; isLast === 0; number += 1) {
    const [reply] = await ask(`TORC.EXPORT READ 0 0 ${id} ${number}`);
    assert.ok(Array.isArray(reply), String(reply));
    isLast = reply[0] as number;
    items.push(...(reply[1] as PlainReply[][]));
  }
  return items;
}

const namesIn = (items: PlainReply[][], kind: number = EXPORT_KEY): string[] =>
  items.flatMap((item) => (item[0] === kind ? [String(item[2])] : [])).sort();

test('an export has the keys of its snapshot that its user may read, through any node', async () => {
  const ring = await SimRing.start({ partitionBits: 1 });
  const admin = ring.pipeline('n1');
  for (const id of ['n1', 'n2', 'n3']) {
    await admin('FLUSHDB', 'MSET app:1 a log:1 b shared:1 c other d', 'SADD app:2 e');
    const ask = ring.pipeline(id);
    const rules = '~app:* %W~log:* +@read (+get ~shared:*)';
    assert.deepEqual(await ask(`ACL SETUSER app on >x ${rules}`, 'AUTH app x'), ['OK', 'OK']);
    const snapshot = await open(ask);
    await admin('RENAME app:1 app:3', 'DEL app:2');
    assert.deepEqual(namesIn(await readItems(ask, snapshot)), ['app:1', 'app:2']);
  }
});

test('invalid arguments, and the snapshots of backups, are refused', async () => {
  const ring = await SimRing.start({ partitionBits: 1 });
  const ask = ring.pipeline('n2');
  for (const words of [
    'SHARE 0 0 id zero',
    'SHARE 0 0 id 0 EXPIRIES',
    'SHARE 0 0 id 99',
    'SHARE 99 0 id 0',
    'PLAN SSL',
  ])
    assert.match(String((await ask(`TORC.EXPORT ${words}`))[0]), /^-ERR /, words);
  const backup = await open(ask, '', 'TORC.BACKUP');
  const replies = await ask(`TORC.EXPORT READ 0 0 ${backup} 0`, `TORC.BACKUP ENTRIES 0 0 ${await open(ask)} 0`);
  for (const reply of replies) assert.match(String(reply), /^-TRYAGAIN/);
});

test('a damaged page or large value is reported for its key alone', async () => {
  const ring = await SimRing.start({ nodes: 1, partitionBits: 0 });
  const ask = ring.pipeline('n1');
  const noise = (length: number): string => Array.from({ length }, () => ring.random.uint32().toString(36)).join('');
  await ask(`SET large ${noise(8000)}`, 'SET small 1');
  for (let count = 0; count < 100; count += 1) await ask(`RPUSH list ${noise(100)} ${noise(100)}`);
  await ring.world.settle(ring.node('n1').node.flush());
  await ring.stopNode('n1');
  const { disk } = ring.sim('n1');
  const table = disk.inspect().findLast(({ path }) => /table-\d+$/.test(path)) ?? assert.fail('no table');
  for (const offset of [20_000, table.sizeBytes - 30_000]) disk.flipBit(table.path, offset, 0);
  await ring.startNode('n1');
  await ring.world.pass(3000);
  const reader = ring.pipeline('n1');
  const items = await readItems(reader, await open(reader));
  assert.deepEqual(namesIn(items, EXPORT_DAMAGED), ['large', 'list']);
  assert.ok(namesIn(items).includes('small'));
});
