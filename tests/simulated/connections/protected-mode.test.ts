/** Protected mode for a client on another machine, which is what a simulated socket without an address counts as. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@torc/commands/session';
import { HttpSessionAuthenticator } from '@torc/server/http/login';
import { SimRing } from '@torc/testkit/sim-ring';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { ONE_PARTITION } from '../../support/sharded-ring.ts';

test('a client on another machine never acts as a user that has lost its password', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const local = ring.pipeline('n1');
  await local('SET key value', 'CONFIG SET requirepass sesame', 'ACL SETUSER app on >secret ~* +@all');
  Object.assign(ring.sim('n1').server?.resp.info ?? assert.fail(), { isProtectedMode: true });
  const [waiting, loggedIn] = [ring.pipeline('n1'), ring.pipeline('n1')];
  assert.deepEqual(await loggedIn('AUTH sesame'), ['OK']);
  assert.deepEqual(await local('CONFIG SET requirepass ""', 'ACL SETUSER guest on nopass ~* +@all'), ['OK', 'OK']);

  const denied = /^-DENIED Torc is running in protected mode/;
  assert.match(String(await waiting('GET key')), denied);
  for (const command of ['GET key', 'HELLO 3', 'AUTH any', 'HELLO 2 AUTH default any', 'AUTH guest any'])
    assert.match(String(await ring.pipeline('n1')(command)), denied, command);
  const [value, , afterReset] = await loggedIn('GET key', 'RESET', 'GET key');
  assert.equal(value, 'value');
  assert.match(String(afterReset), denied);
  assert.deepEqual(await ring.pipeline('n1')('AUTH app secret', 'GET key'), ['OK', 'value']);
  assert.deepEqual(await local('RESET', 'GET key'), ['RESET', 'value']);

  const { access } = ring.sim('n1').server?.resp.info ?? assert.fail();
  for (const isProtected of [false, true]) {
    const session = Object.assign(new Session(new ReplyBuffer(), 1, () => '192.0.2.1:1'), { isProtected });
    const login = new HttpSessionAuthenticator(access, session);
    for (const header of [undefined, 'Bearer any']) assert.equal(login.stillAccepts(header), !isProtected);
  }
});
