/** Generates and compares the commands on sorted sets. */
import { sameShape, scanStep } from '../../rule.ts';
import type { Suite } from '../suite.ts';

export const SORTED_SET: Suite = {
  group: 'sorted-set',
  type: 'zset',
  grow: (key, draw) => ['ZADD', key, ...draw.several(20, () => [String(draw.random.int(20)), draw.element()])],
  dump: (key) => [
    ['ZCARD', key],
    ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  ],
  rules: {
    zscan: scanStep(2),
    zrandmember: sameShape('the result is random'),
  },
};
