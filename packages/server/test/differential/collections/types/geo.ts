/** Generates and compares the geospatial commands. */
import type { Suite } from '../suite.ts';

export const GEO: Suite = {
  group: 'geo',
  type: 'zset',
  grow(key, draw) {
    const degrees = (): string => String(draw.random.int(20_000) / 1000);
    return ['GEOADD', key, ...draw.several(12, () => [degrees(), degrees(), draw.element()])];
  },
  dump: (key) => [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
};
