/** Generates and compares the commands on HyperLogLogs. */
import type { Suite } from '../suite.ts';

export const HYPERLOGLOG: Suite = {
  group: 'hyperloglog',
  type: 'string',
  grow: (key, draw) => ['PFADD', key, ...draw.several(20, () => draw.element())],
  dump: (key) => [['PFCOUNT', key]],
};
