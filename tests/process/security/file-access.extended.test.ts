/** Files with data or secrets are private, and a file that Torc rewrites keeps its mode and owner. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { SharedDocument } from '@torc/node/documents/shared-document';
import { replaceSmallFile, withChecksum } from '@torc/node/documents/small-file';
import { writeAclFile } from '@torc/server/acl/acl-file';
import { EMPTY_STORED_USERS } from '@torc/server/acl/settings-import';
import { usersDefinitionOf } from '@torc/server/acl/users-file';
import { DirectoryLock } from '@torc/server/directory/directory-lock';
import { FsDisk } from '@torc/server/ports/disk-fs';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { open } from 'torc';

const OTHER = { uid: 12_345, gid: 23_456 };
const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

const WRITERS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  users: (folder) =>
    new SharedDocument(usersDefinitionOf(), { disk: new FsDisk(folder) }).commit(() => ({ ...EMPTY_STORED_USERS })),
  members: (folder) => replaceSmallFile(new FsDisk(folder), 'members', Buffer.from('text')),
  'users.acl': (folder) => writeAclFile(join(folder, 'users.acl'), ['user default off']),
};

for (const [name, write] of Object.entries(WRITERS)) {
  test(`${name} keeps its mode and owner when it is rewritten`, async () => {
    using files = new TempSecretFiles();
    const path = files.write(name, withChecksum('torc users 1\n'));
    // The usual umask would remove the group's write permission from this mode.
    chmodSync(path, 0o660);
    if (process.getuid?.() === 0) chownSync(path, OTHER.uid, OTHER.gid);
    const before = statSync(path);
    await write(files.folder);
    const after = statSync(path);
    assert.notEqual(after.ino, before.ino);
    assert.deepEqual([modeOf(path), after.uid, after.gid], ['660', before.uid, before.gid]);
  });
}

test('the users file gets a private mode, even if an earlier release left it readable', {
  skip: skipUnlessTorc,
}, async () => {
  using files = new TempSecretFiles();
  await using node = await TorcProcess.start('--requirepass-file', files.write('password', 'secret'));
  const path = join(node.folder, 'users');
  assert.equal(modeOf(path), '600');
  await node.stop();
  chmodSync(path, 0o644);
  await node.restart();
  assert.equal(modeOf(path), '600');
});

test('a data directory that is new or empty gets mode 700, and one with other contents keeps its mode', async () => {
  using files = new TempSecretFiles();
  for (const path of ['empty', 'volume/lost+found', 'used/other'])
    mkdirSync(join(files.folder, path), { recursive: true });
  for (const path of ['empty', 'volume', 'used']) chmodSync(join(files.folder, path), 0o755);
  for (const [path, mode] of Object.entries({ 'new/n1': '700', empty: '700', volume: '700', used: '755' })) {
    (await DirectoryLock.acquire(join(files.folder, path))).release();
    assert.equal(modeOf(join(files.folder, path)), mode, path);
  }
});

test('under umask 022, only its owner can read what Torc writes, or a restored copy of it', {
  skip: skipUnlessTorc,
}, async (context) => {
  const place = new TorcShellSandbox();
  const umask = process.umask(0o022);
  context.after(() => {
    process.umask(umask);
    return place.remove();
  });
  const before = readdirSync(place.folder);
  const port = await place.ring();
  for (const line of [
    'torc put key value && torc backup create copies/first && torc export keys.rdb',
    'torc db feed 0 --keep 2h && torc changes --cursor-file cursor --no-follow',
    'redis-cli -e -p $TORC_PORT save && cp -R ring/n1/checkpoints/save-* restored',
  ]) {
    const { code, err } = await place.sh(line, port);
    assert.equal(code, 0, err);
  }
  await (await open(join(place.folder, 'embedded'))).close();
  const created = readdirSync(place.folder).filter((name) => !before.includes(name));
  assert.deepEqual(created.sort(), ['copies', 'cursor', 'embedded', 'keys.rdb', 'restored', 'ring']);
  for (const name of created) assert.match(modeOf(join(place.folder, name)), /^[67]00$/, name);
});
