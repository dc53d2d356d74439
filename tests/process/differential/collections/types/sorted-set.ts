/** Generates and compares the commands on sorted sets. */
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { type DifferenceRule, sameShape, scanPageRule } from '../../rule.ts';
import type { ArgumentGenerator } from '../argument-generator.ts';
import type { Suite, CommandWords } from '../suite.ts';

const ODD_SCORES = ['', '(', ' 2', '0x10', '1e400', '1e-400', '4.9e-324', '1e17', '9007199254740993', '-infinity'];

/** All scores of this key are equal. Otherwise Redis's answer to a range of names depends on chance. */
export const LEX_KEY = 'names';

const ZERO_SIGN: DifferenceRule = {
  why: 'a score of -0 is stored as 0, which Redis does only while a sorted set is small',
  allows: (torc, redis) =>
    formatReplyAsOneLine(torc).replaceAll('"-0"', '"0"') === formatReplyAsOneLine(redis).replaceAll('"-0"', '"0"'),
};

/** In a small sorted set, Redis's ZSCAN also prints large integers without an exponent. */
const SCAN: DifferenceRule = {
  ...scanPageRule(2),
  allows: (torc, redis, sent) => scanPageRule(2).allows(withPlainScores(torc), withPlainScores(redis), sent),
};

function withPlainScores(reply: ReplyTree): ReplyTree {
  const [cursor, page] = reply.parts;
  if (cursor === undefined || page === undefined) return reply;
  const plain = (text = ''): string => (text.includes('inf') ? text : String(Number(text)));
  const parts = page.parts.map((part, at) => (at % 2 === 0 ? part : { ...part, text: plain(part.text) }));
  return { ...reply, parts: [cursor, { ...page, parts }] };
}

const RETURN_STORED_SCORES =
  'bzmpop bzpopmax bzpopmin zadd zdiff zincrby zinter zmpop zmscore zpopmax zpopmin zrange zrangebyscore zrevrange ' +
  'zrevrangebyscore zscore zunion';

function score(draw: ArgumentGenerator): string {
  return draw.random.chance(5) ? draw.random.pick(ODD_SCORES) : draw.double();
}

/** The bounds of a range, mostly in ascending order. */
function bounds(draw: ArgumentGenerator, by: string): string[] {
  const { random } = draw;
  if (by === 'RANK') return [draw.integer(), draw.integer()];
  if (by === 'BYLEX') {
    const bound = (): string => random.pick(['[', '[', '(', '(', '(', '[', '-', '']) + draw.element();
    return [random.chance(25) ? '-' : bound(), random.chance(25) ? '+' : bound()];
  }
  const scores = [score(draw), score(draw)].sort((a, b) => Number(a) - Number(b));
  return scores.map((text) => (random.chance(30) ? `(${text}` : text));
}

function limit(draw: ArgumentGenerator): CommandWords {
  return draw.maybe('LIMIT', String(draw.random.int(6) - 1), draw.integer());
}

function range(by: string, isReverse = false, hasOptions = true): (draw: ArgumentGenerator) => CommandWords {
  return (draw) => {
    const ends = bounds(draw, by);
    const options = hasOptions ? [...limit(draw), ...(by === 'BYLEX' ? [] : draw.maybe('WITHSCORES'))] : [];
    return [by === 'BYLEX' ? LEX_KEY : draw.key(), ...(isReverse ? ends.toReversed() : ends), ...options];
  };
}

function anyRange(draw: ArgumentGenerator): CommandWords {
  const by = draw.random.pick(['RANK', 'BYSCORE', 'BYLEX']);
  const reverse = draw.maybe('REV');
  const words = range(by, reverse.length > 0, draw.random.chance(by === 'RANK' ? 30 : 70))(draw);
  return [...words, ...(by === 'RANK' ? [] : [by]), ...reverse];
}

function combination(draw: ArgumentGenerator): CommandWords {
  const keys = draw.several(3, () => (draw.random.chance(20) ? draw.keyOf('set') : draw.key()));
  return [
    String(keys.length),
    ...keys,
    ...draw.maybe('WEIGHTS', ...keys.map(() => draw.double())),
    ...draw.maybe('AGGREGATE', draw.random.pick(['SUM', 'MIN', 'MAX'])),
  ];
}

export const SORTED_SET: Suite = {
  group: 'sorted-set',
  type: 'zset',
  grow(key, draw) {
    if (draw.random.chance(25)) return ['ZADD', LEX_KEY, ...draw.several(20, () => ['1', draw.element()])];
    return ['ZADD', key, ...draw.several(20, () => [String(draw.random.int(20)), draw.element()])];
  },
  dump: (key) => [
    ['ZCARD', key],
    ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  ],
  value: ({ name }, draw, row) => {
    if (name === 'count' && row.name === 'zrandmember') return draw.smallInteger();
    return name === 'score' || name === 'increment' ? score(draw) : undefined;
  },
  calls: {
    zcount: range('BYSCORE', false, false),
    zlexcount: range('BYLEX', false, false),
    zrange: anyRange,
    // Redis 7.0 lacks WITHSCORE.
    zrank: (draw) => [draw.key(), draw.element()],
    zrevrank: (draw) => [draw.key(), draw.element()],
    zrangebylex: range('BYLEX'),
    zrangebyscore: range('BYSCORE'),
    zrangestore: (draw) => [draw.key(), ...anyRange(draw)],
    zremrangebylex: range('BYLEX', false, false),
    zremrangebyscore: range('BYSCORE', false, false),
    zrevrangebylex: range('BYLEX', true),
    zrevrangebyscore: range('BYSCORE', true),
    zinter: (draw) => [...combination(draw), ...draw.maybe('WITHSCORES')],
    zinterstore: (draw) => [draw.key(), ...combination(draw)],
    zunion: (draw) => [...combination(draw), ...draw.maybe('WITHSCORES')],
    zunionstore: (draw) => [draw.key(), ...combination(draw)],
  },
  rules: {
    ...Object.fromEntries(RETURN_STORED_SCORES.split(' ').map((name) => [name, ZERO_SIGN])),
    zscan: SCAN,
    zrandmember: sameShape('the result is random'),
  },
};
