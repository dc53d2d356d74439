/** Generates and compares the commands on sets. */
import type { ReplyTree } from '../../reply-tree.ts';
import { sameShape, scanStep, UNORDERED } from '../../rule.ts';
import type { Suite } from '../suite.ts';

export const SET: Suite = {
  group: 'set',
  type: 'set',
  grow: (key, draw) => ['SADD', key, ...draw.several(20, () => draw.element())],
  dump: (key) => [
    ['SCARD', key],
    ['SMEMBERS', key],
  ],
  rules: {
    smembers: UNORDERED,
    sunion: UNORDERED,
    sinter: UNORDERED,
    sdiff: UNORDERED,
    sscan: scanStep(1),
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

function membersOf(reply: ReplyTree): string[] {
  return [reply, ...reply.parts].flatMap(({ kind, text }) => (kind === '$' && text !== undefined ? [text] : []));
}
