/** Generates and compares the commands on HyperLogLogs. */
import type { Suite } from '../suite.ts';

export const HYPERLOGLOG: Suite = {
  group: 'hyperloglog',
  type: 'string',
  // About 1,700 distinct elements make a value dense.
  grow: (key, draw) => ['PFADD', key, ...draw.several(600, () => String(draw.random.int(1e9)))],
  dump: (key) => [['PFCOUNT', key]],
};
