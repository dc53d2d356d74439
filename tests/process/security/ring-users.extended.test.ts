/**
 * Tests that ACL users are the same on every node of a ring of processes, including a node that was down or is
 * disconnected.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { canLogIn, connectAndLogIn, sendCommandLine, TempSecretFiles } from '@torc/testkit/clients/acl-client';

const LIMIT_MS = 60_000;
const KEYS = Array.from({ length: 12 }, (_, at) => `app:${at}`);

describe('a ring of three with a password', { skip: skipUnlessTorc }, () => {
  const files = new TempSecretFiles();
  let ring: TorcRing;
  before(async () => {
    ring = await TorcRing.start({ layout: 'sharded', flags: ['--requirepass-file', files.write('password', 'admin')] });
  });
  after(async () => {
    await ring[Symbol.asyncDispose]();
    files[Symbol.dispose]();
  });

  async function asAdmin(number: number, line: string): Promise<string> {
    using admin = await connectAndLogIn(ring.node(number).port, 'admin');
    return await sendCommandLine(admin, line);
  }

  const everywhere = (login: string): Promise<boolean[]> =>
    Promise.all(ring.ports.map((port) => canLogIn(port, login)));

  test('a new user can log in at every node as soon as the change is acknowledged', async () => {
    assert.equal(await asAdmin(1, 'ACL SETUSER app on >one ~app:* +@all -@admin'), 'OK');
    assert.deepEqual(await everywhere('app one'), [true, true, true]);
  });

  test('permissions apply to forwarded commands, transactions and ring-wide scans', async () => {
    const pairs = KEYS.map((key) => `${key} 1 other:${key} 1`).join(' ');
    await until('leaders', LIMIT_MS, async () => (await asAdmin(1, `MSET ${pairs}`)) === 'OK');
    using app = await connectAndLogIn(ring.node(2).port, 'app one');
    for (const key of KEYS) {
      assert.equal(await sendCommandLine(app, `GET ${key}`), '1');
      assert.match(await sendCommandLine(app, `DEL ${key} other:${key}`), /^-NOPERM/);
    }
    assert.deepEqual((await sendCommandLine(app, 'KEYS *')).split(' ').sort(), KEYS.toSorted());
    assert.doesNotMatch(await sendCommandLine(app, 'SCAN 0 COUNT 1000'), /other/);
    assert.match(await sendCommandLine(app, 'FLUSHALL'), /^-NOPERM/);
    for (const line of ['MULTI', 'SET app:0 2']) await sendCommandLine(app, line);
    await asAdmin(3, 'ACL SETUSER app -set');
    assert.match(await sendCommandLine(app, 'EXEC'), /^-EXECABORT .*NOPERM/);
    assert.equal(await sendCommandLine(app, 'GET app:0'), '1');
  });

  test('a user who deletes itself gets the reply, and is disconnected at every node', async () => {
    await asAdmin(1, 'ACL SETUSER brief on >b ~* +@all');
    using here = await connectAndLogIn(ring.node(1).port, 'brief b');
    using there = await connectAndLogIn(ring.node(2).port, 'brief b');
    assert.equal(await sendCommandLine(here, 'ACL DELUSER brief'), '1');
    await Promise.all([here.closed, there.closed]);
  });

  test('a node that was down receives the user changes before it serves clients', async () => {
    await asAdmin(1, 'ACL SETUSER gone on >g');
    await ring.node(3).kill();
    await asAdmin(1, 'ACL DELUSER gone');
    await asAdmin(2, 'ACL SETUSER app <one >two');
    await ring.node(3).restart();
    // A starting node waits one second for its peers' users. On a busy machine they may arrive later, so poll.
    await until('the change', 60_000, () => canLogIn(ring.node(3).port, 'app two'));
    assert.deepEqual([await everywhere('app one'), await everywhere('gone g')].flat(), Array(6).fill(false));
  });

  test('an isolated node still checks passwords, and its user changes reach its peers later', async () => {
    await Promise.all(ring.nodes.map((node) => node.kill()));
    await ring.node(3).beginRestart();
    await ring.node(3).listening();
    assert.deepEqual(
      [await canLogIn(ring.node(3).port, 'app two'), await canLogIn(ring.node(3).port, 'app one')],
      [true, false],
    );
    assert.match(await asAdmin(3, 'ACL SETUSER app off'), /^-UNKNOWN .* in effect on this node/);
    assert.equal(await canLogIn(ring.node(3).port, 'app two'), false);
    await Promise.all([1, 2].map((number) => ring.node(number).restart()));
    await Promise.all(ring.nodes.map(waitUntilJoined));
    await until('the change', LIMIT_MS, async () => !(await everywhere('app two')).includes(true));
  });
});
