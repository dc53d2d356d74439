/** Tests that a pipeline's ready replies are delayed only briefly while its later commands wait for other leaders. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { MemberWithClient } from '../../support/member-with-client.ts';

test("a pipelined command's reply is sent without waiting for a later command that is still pending", async (t) => {
  await using talk = await MemberWithClient.begin();
  const deferrals = t.mock.method(talk.node.server.deferred, 'add');
  t.mock.method(talk.node.server.node.turnBudget, 'mayGoOn', () => true);
  const socket = connect(talk.node.port, '127.0.0.1').setEncoding('latin1');
  t.after(() => socket.destroy());
  const received = async (): Promise<unknown> => ((await once(socket, 'data')) as unknown[])[0];

  socket.write('SET k v\r\n');
  assert.equal(await received(), '+OK\r\n');
  assert.equal(deferrals.mock.callCount(), 0, 'a single command is not deferred');

  const held = new Promise<() => void>((resolve) => {
    talk.node.leaders.interceptor = (_command, _ended, carry) => resolve(carry);
  });
  socket.write('PING\r\nGET k\r\n');
  assert.equal(await received(), '+PONG\r\n');
  assert.ok(deferrals.mock.callCount() > 0);
  (await held)();
  assert.equal(await received(), '$1\r\nv\r\n');
});
