/** Compares the commands that change connection state: HELLO, AUTH, RESET, QUIT and CLIENT REPLY. */
import assert from 'node:assert/strict';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const CONNECTION_SCENARIO: Scenario = {
  name: 'connection: HELLO, RESET, QUIT, client names, CLIENT REPLY',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    for (const command of [
      ['HELLO'],
      ['HELLO', '2'],
      ['HELLO', '3', 'SETNAME', 'me'],
      ['CLIENT', 'GETNAME'],
      ['HELLO', '4'],
      ['HELLO', 'x'],
      ['HELLO', '3', 'FOO'],
      ['HELLO', '3', 'SETNAME', 'a b'],
      ['HELLO', '3', 'SETNAME'],
      ['HELLO', '3', 'AUTH', 'default', 'x'],
      ['HELLO', '3', 'AUTH', 'other', 'x'],
      ['HELLO', '3', 'AUTH', 'default'],
      ['AUTH', 'x'],
      ['AUTH', 'default', 'x'],
      ['AUTH', 'other', 'x'],
      ['AUTH', 'a', 'b', 'c'],
      ['AUTH'],
      ['PING', 'a', 'b'],
      ['SELECT', '1'],
      ['SELECT', '16'],
      ['SELECT', 'x'],
      ['MULTI'],
      ['RESET'],
      ['EXEC'],
      ['CLIENT', 'GETNAME'],
      ['RESET', 'x'],
      ['CLIENT', 'REPLY', 'x'],
      ['CLIENT', 'REPLY'],
      ['CLIENT', 'REPLY', 'ON'],
      ['CLIENT'],
      ['CLIENT', 'NOPE'],
      ['CLIENT|ID'],
      ['CLIENT', 'NO-EVICT', 'ON'],
      ['CLIENT', 'NO-EVICT', 'x'],
      ['NOPE', 'a', 'b'],
      ['nope'],
      ['NOPE', 'x'.repeat(200), 'y'],
      ['NOPE', 'a', 'b'.repeat(120), 'c', 'd'],
    ])
      await judge.same(...command);
    // CLIENT REPLY OFF and SKIP suppress replies, so the next reply received is that of the PING.
    for (const which of ['torc', 'redis'] as const) {
      const quiet = [
        ['CLIENT', 'REPLY', 'SKIP'],
        ['SET', 'quiet', '1'],
        ['PING', 'a'],
      ];
      assert.equal(formatReplyAsOneLine((await judge.pair[which].send(quiet, 1))[0] as ReplyTree), '$"a"');
      const silent = [
        ['CLIENT', 'REPLY', 'OFF'],
        ['NOPE'],
        ['GET', 'quiet'],
        ['CLIENT', 'REPLY', 'SKIP'],
        ['GET', 'quiet'],
      ];
      const replies = await judge.pair[which].send([...silent, ['CLIENT', 'REPLY', 'ON'], ['GET', 'quiet']], 2);
      assert.deepEqual(replies.map(formatReplyAsOneLine), ['+"OK"', '$"1"']);
    }
    await judge.same('QUIT');
    await Promise.all([judge.pair.torc.ended(), judge.pair.redis.ended()]);
  },
};
