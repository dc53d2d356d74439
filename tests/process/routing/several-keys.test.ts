/**
 * Tests commands that are split by partition: each leader gets its own keys, and the client gets one combined reply.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { ringPositionOf } from '@torc/base/position';
import { MemberWithClient } from '../../support/member-with-client.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);

describe('multi-key commands across partitions, at the level sloppy', () => {
  let talk: MemberWithClient;
  before(async () => {
    talk = await MemberWithClient.begin();
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
  });
  beforeEach(() => talk.stopIntercepting());
  after(() => talk[Symbol.asyncDispose]());

  test('values are returned in key order, and counts are summed', async () => {
    const partitions = new Set<number>();
    talk.node.leaders.interceptor = ({ rangeId }, _ended, carry) => {
      partitions.add(rangeId);
      carry();
    };
    const all = KEYS.join(' ');
    const replies = await talk.ask(
      `MSET ${KEYS.map((key) => `${key} v${key}`).join(' ')}`,
      `MGET ${all} none k0`,
      `EXISTS ${all} none k0`,
      `TOUCH ${all}`,
      `DEL k0 k1 k1 none`,
      `UNLINK ${all}`,
    );
    assert.ok(partitions.size > 4);
    const values = [...KEYS.map((key) => `$"v${key}"`), '$null', '$"vk0"'];
    assert.deepEqual(replies, ['+"OK"', `*[${values.join(' ')}]`, ':"41"', ':"40"', ':"2"', ':"38"']);
  });

  test('if one partition fails, a write lists its failed keys, and a read fails as a whole', async () => {
    const bad = talk.node.leaders.rangeIdAt(0, ringPositionOf(Buffer.from('k0'), 0, 2));
    talk.node.leaders.interceptor = ({ rangeId }, ended, carry) => {
      if (rangeId === bad) ended({ outcome: 'unknown', text: 'no leader answered' });
      else carry();
    };
    const all = KEYS.join(' ');
    const replies = await talk.ask(`MSET ${KEYS.map((key) => `${key} 1`).join(' ')}`, `MGET ${all}`, `EXISTS ${all}`);
    assert.match(
      replies[0] ?? '',
      /^-"UNKNOWN no leader answered; \d+ of 40 keys succeeded; failed or unknown: 'k\d+' \(UNKNOWN\)/,
    );
    for (const reply of replies.slice(1)) assert.equal(reply, '-"UNKNOWN no leader answered"');
  });

  test('MSET writes nothing if one pair is too large or lacks its value', async () => {
    await talk.ask(`DEL ${KEYS.join(' ')}`);
    const replies = await talk.ask(`MSET k0 1 k1 1 ${'x'.repeat(70_000)} 1`, 'MSET k0 1 k1', 'EXISTS k0 k1');
    assert.match(replies[0] ?? '', /^-"ERR key too long/);
    assert.match(replies[1] ?? '', /^-"ERR wrong number of arguments for 'mset' command"/);
    assert.equal(replies[2], ':"0"');
  });

  test('MGET fetches all keys at once after small replies, and only four at a time after a large one', async () => {
    const firstWave = async (): Promise<number> => {
      const wave = new Set<string>();
      let isFirst = true;
      talk.node.leaders.interceptor = ({ body }, _ended, carry) => {
        if (isFirst) for (const key of Buffer.from(body).toString('latin1').match(/k\d+/g) ?? []) wave.add(key);
        queueMicrotask(() => {
          isFirst = false;
          carry();
        });
      };
      await talk.ask(`MGET ${KEYS.join(' ')}`);
      talk.stopIntercepting();
      return wave.size;
    };
    await talk.ask('MGET k0 k1');
    assert.equal(await firstWave(), KEYS.length);
    await talk.ask(`SETRANGE large ${2 ** 19} x`, 'MGET large k0');
    assert.equal(await firstWave(), 4);
  });
});
