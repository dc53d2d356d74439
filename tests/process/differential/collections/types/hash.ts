/** Generates and compares the commands on hashes. */
import { sameShape, scanPageRule, UNORDERED, UNORDERED_PAIRS } from '../../rule.ts';
import type { Suite } from '../suite.ts';

export const HASH: Suite = {
  group: 'hash',
  type: 'hash',
  grow: (key, draw) => ['HSET', key, ...draw.several(16, () => [draw.element(), draw.element()])],
  dump: (key) => [
    ['HLEN', key],
    ['HGETALL', key],
  ],
  calls: {
    // Redis 7.0 lacks NOVALUES, which `field-expiry.extended.test.ts` compares.
    hscan: (draw) => [
      draw.key(),
      draw.random.chance(95) ? '0' : 'x',
      ...draw.maybe('MATCH', draw.random.pick(['*', 'e?', '*1', 'long*a', ''])),
      ...draw.maybe('COUNT', draw.random.chance(50) ? '1000' : draw.integer()),
    ],
  },
  rules: {
    hgetall: UNORDERED_PAIRS,
    hkeys: UNORDERED,
    hvals: UNORDERED,
    hscan: scanPageRule(2),
    hrandfield: sameShape('the result is random'),
  },
};
