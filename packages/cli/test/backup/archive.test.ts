/** Verifies and prunes copies of a fixture: a full backup of format 1, and an incremental one on top of it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { BackupArchive, newBackupId } from '../../src/backup/archive.ts';
import { BackupError, LockedFile } from '../../src/backup/backup-error.ts';
import { BackupFolder } from '../../src/backup/backup-folder.ts';
import { DirectoryTarget } from '../../src/backup/directory-target.ts';
import { encodeManifest, parseManifest, backupPartsOf, sha256Of } from '../../src/backup/manifest.ts';
import { prune } from '../../src/backup/prune.ts';
import { listBackups } from '../../src/backup/summary.ts';
import type { BackupTargetFileInfo } from '../../src/backup/target.ts';
import { findDamage } from '../../src/backup/verify.ts';
import { MemoryTarget } from './memory-target.ts';

const fixture = new DirectoryTarget(fileURLToPath(new URL('../fixtures/backup-1', import.meta.url)));
const files = new Map<string, Uint8Array>();
for (const { name } of await fixture.list(/./)) files.set(name, (await fixture.get(name)) as Uint8Array);
const [full = '', incremental = ''] = (await new BackupArchive(fixture).folders()).map(({ id }) => id);
const HOUR_MS = 3_600_000;
const KEEP_ONE = { keep: 1, isDryRun: false, nowMs: HOUR_MS };

function copy(): { target: MemoryTarget; archive: BackupArchive } {
  const target = new MemoryTarget(files);
  return { target, archive: new BackupArchive(target) };
}

async function problemsOf(archive: BackupArchive, id?: string): Promise<string> {
  try {
    return (await findDamage(archive, (await archive.choose(id)).shares, () => {})).join('\n');
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    return error.message;
  }
}

describe('verifying a backup', () => {
  test('accepts an intact full backup and an intact incremental one', async () => {
    const { archive } = copy();
    assert.deepEqual([await problemsOf(archive, full), await problemsOf(archive)], ['', '']);
    assert.equal((await archive.choose(undefined)).shares[0]?.layers.length, 2);
  });

  test('reports each truncated, corrupted or missing file, for every backup that needs it', async () => {
    assert.equal(files.size, 6);
    for (const [id, given] of [
      [full, full],
      [incremental, undefined],
    ]) {
      const needed = [
        `${id}/manifest`,
        ...backupPartsOf((await copy().archive.choose(id)).shares).map(({ name }) => name),
      ];
      for (const name of needed) {
        const bytes = files.get(name) as Uint8Array;
        const offsets = [0, 12, bytes.length >> 1, bytes.length - 2, bytes.length - 1];
        const cut = offsets.map((at) => bytes.subarray(0, at));
        const flipped = offsets.map((at) => bytes.map((byte, index) => (index === at ? byte ^ 1 : byte)));
        for (const damaged of [...cut, ...flipped, undefined]) {
          const { archive, target } = copy();
          await (damaged === undefined ? target.delete(name) : target.put(name, [damaged]));
          assert.match(await problemsOf(archive, given), new RegExp(`^memory/${name} is (damaged|missing)`));
        }
      }
    }
  });

  test('detects an index that does not match the data, although each checksum is valid', async () => {
    const { archive } = copy();
    const [old, current] = [(await archive.choose(full)).shares[0], (await archive.choose(undefined)).shares[0]];
    assert.ok(old !== undefined && current !== undefined);
    assert.match(String(await findDamage(archive, [{ ...current, layers: old.layers }], () => {})), /does not match/);
  });

  test('never treats an interrupted backup as complete', async () => {
    const { archive, target } = copy();
    await target.delete(`${incremental}/manifest`);
    await target.put(`${incremental}/running`, []);
    assert.equal((await archive.choose(undefined)).id, full);
    assert.match(await problemsOf(archive, incremental), /is unfinished/);
    assert.deepEqual(
      (await listBackups(archive)).map(({ state }) => state),
      ['complete', 'unfinished'],
    );
  });

  test('rejects a manifest with a newer format version', async () => {
    const [, json] = Buffer.from(encodeManifest(await copy().archive.choose(full)))
      .toString()
      .split('\n');
    const body = `torc backup 2\n${json}\n`;
    assert.throws(() => parseManifest(Buffer.from(`${body}sha256 ${sha256Of(Buffer.from(body))}\n`), 'm'), /version 2/);
  });
});

describe('finishing a backup', () => {
  test('the backup is deleted if syncing its manifest file fails', async () => {
    const target = new (class extends MemoryTarget {
      override async put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
        await super.put(name, chunks);
        if (name.endsWith('/manifest')) throw new BackupError('the sync failed');
      }
    })(files);
    const archive = new BackupArchive(target);
    const folder = new BackupFolder(archive, newBackupId(await archive.folders(), 0), assert.fail);
    const filling = folder.fill(async () => {
      await archive.write(folder.nextPartName('data'), []);
      return { ...(await archive.manifest(full)), id: folder.id };
    });
    await assert.rejects(filling, /the sync failed/);
    assert.deepEqual(target.files, files);
  });

  test('fails and writes no manifest if a file of the base backup is deleted during the backup', async () => {
    const { archive, target } = copy();
    const folder = new BackupFolder(archive, newBackupId(await archive.folders(), 0), assert.fail);
    const filling = folder.fill(async () => {
      await target.delete(`${full}/000001.data`);
      return { ...(await archive.manifest(incremental)), id: folder.id };
    });
    await assert.rejects(filling, /000001.data was deleted during the backup/);
    assert.equal(target.files.size, 5);
  });
});

describe('pruning backups', () => {
  test('keeps the files that a later backup needs, and files that Torc did not write', async () => {
    const { archive, target } = copy();
    await target.put(`${full}/notes.txt`, []);
    const dryRun = await prune(archive, { ...KEEP_ONE, isDryRun: true });
    assert.equal(target.files.size, 7);
    assert.deepEqual(await prune(archive, KEEP_ONE), dryRun);
    assert.deepEqual([dryRun.kept, dryRun.deleted, target.files.size], [[incremental], [full], 5]);
    assert.equal(await problemsOf(archive), '');
    assert.deepEqual(
      (await listBackups(archive)).map(({ id }) => id),
      [incremental],
    );
  });

  test("keeps another store's backups with their files, unless told to include them", async () => {
    const { archive, target } = copy();
    const id = newBackupId(await archive.folders(), 0);
    const ofOtherStore = { ...(await archive.manifest(incremental)), id, storeId: 1, shares: [] };
    await target.put(`${id}/manifest`, [encodeManifest(ofOtherStore)]);
    const report = {
      kept: [id],
      ofOtherStores: [full, incremental],
      deleted: [],
      locked: [],
      deletedPoints: 0,
      freedBytes: 0,
    };
    assert.deepEqual(await prune(archive, KEEP_ONE), report);
    assert.equal(target.files.size, 7);
    assert.deepEqual((await prune(archive, { ...KEEP_ONE, isForAllStores: true })).deleted, [full, incremental]);
    assert.equal(target.files.size, 1);
  });

  test('keeps a backup whose manifest is locked, and the running marker of one with locked parts', async () => {
    const id = newBackupId(await copy().archive.folders(), 0);
    const locked = new Set([`${full}/manifest`, `${incremental}/running`, `${id}/000001.data`]);
    const target = new (class extends MemoryTarget {
      override delete(name: string): Promise<void> {
        return locked.has(name) ? Promise.reject(new LockedFile(name)) : super.delete(name);
      }
    })(files);
    for (const name of [`${incremental}/running`, `${id}/running`, `${id}/000001.data`]) await target.put(name, []);
    const archive = new BackupArchive(target);
    const report = {
      kept: [incremental],
      ofOtherStores: [],
      deleted: [],
      locked: [full, id],
      deletedPoints: 0,
      freedBytes: 0,
    };
    assert.deepEqual(await prune(archive, KEEP_ONE), report);
    assert.deepEqual([await problemsOf(archive, full), await problemsOf(archive)], ['', '']);
    locked.clear();
    assert.deepEqual((await prune(archive, KEEP_ONE)).deleted, [full, id]);
    assert.equal(target.files.size, 4);
  });

  test('refuses to prune while a backup is running, but deletes an abandoned, unfinished backup', async () => {
    const { archive, target } = copy();
    const id = newBackupId(await archive.folders(), 0);
    assert.ok(id > incremental, 'an id ascends even if the clock is behind');
    await target.put(`${id}/running`, []);
    await assert.rejects(prune(archive, { ...KEEP_ONE, nowMs: 1000 }), /is running/);
    assert.equal(target.files.size, 7);
    assert.deepEqual((await prune(archive, KEEP_ONE)).deleted, [full, id]);
  });

  test('fails and deletes nothing if another backup finishes while the files are being listed', async () => {
    let listings = 0;
    const target = new (class extends MemoryTarget {
      override async list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
        listings += 1;
        return (await super.list(folders)).filter(({ name }) => listings > 1 || name !== `${full}/manifest`);
      }
    })(files);
    await assert.rejects(prune(new BackupArchive(target), { ...KEEP_ONE, keep: 2 }), /are changing/);
    assert.equal(target.files.size, 6);
  });

  test('deletes nothing if a kept backup lacks a file', async () => {
    for (const name of [...files.keys()].filter((one) => one.startsWith(incremental))) {
      const { archive, target } = copy();
      await target.delete(name);
      await assert.rejects(prune(archive, KEEP_ONE), /nothing was deleted/);
      assert.equal(target.files.size, 5);
    }
  });
});
