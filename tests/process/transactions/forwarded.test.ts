/** Tests MULTI and WATCH when commands run through partition leaders. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { MemberWithClient } from '../../support/member-with-client.ts';

describe('forwarded transactions', () => {
  let talk: MemberWithClient;
  const exec = async (...commands: string[]): Promise<string> =>
    (await talk.ask('MULTI', ...commands, 'EXEC')).at(-1) ?? '';
  before(async () => {
    talk = await MemberWithClient.begin();
  });
  beforeEach(async () => {
    talk.stopIntercepting();
    await talk.ask('TORC.LEVEL READ default WRITE default', 'FLUSHALL');
  });
  after(() => talk[Symbol.asyncDispose]());

  test('a transaction in one slot is forwarded as one request', async () => {
    let brought = 0;
    talk.node.leaders.interceptor = (_command, _ended, carry) => {
      brought += 1;
      carry();
    };
    assert.equal(
      await exec('SET {a}n 1', 'INCR {a}n', 'GET {a}n', 'INCR {a}n x'),
      '-"EXECABORT Transaction discarded because of previous errors."',
    );
    assert.equal(await exec('SET {a}n 1', 'INCR {a}n', 'GET {a}n'), '*[+"OK" :"2" $"2"]');
    assert.equal(brought, 1);
  });

  test('keyless commands such as SELECT and DBSIZE run in order with the other queued commands', async () => {
    const reply = await exec('PING', 'SET {a}n 1', 'SELECT 2', 'SET {a}n 2', 'DBSIZE', 'ECHO hi');
    assert.equal(reply, '*[+"PONG" +"OK" +"OK" +"OK" :"1" $"hi"]');
    assert.deepEqual(await talk.ask('GET {a}n', 'SELECT 0', 'GET {a}n'), ['$"2"', '+"OK"', '$"1"']);
    assert.equal(await exec('PING'), '*[+"PONG"]');
    assert.equal(await exec(), '*[]');
  });

  test('at sloppy, a transaction over several slots is split with only SET and MGET, and atomic with INCR', async () => {
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
    const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
    const sets = keys.map((key) => `SET ${key} ${key} EX 100`);
    const roles = talk.recordRoles();
    assert.equal(
      await exec(...sets, `MGET ${keys.join(' ')}`),
      `*[${'+"OK" '.repeat(30)}*[${keys.map((key) => `$"${key}"`).join(' ')}]]`,
    );
    assert.equal(roles.has('cross-slot'), false);
    assert.equal(await exec('SET k1 changed', 'INCR count'), '*[+"OK" :"1"]');
    assert.equal(roles.has('cross-slot'), true);
    assert.deepEqual(await talk.ask('GET k1'), ['$"changed"']);
  });

  test('EXEC does nothing when a watched key has changed', async () => {
    await talk.ask('SET {a}n 1', 'WATCH {a}n {a}none {a}n', 'SET {a}n 1');
    assert.equal(await exec('SET {a}m 1'), '*null');
    await talk.ask('WATCH {a}n {a}none');
    assert.equal(await exec('SET {a}m 1'), '*[+"OK"]');
    await talk.ask('WATCH {a}none', 'SET {a}none 1');
    assert.equal(await exec(), '*null');
    await talk.ask('WATCH {a}none other');
    assert.equal(await exec('SET {a}n 1'), '*[+"OK"]');
    await talk.ask('WATCH {a}none other', 'SET other 1');
    assert.equal(await exec('SET {a}n 1'), '*null');
    await talk.ask('WATCH {a}n', 'SET {a}n 5', 'UNWATCH');
    assert.equal(await exec('GET {a}n'), '*[$"5"]');
  });

  test("EXEC gets UNKNOWN if a failover loses a reply such as INCR's, and UNAVAILABLE without a majority", async () => {
    talk.endAll({ outcome: 'done', disks: 1 });
    assert.equal(await exec('SET {a}n 1', 'SETEX {a}m 9 1'), '*[+"OK" +"OK"]');
    assert.match(await exec('SET {a}n 1', 'INCR {a}m'), /^-"UNKNOWN the command was applied exactly once/);
    talk.endAll({ outcome: 'rejected', code: 'unavailable', text: 'no majority' });
    assert.equal(await exec('INCR {a}m'), '-"UNAVAILABLE no majority"');
    assert.equal(await exec('SET a 1', 'SET b 1'), '-"UNAVAILABLE no majority"');
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
    assert.equal(await exec('SET a 1', 'SET b 1'), '*[-"UNAVAILABLE no majority" -"UNAVAILABLE no majority"]');
  });
});
