/** Tests that the members file has the documented format, and that damaged files are rejected. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { MemoryDisk } from '../../src/ports/disk-memory.ts';
import { MEMBERS_FILE, readMembers, requireNoMembersFile, writeMembers } from '../../src/directory/members-file.ts';
import { parsePeerList } from '../../src/settings/peer-list.ts';

const stored = { node: 'n2', members: parsePeerList('n2=127.0.0.1:17380,n1=127.0.0.1:17379') };

test('the members file is written and read in the documented format', async () => {
  const disk = new MemoryDisk();
  assert.equal(readMembers(disk), undefined);
  await writeMembers(disk, stored);
  const text = Buffer.from(readSmallFile(disk, MEMBERS_FILE, 4096) ?? []).toString('latin1');
  const page = readFileSync(new URL('../../../../docs/internals/formats/members.md', import.meta.url), 'utf8');
  assert.ok(page.includes(`\`\`\`\n${text}\`\`\``), text);
  assert.deepEqual(readMembers(disk), stored);
  assert.throws(() => requireNoMembersFile(disk), /belongs to n2, one of 2 ring members/);
});

test('a flipped bit, a truncation and a list without this node are reported as corruption', async () => {
  const disk = new MemoryDisk();
  await writeMembers(disk, stored);
  const sound = readSmallFile(disk, MEMBERS_FILE, 4096) as Uint8Array;
  const refused = async (bytes: Uint8Array, what: string): Promise<void> => {
    await replaceSmallFile(disk, MEMBERS_FILE, bytes);
    assert.throws(() => readMembers(disk), DamageError, what);
  };
  for (let bit = 0; bit < sound.length * 8; bit += 1) {
    const flipped = sound.slice();
    flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
    await refused(flipped, `bit ${bit}`);
  }
  await refused(sound.slice(0, -1), 'cut');
  await refused(Uint8Array.of(...sound, 0x0a), 'longer');
  await writeMembers(disk, { ...stored, node: 'n3' });
  assert.throws(() => readMembers(disk), DamageError);
});
