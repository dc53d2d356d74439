/** Runs `torc backup` for two stores that share a location: an original, and a copy that was restored from it. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import { BackupArchive } from '@torc/cli/backup/archive';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import { encodeManifest } from '@torc/cli/backup/manifest';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import { backupCommand } from '@torc/cli/commands/backup';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

describe('a backup location shared by a store and its restored copy', { timeout: 600_000 }, () => {
  const place = new InProcessCliSandbox();
  let original = 0;
  let first: string[] = [];

  async function torc(line: string, port: number, code = 0): Promise<string> {
    const ran = await place.sh(`torc backup ${line}`, port);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran.text + ran.err;
  }

  const archiveAt = (location: string): BackupArchive =>
    new BackupArchive(new DirectoryTarget(join(place.folder, location)));
  const idsIn = async (location: string): Promise<string[]> =>
    (await archiveAt(location).folders()).filter(({ state }) => state === 'complete').map(({ id }) => id);
  const copyTo = (location: string): void =>
    cpSync(join(place.folder, 'first'), join(place.folder, location), { recursive: true });

  async function restoredAndFlushed(location: string): Promise<number> {
    const copy = await place.node();
    await torc(`restore ${location}`, copy);
    await sendCommands(copy, ['FLUSHALL']);
    return copy;
  }

  before(async () => {
    original = await place.node();
    for (const value of ['1', '2']) {
      await sendCommands(original, ['SET', 'key', value]);
      await torc('create first', original);
    }
    first = await idsIn('first');
  });
  after(() => place.remove());

  test('accepts backups from the copy only with --take-over, and keeps those of the original', async () => {
    copyTo('shared');
    const copy = await restoredAndFlushed('shared');
    assert.match(await torc('create shared', copy, 1), /is of another store\n.*--take-over/);
    assert.match(await torc('prune shared --keep 1', copy, 1), /is of another store, so nothing was deleted/);
    assert.deepEqual(await idsIn('shared'), first);
    await torc('create shared', original);
    await torc('prune shared --keep 3', original);
    const ofOriginal = await idsIn('shared');

    await torc('create shared --take-over', copy);
    await torc('create shared', original, 1);
    await torc('create shared', copy);
    const newest = (await idsIn('shared')).at(-1);
    assert.match(await torc('prune shared --keep 1', copy), /kept 3 backups of other stores.*--all-stores/);
    assert.deepEqual(await idsIn('shared'), [...ofOriginal, newest]);
    await torc(`verify shared --id ${first[1]}`, copy);
    await torc('prune shared --keep 1 --all-stores', original);
    assert.deepEqual(await idsIn('shared'), [newest]);
  });

  test('is not pruned if torc backup prune connects to the copy instead of the original', async (context) => {
    copyTo('nightly');
    const port = await restoredAndFlushed('nightly');
    const plan = await new NodeConnections({ host: '127.0.0.1', port, credentials: {} }).firstPlan();
    // The copy stands in for the node at the default address, which a test must not connect to.
    context.mock.method(NodeConnections.prototype, 'firstPlan', async () => plan);
    const stderr = context.mock.method(process.stderr, 'write', () => true);
    context.after(() => (process.exitCode = 0));
    await backupCommand().parseAsync(['prune', join(place.folder, 'nightly'), '--keep', '1'], { from: 'user' });
    assert.deepEqual(await idsIn('nightly'), first);
    assert.match(String(stderr.mock.calls[0]?.arguments[0]), /is of another store, so nothing was deleted/);
  });

  test('in the format of release 0.2, belongs to the original', async () => {
    copyTo('old');
    const archive = archiveAt('old');
    for (const id of first) {
      const { originalStoreId: _, ...manifest } = await archive.manifest(id);
      await archive.target.put(`${id}/manifest`, [encodeManifest(manifest)]);
    }
    await torc('create old', await restoredAndFlushed('old'), 1);
    await torc('create old', original);
  });
});
