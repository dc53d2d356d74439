/** Restores the layouts of a backup into a ring that is busy with another layout change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonIn, NodeConnections } from '@torc/cli/backup/node-connections';
import { BackupRestorer } from '@torc/cli/backup/restore';
import type { StoredState } from '@torc/cli/backup/stored-state';
import type { DatabaseStatus } from '@torc/server/status';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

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
