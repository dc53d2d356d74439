/** Tests the replies that a client gets for each outcome of a command run by a partition leader, and their order. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { MemberWithClient } from '../../support/member-with-client.ts';

describe('forwarded commands', () => {
  let talk: MemberWithClient;
  const ask = (...commands: string[]): Promise<string[]> => talk.ask(...commands);
  before(async () => {
    talk = await MemberWithClient.begin();
  });
  beforeEach(() => talk.stopIntercepting());
  after(() => talk[Symbol.asyncDispose]());

  test('SET NX, INCR, EXPIRE and GETDEL give their usual replies', async () => {
    const replies = await ask('SET n 1 NX', 'SET n 2 NX', 'INCR n', 'EXPIRE n 100', 'GETDEL n', 'EXISTS n');
    assert.deepEqual(replies, ['+"OK"', '$null', ':"2"', ':"1"', '$"2"', ':"0"']);
  });

  test('an atomic multi-key command works within a slot and across slots', async () => {
    const replies = await ask('MSETNX {t}a 1 {t}b 2', 'RENAME {t}a {t}c', 'RENAME {t}c moved', 'MGET {t}c moved');
    assert.deepEqual(replies, [':"1"', '+"OK"', '+"OK"', '*[$null $"1"]']);
  });

  test('LCS works on keys in two slots', async () => {
    const replies = await ask(
      'MSET one ohmytext two mynewtext',
      'LCS one two',
      'LCS one none LEN',
      'LCS one two LEN IDX',
    );
    assert.deepEqual(replies.slice(0, 3), ['+"OK"', '$"mytext"', ':"0"']);
    assert.match(replies[3] ?? '', /^-"ERR If you want both the length and indexes/);
    talk.endAll({ outcome: 'rejected', code: 'unavailable', text: 'no majority' });
    assert.deepEqual(await ask('LCS one two'), ['-"UNAVAILABLE no majority"']);
  });

  test('a reply lost in a failover is reconstructed for SET and DEL, and is UNKNOWN if it has a value', async () => {
    talk.endAll({ outcome: 'done', disks: 1 });
    const replies = await ask('SET k 1', 'SET k 1 NX', 'DEL k', 'SET k 1 GET', 'INCR k');
    assert.deepEqual(replies.slice(0, 3), ['+"OK"', '+"OK"', ':"1"']);
    for (const reply of replies.slice(3)) assert.match(reply, /^-"UNKNOWN the command was applied exactly once/);
  });

  test('an unknown outcome gives UNKNOWN with the write id, and a rejection gives UNAVAILABLE', async () => {
    talk.endAll({ outcome: 'unknown', text: 'no leader answered' });
    assert.deepEqual(await ask('INCR k', 'TORC.PUT k v EX 9 ID order:7'), [
      '-"UNKNOWN no leader answered"',
      '-"UNKNOWN id=order:7 no leader answered"',
    ]);
    talk.endAll({ outcome: 'rejected', code: 'unavailable', text: 'no majority' });
    assert.deepEqual(await ask('INCR k'), ['-"UNAVAILABLE no majority"']);
  });

  test('replies stay in order when leaders answer out of order, and commands on one key run in order', async () => {
    // The server runs several commands concurrently only after a first reply has shown how large replies are.
    await ask('SET first 1');
    const carries: (() => void)[] = [];
    let begun = 0;
    talk.node.leaders.interceptor = (_command, _ended, carry) => {
      begun += 1;
      carries.push(carry);
      // At most three commands can be in flight, because two on key `a` never overlap. Run them in reverse order.
      if (begun === 3) for (const one of carries.splice(0).toReversed()) one();
      if (begun > 3) carry();
    };
    const replies = await ask('APPEND a 12', 'APPEND b 1', 'APPEND c 123', 'APPEND a 1', 'GET a');
    assert.deepEqual(replies, [':"2"', ':"1"', ':"3"', ':"3"', '$"121"']);
  });

  test("the slow log shows the original command with the client's address and name", async () => {
    await ask('CONFIG SET slowlog-log-slower-than 0', 'CLIENT SETNAME me');
    await ask('SET slow 1');
    const [found] = await ask('SLOWLOG GET 1');
    await ask('CONFIG SET slowlog-log-slower-than 10000');
    assert.match(found ?? '', /\*\[\$"SET" \$"slow" \$"1"\] \$"127\.0\.0\.1:\d+" \$"me"/);
  });
});
