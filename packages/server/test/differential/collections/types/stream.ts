/** Generates and compares the commands on streams. */
import type { Suite } from '../suite.ts';

export const STREAM: Suite = {
  group: 'stream',
  type: 'stream',
  grow: (key, draw) => ['XADD', key, '5-*', ...draw.several(3, () => [draw.element(), draw.element()])],
  dump: (key) => [
    ['XLEN', key],
    ['XRANGE', key, '-', '+'],
  ],
};
