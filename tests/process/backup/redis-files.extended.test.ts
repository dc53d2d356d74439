/** Tests a backup job that was written for Redis, on a node whose directory still has Redis's files. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const place = new TorcShellSandbox();
after(() => place.remove());

test('SAVE and BGSAVE fail while a backup job could copy a stale file of Redis', { timeout: 240_000 }, async () => {
  await place.sh(String.raw`mkdir data old; echo stale > data/dump.rdb; printf 'dir old\ndbfilename a.db\n' > r.conf`);
  const ready = /^torc ready resp=\S+:(\d+)/m;
  const node = await place.start(ready, 'start', 'r.conf', '--data', 'data', '--port', '0', '--ignore-redis-files');
  const port = Number(ready.exec(node.output)?.[1]);
  const redis = async (words: string): Promise<string> => (await place.sh(`redis-cli -p ${port} ${words}`)).text;
  const before = await place.sh('torc status', port);
  const lastSave = await redis('lastsave');

  assert.match(await redis('bgsave'), /^ERR .*data\/dump\.rdb.*torc backup create.*move/);
  assert.match(await redis('info persistence'), /rdb_last_bgsave_status:err/);
  assert.equal(await redis('lastsave'), lastSave);
  assert.match(before.text, /^warning: .*dump\.rdb/m);
  const refused = await place.sh('torc status', port);
  assert.match(refused.text, /^problem: .*dump\.rdb/m);
  assert.deepEqual([before.code, refused.code], [0, 1]);
  await node.waitForOutput(/save-failed/);
  assert.equal((await place.sh('cat data/dump.rdb; rm data/dump.rdb')).text, 'stale\n');

  for (const path of ['data/a.db', 'old/a.db', 'data/appendonly.aof', 'data/appendonlydir/a.manifest']) {
    await place.sh(`mkdir -p data/appendonlydir; touch ${path}`);
    for (const words of ['save', 'bgsave schedule', 'shutdown save'])
      assert.match(await redis(words), /^ERR .*stale/, path);
    await place.sh(`rm ${path}`);
  }
  assert.equal(await redis('save'), 'OK\n');
  assert.match(await redis('info persistence'), /rdb_last_bgsave_status:ok/);
  assert.match((await place.sh('torc status', port)).text, /^all is well/m);
});

test('file names outside ASCII corrupt neither the status nor an error reply', { timeout: 240_000 }, async () => {
  // The low byte of U+4E0A is a line feed.
  await place.sh('mkdir 上; echo stale > 上/dump.rdb; echo text > 上/上.rdb; echo text > 上/Übung');
  const ready = /^torc ready resp=\S+:(\d+)/m;
  const node = await place.start(ready, 'start', '--data', '上', '--port', '0', '--ignore-redis-files');
  const port = Number(ready.exec(node.output)?.[1]);
  const status = await place.sh('torc status', port);
  assert.match(status.text, /^warning: .*上\/dump\.rdb, "上\.rdb"/m);
  assert.equal(status.code, 0);
  assert.match((await place.sh(`redis-cli -p ${port} save`)).text, /^ERR .*\?\/dump\.rdb.*imported/);
});
