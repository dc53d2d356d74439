/** Tests a node's ACL users across restarts, changed settings, a full disk, and changes from other nodes. */
import assert from 'node:assert/strict';
import { readFileSync, statSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { replaceSmallFile } from '@torc/node/documents/small-file';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { hashPassword } from '../../src/acl/passwords.ts';
import { Users } from '../../src/acl/users.ts';
import { ACL_COMMAND_CATALOG as catalog } from '../../src/admin/server-commands.ts';
import { MemoryDisk } from '../../src/ports/disk-memory.ts';

let wallMs = 1000;

interface Settings {
  readonly aclFile?: string;
  readonly password?: string;
  readonly isNewMember?: boolean;
}

class Directory {
  readonly disk = new MemoryDisk();

  async start({ aclFile, password, isNewMember = false }: Settings = {}): Promise<Users> {
    const users = new Users({
      catalog,
      wallMs: () => (wallMs += 10),
      disk: this.disk,
      aclFile,
      isNewMember,
      requirepass: password === undefined ? undefined : hashPassword(Buffer.from(password)),
    });
    await users.document.save();
    return users;
  }
}

const accepts = (users: Users, name: string, password: string): boolean =>
  users.authenticate(name, Buffer.from(password)) !== undefined;
const namesOf = (users: Users): string => users.accounts.map(({ name }) => name).join(' ');
const tell = (from: Users, to: Users): Promise<void> => to.document.merge(from.document.bytes);

test('no users file is written if there are no settings and no changes', async () => {
  const directory = new Directory();
  const users = await directory.start();
  assert.deepEqual([directory.disk.list(''), users.needsPassword], [[], false]);
});

test('a password set at run time survives a restart, unless requirepass has changed', async () => {
  const directory = new Directory();
  await (await directory.start({ password: 'one' })).setUser('default', ['resetpass', '>two']);
  const again = await directory.start({ password: 'one' });
  assert.deepEqual([accepts(again, 'default', 'one'), accepts(again, 'default', 'two')], [false, true]);
  const changed = await directory.start({ password: 'three' });
  assert.deepEqual([accepts(changed, 'default', 'two'), accepts(changed, 'default', 'three')], [false, true]);
});

test('a node with requirepass never starts without a password', async () => {
  const directory = new Directory();
  await (await directory.start({ password: 'one' })).setUser('default', ['nopass']);
  const again = await directory.start({ password: 'one' });
  assert.deepEqual([again.needsPassword, accepts(again, 'default', 'one')], [true, true]);
});

test('removing ACL settings before a restart keeps the stored users and the need for a password', async () => {
  using files = new TempSecretFiles();
  const directory = new Directory();
  await directory.start({ aclFile: files.write('acl', 'user default off\nuser a on >a\n') });
  assert.equal(namesOf(await directory.start()), 'a default');
  assert.ok((await directory.start({ aclFile: files.write('acl', 'user a on >a\n') })).needsPassword);
});

test('a restart applies the changed lines of the ACL file, and leaves other users unchanged', async () => {
  using files = new TempSecretFiles();
  const directory = new Directory();
  const first = await directory.start({ aclFile: files.write('acl', 'user a on >a\nuser b on >b\nuser c on >c\n') });
  await first.setUser('a', ['off']);
  await first.setUser('d', ['on', '>d']);
  const second = await directory.start({ aclFile: files.write('acl', 'user a on >a\nuser b on >new\n') });
  assert.equal(namesOf(second), 'a b d default');
  assert.deepEqual(
    [accepts(second, 'a', 'a'), accepts(second, 'b', 'b'), accepts(second, 'b', 'new')],
    [false, false, true],
  );
  await second.load();
  assert.equal(namesOf(second), 'a b default');
  assert.ok(accepts(second, 'a', 'a'));
});

const ADMIN_FILE = 'user default off\nuser admin on >secret ~* +@all\n';

test('ACL LOAD rejects a file without an administrator, and keeps the users', async () => {
  using files = new TempSecretFiles();
  const directory = new Directory();
  const users = await directory.start({ aclFile: files.write('acl', ADMIN_FILE) });
  for (const text of [
    '',
    '# nothing but a comment\n',
    'user admin off >secret ~* +@all\n',
    'user admin on ~* +@all\n',
    'user admin on >secret ~* +@all -@admin\n',
  ]) {
    files.write('acl', text);
    await assert.rejects(users.load(), /would leave no administrator/, text);
    assert.ok(accepts(users, 'admin', 'secret'));
  }
  assert.ok(accepts(await directory.start(), 'admin', 'secret'));
  files.write('acl', 'user operator on >other (+acl|load)\n');
  await users.load();
  assert.equal(namesOf(users), 'default operator');
});

test('startup rejects an ACL file that would lock everyone out, and the stored users stay intact', async () => {
  using files = new TempSecretFiles();
  const directory = new Directory();
  await directory.start({ aclFile: files.write('acl', ADMIN_FILE) });
  await assert.rejects(directory.start({ aclFile: files.write('acl', '') }), /no user who can log in/);
  assert.ok(accepts(await directory.start(), 'admin', 'secret'));
  // Users may be managed by file and restart alone, and a new member gets its users from its peers.
  assert.equal(namesOf(await directory.start({ aclFile: files.write('acl', 'user a on >a\n') })), 'a default');
  await new Directory().start({ aclFile: files.write('acl', 'user default off\n') });
});

test('requirepass overrides the passwords that the ACL file gives the default user', async () => {
  using files = new TempSecretFiles();
  const aclFile = files.write('acl', 'user default on nopass ~* +@read +acl|load\n');
  const users = await new Directory().start({ aclFile, password: 'p' });
  assert.ok(users.needsPassword);
  await users.load();
  assert.match(users.lines.join(), /^user default on #\w{64} ~\* resetchannels -@all \+@read \+acl\|load$/);
});

test('ACL SAVE writes a file of mode 0600, which does not revive a later deleted user at restart', async () => {
  using files = new TempSecretFiles();
  const directory = new Directory();
  const aclFile = files.write('acl', '');
  const users = await directory.start({ aclFile });
  await users.setUser('a', ['on', '>a']);
  rmSync(aclFile);
  await users.save();
  assert.equal(readFileSync(aclFile, 'latin1'), `${users.lines.join('\n')}\n`);
  assert.equal(statSync(aclFile).mode & 0o777, 0o600);
  await users.deleteUsers(['a']);
  assert.equal(namesOf(await directory.start({ aclFile })), 'default');
});

test('a member that rejoins with an empty disk and old settings revives no deleted user or old password', async () => {
  using files = new TempSecretFiles();
  const settings = { aclFile: files.write('acl', 'user a on >a\n'), password: 'old' };
  const member = await new Directory().start(settings);
  await member.deleteUsers(['a']);
  await member.setUser('default', ['resetpass', '>new']);
  const replaced = await new Directory().start(settings);
  await tell(replaced, member);
  await tell(member, replaced);
  for (const users of [member, replaced]) {
    assert.deepEqual([namesOf(users), accepts(users, 'default', 'old')], ['default', false]);
  }
});

test("on a full disk ACL SETUSER fails, but a peer's change takes effect and is stored later", async (t) => {
  const directory = new Directory();
  const [users, peer] = [await directory.start(), await new Directory().start()];
  const create = t.mock.method(directory.disk, 'create', () => {
    throw new DiskError('full', 'users', 'no room');
  });
  await assert.rejects(users.setUser('a', ['on']), DiskError);
  await peer.setUser('b', ['on']);
  await assert.rejects(tell(peer, users), DiskError);
  assert.equal(namesOf(users), 'b default');
  create.mock.restore();
  await tell(peer, users);
  assert.equal(namesOf(await directory.start()), 'b default');
});

test('a user with a rule that this release does not know cannot log in, and is stored unchanged', async () => {
  const users = await new Directory().start();
  const bytes = Buffer.from('torc users 1\nuser 5 a on nopass +@all ~* only-on-mondays\n');
  await users.document.merge(bytes);
  assert.ok(!accepts(users, 'a', ''));
  assert.deepEqual(users.document.bytes, bytes);
});

test('size limits apply to one user and to all users, and deletion still works at the limit', async () => {
  const users = new Users({ catalog, wallMs: () => wallMs });
  await assert.rejects(users.setUser('a', [`~${'x'.repeat(70_000)}`]), /must not exceed 65536 bytes/);
  const lines = Array.from({ length: 70 }, (_, at) => `user 5 u${at + 10} off ~${'x'.repeat(60_000)} -@all\n`);
  await users.document.merge(Buffer.from(`torc users 1\n${lines.join('')}`));
  await assert.rejects(users.setUser('a', ['on']), /delete some/);
  assert.deepEqual(await users.deleteUsers(['u10']), ['u10']);
});

test('the users of a version 1 file can log in', async () => {
  const directory = new Directory();
  await replaceSmallFile(directory.disk, 'users', readFileSync(new URL('../fixtures/users-1', import.meta.url)));
  const users = await directory.start();
  assert.deepEqual([namesOf(users), accepts(users, 'app', 'secret')], ['app default', true]);
});

test("a joining node changes none of a ring's users, and takes the ring's instead of its own", async () => {
  using files = new TempSecretFiles();
  const aclFile = files.write('acl', 'user extra on >x ~* +@all\n');
  // Both orders, because a tie between two entries goes to the hash that sorts last.
  for (const [ringPassword, password] of [
    ['one', 'two'],
    ['two', 'one'],
  ] as const) {
    const [member, directory] = [await new Directory().start({ password: ringPassword }), new Directory()];
    const { lines } = member;
    for (const isNewMember of [true, false]) {
      const joiner = await directory.start({ aclFile, password, isNewMember });
      await tell(joiner, member);
      await tell(member, joiner);
      assert.deepEqual([member.lines, joiner.lines], [lines, lines]);
    }
  }
});

test('a node that joins an open ring keeps its password to itself, until the ring gets one', async () => {
  for (const hadPassword of [false, true]) {
    const [member, directory] = [await new Directory().start(), new Directory()];
    if (hadPassword) await member.setUser('default', ['nopass']);
    await tell(member, await directory.start({ password: 'own', isNewMember: true }));
    const restarted = await directory.start({ password: 'own' });
    await tell(restarted, member);
    assert.deepEqual([member.needsPassword, restarted.needsPassword], [false, true]);
    await member.setUser('default', ['>shared']);
    await tell(member, restarted);
    assert.deepEqual([accepts(restarted, 'default', 'own'), accepts(restarted, 'default', 'shared')], [false, true]);
  }
});

test('withheld users reach the ring on founding, ACL LOAD, an edit of default or a change of settings', async () => {
  using files = new TempSecretFiles();
  const lines = 'user default off\nuser admin on >a ~* +@all\n';
  for (const way of ['founding', 'load', 'edit', 'restart']) {
    const [member, directory] = [await new Directory().start(), new Directory()];
    let users = await directory.start({ aclFile: files.write('acl', lines), isNewMember: true });
    if (way === 'founding') await users.shareConfigured();
    else if (way === 'load') await users.load();
    else if (way === 'edit') await users.setUser('default', ['-@all']);
    else users = await directory.start({ aclFile: files.write('acl', `${lines}user app on >b\n`) });
    await tell(users, member);
    assert.deepEqual([member.needsPassword, accepts(member, 'admin', 'a')], [true, true], way);
  }
});
