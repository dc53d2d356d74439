/** Generates and compares the commands on lists. */
import type { Suite } from '../suite.ts';

export const LIST: Suite = {
  group: 'list',
  type: 'list',
  grow: (key, draw) => [draw.random.pick(['LPUSH', 'RPUSH']), key, ...draw.several(24, () => draw.element())],
  dump: (key) => [
    ['LLEN', key],
    ['LRANGE', key, '0', '-1'],
  ],
};
