/** Generates and compares the geospatial commands. */
import { type ArgumentGenerator, STRING_KEY } from '../argument-generator.ts';
import type { Suite, CommandWords } from '../suite.ts';

/** Mostly within one region, so that searches find members, and sometimes anywhere. */
function degrees(draw: ArgumentGenerator, max: number): string {
  const { random } = draw;
  if (random.chance(75)) return String(random.int(20_000) / 1000);
  return String((random.int(2_000_001) / 1_000_000 - 1) * max);
}

const longitude = (draw: ArgumentGenerator): string => degrees(draw, 180);
/** Nearer to the poles, Redis misses members that Torc finds. */
const latitude = (draw: ArgumentGenerator): string => degrees(draw, 60);

/**
 * The last digits of a stored distance depend on the implementation of sine and cosine, so the destination is deleted.
 * `collections/sorted-sets.extended.test.ts` compares these distances.
 */
function dropDistances(sent: CommandWords): CommandWords[] {
  const at = sent.findIndex((word) => word.toLowerCase() === 'storedist');
  const key = sent[sent[0]?.toLowerCase() === 'geosearchstore' ? 1 : at + 1];
  return at < 0 || key === undefined ? [] : [['DEL', key]];
}

export const GEO: Suite = {
  group: 'geo',
  type: 'zset',
  grow: (key, draw) => ['GEOADD', key, ...draw.several(20, () => [longitude(draw), latitude(draw), draw.element()])],
  dump: (key) => [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
  reconcile: { georadius: dropDistances, georadiusbymember: dropDistances, geosearchstore: dropDistances },
  value({ name, type }, draw) {
    const { random } = draw;
    // Other sorted sets have many members at one position, and Redis's order of equal distances is not stable.
    if (type === 'key') return random.chance(5) ? STRING_KEY : draw.keyOf('geo');
    if (random.chance(4)) return undefined;
    if (name === 'longitude') return longitude(draw);
    if (name === 'latitude') return latitude(draw);
    if (name === 'count') return String(1 + random.int(10));
    return ['radius', 'width', 'height'].includes(name) ? String(random.int(100) * 10 ** random.int(6)) : undefined;
  },
};
