/** Tests the store id of a first backup, and the end of a backup's connections. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { BackupArchive } from '../../src/backup/archive.ts';
import { BackupError, TransientBackupError } from '../../src/backup/backup-error.ts';
import { BackupCreator } from '../../src/backup/create.ts';
import { NodeConnections } from '../../src/backup/node-connections.ts';
import { MemoryTarget } from './memory-target.ts';

const PLAN = { clusterId: null, storeIds: [], others: [], databases: [], shares: [], hints: {}, unreachable: [] };

/** Backs up an empty store that has no id at first, and has `storeIds` after TORC.BACKUP MARK. */
async function firstBackup(context: TestContext, storeIds: number[]): Promise<{ storeId: number; notes: string[] }> {
  const link = new NodeConnections({ host: '127.0.0.1', port: 0, credentials: {} });
  context.mock.method(link, 'firstPlan', async () => PLAN);
  context.mock.method(link, 'broadcast', async () => {});
  context.mock.method(link, 'plan', async () => ({ ...PLAN, storeIds }));
  context.mock.method(link, 'ask', async () => []);
  const notes: string[] = [];
  const note = (line: string): void => void notes.push(line);
  const { storeId } = await new BackupCreator(link, new BackupArchive(new MemoryTarget()), { note }).run();
  return { storeId, notes };
}

test('a first backup uses the store id that a concurrent backup has already assigned', async (context) => {
  assert.deepEqual(await firstBackup(context, [4711]), { storeId: 4711, notes: [] });
});

test('a closed link opens no new connection', async () => {
  const link = new NodeConnections({ host: '127.0.0.1', port: 0, credentials: {} });
  link.close();
  await assert.rejects(
    link.plan(),
    (error) => error instanceof BackupError && !(error instanceof TransientBackupError),
  );
});

test('a first backup warns that the next needs --take-over if no node saved the new store id', async (context) => {
  assert.match((await firstBackup(context, [])).notes.join(), /next backup .* --take-over/);
});
