/** Reads a fixture of encrypted files, and tells missing keys from damage. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { BackupArchive } from '../../src/backup/archive.ts';
import { BackupError, DamagedBackup } from '../../src/backup/backup-error.ts';
import { DirectoryTarget } from '../../src/backup/directory-target.ts';
import { EncryptedTarget, parseKeyFile } from '../../src/backup/encrypted-target.ts';
import { prune } from '../../src/backup/prune.ts';
import { findDamage } from '../../src/backup/verify.ts';
import { MemoryTarget } from './memory-target.ts';

const pathOf = (name: string): string => fileURLToPath(new URL(`../fixtures/${name}`, import.meta.url));
const [KEY] = parseKeyFile(readFileSync(pathOf('encrypted-1.key'), 'utf8'), 'key');
const OTHER_KEY = new Uint8Array(32);
const KEEP_ONE = { keep: 1, isDryRun: false, nowMs: 0, isForAllStores: true };

async function copyOf(fixture: string): Promise<MemoryTarget> {
  const [source, copy] = [new DirectoryTarget(pathOf(fixture)), new MemoryTarget()];
  for (const { name } of await source.list(/./)) await copy.put(name, [(await source.get(name)) as Uint8Array]);
  return copy;
}

test('any key of the file decrypts a backup, and pruning recognizes its parts by their sizes', async () => {
  const archive = new BackupArchive(new EncryptedTarget(await copyOf('encrypted-1'), [OTHER_KEY, KEY]));
  assert.equal((await prune(archive, KEEP_ONE)).deleted.length, 1);
  const { shares } = await archive.choose(undefined);
  assert.equal(shares[0]?.layers.length, 2);
  assert.deepEqual(await findDamage(archive, shares, () => {}), []);
});

test('a missing key, a wrong key and a plain location are errors but not damage, and nothing is pruned', async () => {
  for (const [fixture, key, message] of [
    ['encrypted-1', undefined, /is encrypted: name its key with --key-file/],
    ['encrypted-1', OTHER_KEY, /a key that --key-file lacks/],
    ['backup-1', KEY, /is not encrypted/],
  ] as const) {
    const stored = await copyOf(fixture);
    const archive = new BackupArchive(key === undefined ? stored : new EncryptedTarget(stored, [key]));
    const isExpected = (error: unknown): boolean =>
      error instanceof BackupError && !(error instanceof DamagedBackup) && message.test(error.message);
    await assert.rejects(archive.newestIntact(assert.fail), isExpected);
    await assert.rejects(prune(archive, KEEP_ONE), isExpected);
    assert.equal(stored.files.size, 6);
  }
});

test('every changed byte, every truncation and another name are damage', async () => {
  const stored = new MemoryTarget();
  const target = new EncryptedTarget(stored, [KEY]);
  await target.put('a/file', [Buffer.from('sec'), Buffer.from('ret')]);
  const file = stored.files.get('a/file') as Buffer;
  assert.equal(String((await target.get('a/file')) as Buffer), 'secret');
  assert.ok(!file.includes('secret'));
  for (const at of file.keys()) {
    for (const damaged of [file.subarray(0, at), file.map((byte, index) => (index === at ? byte ^ 1 : byte))]) {
      await stored.put('a/file', [damaged]);
      await assert.rejects(target.get('a/file'), DamagedBackup);
    }
  }
  await stored.put('b/file', [file]);
  await assert.rejects(target.get('b/file'), DamagedBackup);
});

test('a key file takes hexadecimal and base64, and its errors do not quote it', () => {
  const key = Buffer.from(KEY);
  assert.deepEqual(parseKeyFile(`# new\r\n${key.toString('base64')}\r\n\n${key.toString('hex')}`, 'k'), [key, key]);
  assert.throws(() => parseKeyFile('\nhunter2\n', 'k'), /^BackupError: line 2 of k is not a 256-bit key(?!.*hunter2)/);
  assert.throws(() => parseKeyFile('\n', 'k'), /k has no key/);
});
