/**
 * Tests ACL users on one node: guarantees beyond those of Redis, and behaviour that the differential tests do not
 * cover.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import {
  canLogIn,
  connectAndLogIn,
  sendCommandLine,
  TempSecretFiles,
  flatReplyText,
} from '@torc/testkit/clients/acl-client';

describe('a node with users', { skip: skipUnlessTorc }, () => {
  const files = new TempSecretFiles();
  let node: TorcProcess;
  let admin: RawRespClient;
  before(async () => {
    const acl = files.write('users.acl', 'user app on >app-secret ~app:* +@all -@admin +migrate\n');
    node = await TorcProcess.start('--requirepass-file', files.write('password', 'admin-secret\n'), '--aclfile', acl);
    admin = await connectAndLogIn(node.port, 'admin-secret');
  });
  after(async () => {
    admin[Symbol.dispose]();
    await node.remove();
    files[Symbol.dispose]();
  });

  async function userWith(name: string, rules: string): Promise<RawRespClient> {
    assert.equal(await sendCommandLine(admin, `ACL SETUSER ${name} reset on >${name}-secret ${rules}`), 'OK');
    return connectAndLogIn(node.port, `${name} ${name}-secret`);
  }

  test('commands that list keys show only keys that the user may read, and a flush needs all keys', async () => {
    await sendCommandLine(admin, 'MSET app:{t} 1 other:{t} 2 other:2 3');
    using app = await connectAndLogIn(node.port, 'app app-secret');
    const slot = await sendCommandLine(app, 'CLUSTER KEYSLOT t');
    for (const line of ['KEYS *', 'RANDOMKEY', `CLUSTER GETKEYSINSLOT ${slot} 10`])
      assert.equal(await sendCommandLine(app, line), 'app:{t}');
    assert.equal(await sendCommandLine(app, 'SCAN 0 COUNT 100'), '0 app:{t}');
    for (const line of ['FLUSHDB', 'FLUSHALL', 'TORC.GET other:2', 'TORC.EXPLAIN other:2', 'TORC.SIBLINGS other:2']) {
      assert.match(await sendCommandLine(app, line), /^-NOPERM/, line);
    }
    assert.equal(await sendCommandLine(admin, 'DBSIZE'), '3');
  });

  test('a user limited to some databases cannot reach the others with any command', async () => {
    using client = await userWith('one', '~* +@all db=1,2');
    for (const line of ['GET k', 'DBSIZE', 'SCAN 0', 'FLUSHDB', 'CLUSTER COUNTKEYSINSLOT 1', 'SELECT 3']) {
      assert.match(await sendCommandLine(client, line), /^-NOPERM .* database [03]$/, line);
    }
    for (const line of ['SELECT 1', 'SET k v']) assert.equal(await sendCommandLine(client, line), 'OK');
    for (const line of ['MOVE k 0', 'COPY k c db 0', 'COPY k c DB 2 DB 0', 'FLUSHALL']) {
      assert.match(await sendCommandLine(client, line), /^-NOPERM/, line);
    }
    assert.equal(await sendCommandLine(client, 'COPY k c DB 2'), '1');
  });

  test('queued commands are checked against the database that the transaction selects', async () => {
    using client = await userWith('two', '+@all db=0,1 ~mine (+@all db=1 ~*)');
    for (const line of ['MULTI', 'SELECT 1', 'SET any 1'])
      assert.doesNotMatch(await sendCommandLine(client, line), /^-/);
    assert.equal(await sendCommandLine(client, 'EXEC'), 'OK OK');
    for (const line of ['MULTI', 'SELECT 0']) await sendCommandLine(client, line);
    assert.match(await sendCommandLine(client, 'SET any 1'), /^-NOPERM/);
  });

  test('a permission that is revoked between MULTI and EXEC aborts the whole transaction', async () => {
    using client = await userWith('queued', '~* +@all');
    for (const line of ['MULTI', 'SET kept 1', 'SET taken 1']) await sendCommandLine(client, line);
    await sendCommandLine(admin, 'ACL SETUSER queued resetkeys ~kept');
    assert.match(await sendCommandLine(client, 'EXEC'), /^-EXECABORT .*NOPERM/);
    assert.equal(await sendCommandLine(admin, 'EXISTS kept taken'), '0');
    await sendCommandLine(client, 'MULTI');
    assert.match(await sendCommandLine(client, 'AUTH guess'), /not allowed inside a transaction/);
  });

  test('a user who revokes its own permission, or deletes itself, gets that reply but no further access', async () => {
    using first = await userWith('leaves', '~* +@all');
    using second = await connectAndLogIn(node.port, 'leaves leaves-secret');
    assert.equal(await sendCommandLine(first, 'ACL SETUSER leaves -acl|setuser'), 'OK');
    assert.match(await sendCommandLine(first, 'ACL SETUSER leaves +@all'), /^-NOPERM/);
    assert.equal(await sendCommandLine(first, 'ACL DELUSER leaves'), '1');
    await Promise.all([first.closed, second.closed]);
  });

  test('input is limited before AUTH, but a long pipeline that starts with AUTH is accepted', async () => {
    const large = encodeCommandAsResp(['SET', 'large', 'x'.repeat(200_000)]);
    using unauthenticated = await RawRespClient.connect(node.port);
    assert.match(flatReplyText(await unauthenticated.send(large)), /^-NOAUTH too much/);
    await unauthenticated.closed;
    using known = await RawRespClient.connect(node.port);
    assert.equal(
      flatReplyText(await known.sendMany(Buffer.concat([encodeCommandAsResp(['AUTH', 'admin-secret']), large]), 2)),
      'OK OK',
    );
  });

  test('wrong passwords get increasing delays, also in a pipeline, while other clients are served', async () => {
    using guesser = await RawRespClient.connect(node.port);
    const beganMs = performance.now();
    const guesses = guesser.sendMany('AUTH guess-secret\r\n'.repeat(6), 6);
    assert.ok(await canLogIn(node.port, 'app app-secret'));
    assert.match(flatReplyText(await guesses), /^(-WRONGPASS[^.]*\. ?){6}$/);
    assert.ok(performance.now() - beganMs > 600);
    assert.match(
      await sendCommandLine(admin, 'ACL LOG 1'),
      /^count 6 reason auth context toplevel object AUTH username default .*addr=127/,
    );
    assert.match(await sendCommandLine(admin, 'INFO stats'), /acl_access_denied_auth:6/);
  });

  test('the data directory and all that it holds are accessible to their owner only', async () => {
    assert.equal(await sendCommandLine(admin, 'SAVE'), 'OK');
    const names = readdirSync(node.folder, { recursive: true, encoding: 'utf8' }).filter((name) => name !== 'LOCK');
    assert.ok(names.some((name) => name.startsWith('checkpoints/')));
    const isShared = (name: string): boolean =>
      ((statSync(join(node.folder, name), { throwIfNoEntry: false })?.mode ?? 0) & 0o077) !== 0;
    assert.deepEqual(names.filter(isShared), []);
  });

  test('no password shows in replies, the log, the process list or the directory', async () => {
    await sendCommandLine(admin, 'CONFIG SET slowlog-log-slower-than 0');
    using client = await userWith('logged', '+@connection');
    for (const line of ['HELLO 2 AUTH logged logged-secret', 'AUTH name-secret x', 'GET key'])
      await sendCommandLine(client, line);
    await sendCommandLine(admin, 'CONFIG SET requirepass admin-secret');
    const asked = ['SLOWLOG GET 100', 'CONFIG GET *', 'CLIENT LIST', 'ACL LOG 100', 'ACL LIST', 'INFO everything'];
    const replies = await Promise.all(asked.map((line) => sendCommandLine(admin, line)));
    assert.match(replies.join(), /AUTH \(redacted\).*user=logged/s);
    await node.waitForOutput(/"command":"config\|set"/);
    const commandLine = process.platform === 'linux' ? [`/proc/${node.pid}/cmdline`] : [];
    const files = [...commandLine, join(node.folder, 'users')].map((path) => readFileSync(path, 'latin1'));
    assert.doesNotMatch([...replies, node.output, ...files].join('\n'), /-secret/);
    await node.waitForOutput(/"event":"access-denied","user":"default","client":"127[^"]*","reason":"auth"/);
    await node.waitForOutput(/"event":"rules-without-effect","user":"app","rules":"\+migrate"/);
  });

  test('a change that allows login without a password logs a warning', async () => {
    await sendCommandLine(admin, 'ACL SETUSER guest on nopass');
    await node.waitForOutput(/"password-not-needed","users":"guest"/);
  });

  test('an acknowledged ACL change survives kill -9', async () => {
    await sendCommandLine(admin, 'ACL SETUSER late on >late-secret');
    assert.equal(await sendCommandLine(admin, 'ACL DELUSER app'), '1');
    await node.kill();
    await node.restart();
    assert.ok(await canLogIn(node.port, 'late late-secret'));
    assert.ok(!(await canLogIn(node.port, 'app app-secret')));
  });
});
