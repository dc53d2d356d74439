/** Generates and compares the geospatial commands. */
import type { ReplyTree } from '../../reply-tree.ts';
import type { Rule } from '../../rule.ts';
import type { Draw } from '../draw.ts';
import type { Suite } from '../suite.ts';

/** Mostly within one region, so that searches find members, and sometimes anywhere or at an edge of the map. */
function degrees(draw: Draw, max: number): string {
  const { random } = draw;
  const kind = random.int(40);
  if (kind < 30) return String(random.int(20_000) / 1000);
  return String(kind < 39 ? (random.int(2_000_001) / 1_000_000 - 1) * max : random.pick([max, -max]));
}

const longitude = (draw: Draw): string => degrees(draw, 180);
const latitude = (draw: Draw): string => degrees(draw, 85.05112878);

const STORED_DISTANCES: Rule = {
  why: 'the last digits of a distance that STOREDIST has stored depend on the implementation of sine and cosine',
  allows: (torc, redis, sent) => sent[2] === '-inf' && sent[3] === '+inf' && isClose(torc, redis),
};

function isClose(torc: ReplyTree, redis: ReplyTree): boolean {
  if (torc.kind !== redis.kind || torc.parts.length !== redis.parts.length) return false;
  if (torc.text === redis.text) return torc.parts.every((part, at) => isClose(part, redis.parts[at] as ReplyTree));
  return !Number.isInteger(Number(redis.text)) && Math.abs(Number(torc.text) / Number(redis.text) - 1) < 1e-12;
}

export const GEO: Suite = {
  group: 'geo',
  type: 'zset',
  grow: (key, draw) => ['GEOADD', key, ...draw.several(20, () => [longitude(draw), latitude(draw), draw.element()])],
  dump: (key) => [['ZRANGEBYSCORE', key, '-inf', '+inf', 'WITHSCORES']],
  rules: { zrangebyscore: STORED_DISTANCES },
  value({ name }, draw) {
    const { random } = draw;
    if (random.chance(4)) return undefined;
    if (name === 'longitude') return longitude(draw);
    if (name === 'latitude') return latitude(draw);
    if (name === 'count') return String(1 + random.int(10));
    return ['radius', 'width', 'height'].includes(name) ? String(random.int(100) * 10 ** random.int(6)) : undefined;
  },
};
