/** Generates and compares the commands on hashes. */
import { sameShape, scanStep, UNORDERED, UNORDERED_PAIRS } from '../../rule.ts';
import type { Suite } from '../suite.ts';

export const HASH: Suite = {
  group: 'hash',
  type: 'hash',
  grow: (key, draw) => ['HSET', key, ...draw.several(16, () => [draw.element(), draw.element()])],
  dump: (key) => [
    ['HLEN', key],
    ['HGETALL', key],
  ],
  rules: {
    hgetall: UNORDERED_PAIRS,
    hkeys: UNORDERED,
    hvals: UNORDERED,
    hscan: scanStep(2),
    hrandfield: sameShape('the result is random'),
  },
};
