/** Compares the commands that affect other connections: CLIENT LIST, KILL, PAUSE and TRACKING. */
import assert from 'node:assert/strict';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const CLIENTS_SCENARIO: Scenario = {
  name: 'clients: LIST, KILL, PAUSE',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    using victim = await ReplyComparer.open(context);
    await victim.same('CLIENT', 'SETNAME', 'victim');
    for (const command of [
      ['CLIENT', 'LIST', 'TYPE', 'pubsub'],
      ['CLIENT', 'LIST', 'TYPE', 'x'],
      ['CLIENT', 'LIST', 'ID', 'x'],
      ['CLIENT', 'LIST', 'FOO'],
      ['CLIENT', 'LIST', 'ID', '99999'],
      ['CLIENT', 'KILL', '127.0.0.1:1'],
      ['CLIENT', 'KILL', 'ID', 'x'],
      ['CLIENT', 'KILL', 'ID', '0'],
      ['CLIENT', 'KILL', 'ID', '99999'],
      ['CLIENT', 'KILL', 'TYPE', 'x'],
      ['CLIENT', 'KILL', 'TYPE', 'pubsub'],
      ['CLIENT', 'KILL', 'USER', 'x'],
      ['CLIENT', 'KILL', 'SKIPME', 'x'],
      ['CLIENT', 'KILL', 'FOO', 'x'],
      ['CLIENT', 'KILL', 'ID', '1', 'ADDR'],
      ['CLIENT', 'KILL'],
      ['CLIENT', 'PAUSE', 'x'],
      ['CLIENT', 'PAUSE', '-1'],
      ['CLIENT', 'PAUSE', '100', 'FOO'],
      ['CLIENT', 'PAUSE', '0'],
      ['CLIENT', 'UNPAUSE'],
      ['CLIENT', 'TRACKING', 'ON', 'OPTIN', 'NOLOOP'],
      ['CLIENT', 'CACHING', 'YES'],
      ['CLIENT', 'TRACKINGINFO'],
      ['CLIENT', 'GETREDIR'],
      ['CLIENT', 'TRACKING', 'OFF'],
    ])
      await judge.same(...command);
    const { torc, redis } = await judge.same('CLIENT', 'INFO');
    const names = ({ text }: ReplyTree): string[] =>
      (text ?? '')
        .replace(/^txt:/, '')
        .trim()
        .split(' ')
        .map((field) => field.split('=', 1)[0] ?? '');
    // Torc's fields begin with those of Redis 7.0, and continue with fields from Redis 7.2.
    assert.deepEqual(names(torc).slice(0, names(redis).length), names(redis));
    // During CLIENT PAUSE WRITE, reads are answered and writes wait until the pause ends.
    await judge.same('SET', 'paused', '1');
    await judge.same('CLIENT', 'PAUSE', '100000', 'WRITE');
    const waiting = victim.same('SET', 'paused', '2');
    await judge.same('GET', 'paused');
    await judge.same('GET', 'paused');
    await judge.same('CLIENT', 'UNPAUSE');
    await waiting;
    await judge.same('GET', 'paused');
    const ids = await victim.same('CLIENT', 'ID');
    for (const which of ['torc', 'redis'] as const) {
      const [killed] = await judge.pair[which].send([['CLIENT', 'KILL', 'ID', ids[which].text ?? '']]);
      assert.equal(formatReplyAsOneLine(killed as ReplyTree), ':"1"');
      await victim.pair[which].ended();
    }
    judge.noted('client|kill');
  },
};
