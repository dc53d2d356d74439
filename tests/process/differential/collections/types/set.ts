/** Generates and compares the commands on sets. */
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';
import { sameShape, scanPageRule, UNORDERED } from '../../rule.ts';
import type { ArgumentGenerator } from '../argument-generator.ts';
import type { Suite } from '../suite.ts';

export const SET: Suite = {
  group: 'set',
  type: 'set',
  owns: ['sort', 'sort_ro'],
  grow: (key, draw) => ['SADD', key, ...draw.several(20, () => draw.element())],
  dump: (key) => [
    ['SCARD', key],
    ['SMEMBERS', key],
  ],
  // Redis orders an alphabetic reply by its locale, but a stored result and ties by bytes. See also
  // `sort.extended.test.ts`.
  calls: {
    sort: (draw) => [sortedKey(draw), 'ALPHA', ...sortRange(draw), 'STORE', draw.key()],
    sort_ro: (draw) => [sortedKey(draw), 'BY', 'none:*', ...sortRange(draw), ...draw.maybe('GET', '#')],
  },
  rules: {
    smembers: UNORDERED,
    sunion: UNORDERED,
    sinter: UNORDERED,
    sdiff: UNORDERED,
    sscan: scanPageRule(1),
    spop: sameShape('the result is random'),
    srandmember: sameShape('the result is random'),
  },
  reconcile: {
    spop([, key = ''], torc, redis) {
      const popped = [...membersOf(torc), ...membersOf(redis)];
      return popped.length === 0 ? [] : [['SREM', key, ...popped]];
    },
  },
};

function sortedKey(draw: ArgumentGenerator): string {
  return draw.random.chance(50) ? draw.key() : draw.keyOf(draw.random.pick(['list', 'sorted-set']));
}

function sortRange(draw: ArgumentGenerator): string[] {
  return [...draw.maybe('DESC'), ...draw.maybe('LIMIT', draw.integer(), draw.integer())];
}

function membersOf(reply: ReplyTree): string[] {
  return [reply, ...reply.parts].flatMap(({ kind, text }) => (kind === '$' && text !== undefined ? [text] : []));
}
