/** Tests that each truncated membership file in a data directory is reported by name. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { writeIdentity } from '@torc/node/membership/identity-file';
import { encodeNodeBootList } from '@torc/node/membership/boot-list';
import { FsDisk } from '../../src/ports/disk-fs.ts';
import { damagedMemberFiles } from '../../src/directory/member-files.ts';

test("the check of a member's files reports each truncated file by path, and no intact one", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-member-files-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const disk = new FsDisk(folder);
  assert.deepEqual(damagedMemberFiles(disk), [], 'the directory of a node that is alone');
  await writeIdentity(disk, { clusterId: 'c', node: 'n2', actor: 2, boot: 1 });
  disk.makeDirectory('cluster');
  for (const name of ['starts', 'heard']) {
    writeFileSync(join(folder, 'cluster', name), encodeNodeBootList({ wasAccepted: true, starts: [] }));
  }
  assert.deepEqual(damagedMemberFiles(disk), []);
  const names = ['identity', 'cluster/starts', 'cluster/heard'];
  for (const name of names) writeFileSync(join(folder, name), readFileSync(join(folder, name)).subarray(0, -9));
  assert.deepEqual(
    damagedMemberFiles(disk).map(({ path }) => path),
    names,
  );
});
