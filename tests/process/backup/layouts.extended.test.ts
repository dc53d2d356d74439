/** Restores the layouts of a backup into a ring whose layout change is slow, or cannot end. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonIn, NodeConnections } from '@torc/cli/backup/node-connections';
import { BackupRestorer } from '@torc/cli/backup/restore';
import type { StoredState } from '@torc/cli/backup/stored-state';
import type { DatabaseStatus } from '@torc/server/status';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const STATE: StoredState = {
  id: 'empty',
  name: 'the backup',
  option: '--id empty',
  timeMs: 1,
  databases: [{ db: 2, name: 'db2', conflict: 'latest', layout: 'sharded', keys: 0 }],
  shares: [],
  users: [],
  libraries: [],
};

test('a restore waits for the layout change that it has started', { timeout: 300_000 }, async (context) => {
  await using ring = await TorcRing.start({ nodes: 4, flags: [...FEW_PARTITIONS, '--unsharded', '1,2'] });
  await ring.waitUntilBalanced();
  const { port } = ring.node(1);
  const link = new NodeConnections({ host: '127.0.0.1', port, credentials: {} });
  context.after(() => link.close());
  // While database 1 is being copied, TORC.DB LAYOUT does not wait for any change.
  await sendCommands(port, ['SELECT', '1'], ['SET', 'key', 'value'], ['TORC.DB', 'LAYOUT', '1', 'sharded']);
  await new BackupRestorer(link, STATE, { databases: [2], existing: 'refuse', keepsLayouts: false }).write(() => {});
  const [, , restored] = jsonIn(await link.ask(['TORC.DB', 'LIST'])) as DatabaseStatus[];
  assert.deepEqual([restored?.layout, restored?.change], ['sharded', undefined]);
});

test('a restore shows what its layout change waits for, and Ctrl-C ends the wait', { timeout: 300_000 }, async () => {
  const place = new TorcShellSandbox();
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => place.remove());
  await using ring = await TorcRing.start({ nodes: 4, flags: [...FEW_PARTITIONS, '--unsharded', '1,2'] });
  await ring.waitUntilBalanced();
  const { port } = ring.node(1);
  for (const line of ['db shard 2', 'backup create backups', 'db unshard 2']) {
    const { code, err } = await place.sh(`torc ${line}`, port);
    assert.equal(code, 0, err);
  }
  // Database 2 is queued behind the copy of database 1, which stalls when a member stops.
  await sendCommands(port, ['SELECT', '1'], ['SET', 'key', 'value'], ['TORC.DB', 'LAYOUT', '1', 'sharded']);
  const restore = await place.start(/^/, 'backup', 'restore', 'backups', '--databases', '2', '--port', String(port));
  await until('the restore has requested its layout', 60_000, async () => {
    const [list] = await sendCommands(port, ['TORC.DB', 'LIST']);
    return (JSON.parse(replyToText(list)) as DatabaseStatus[])[2]?.change !== undefined;
  });
  await ring.node(4).stop();
  await restore.waitForOutput(/database 2 is becoming sharded: \d+ of \d+ partitions are in place; waiting: /);
  restore.child.kill('SIGINT');
  await restore.ended;
  assert.equal(restore.child.signalCode, 'SIGINT');
  assert.match(restore.output, /stopped by a signal\nNo key was restored\. .* torc db cancel 2/);
});
