/**
 * Generates and compares the commands on streams. IDs from the clock, and approximate trimming that removes entries,
 * are tested in `server/test/collections/streams.extended.test.ts`.
 */
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { DifferenceRule } from '../../rule.ts';
import type { ArgumentGenerator } from '../argument-generator.ts';
import type { Suite, CommandWords } from '../suite.ts';

const MAX = '18446744073709551615';
const ODD_IDS = [
  '0',
  '0-0',
  '0-1',
  '4',
  '5',
  '6',
  '05-+3',
  ' 5-2',
  '5--0',
  '9007199254740992-9007199254740991',
  '5-4294967296',
  `5-${MAX}`,
  `${MAX}-${MAX}`,
  `${MAX}-0`,
  '6-*',
  '0-*',
  '5-9007199254740991',
];
const INVALID_IDS = ['', 'x', '5-', '-5', '5-1-1', '5-x', '18446744073709551616', '-', '+', '(', '(-', '5--*', '-*'];
const NAMES = ['a', 'a', 'a', 'b', 'b', 'streams', '', `${'n'.repeat(200)}1`, `${'n'.repeat(200)}2`];

/** Idle times are either near 0 or near this value, so that a threshold between them does not depend on timing. */
const LONG_IDLE_MS = 10_000_000;
/** The two servers' clocks are read at different moments. */
const TIME_TOLERANCE_MS = 60_000;

const NEWER_FIELDS = /^(inactive|active-time|nacked-count|idmp-.*|[pi]ids-.*)$/;

const GROUP_COMMANDS = [
  'xautoclaim',
  'xclaim',
  'xreadgroup',
  'xgroup|createconsumer',
  'xgroup|delconsumer',
  'xgroup|setid',
];

const QUOTED_NAMES: DifferenceRule = {
  why: 'Torc escapes and shortens the names that it quotes in an error, and Redis cuts them at a NUL',
  allows(torc, redis, sent) {
    const unquoted = (reply: ReplyTree): string => formatReplyAsOneLine(reply).replaceAll(/'[^']*'/g, "''");
    const hasOddName = sent.some((word) => !/^[ -~]{0,128}$/.test(word));
    return torc.kind === '-' && hasOddName && unquoted(torc) === unquoted(redis);
  },
};

export const STREAM: Suite = {
  group: 'stream',
  type: 'stream',
  needsRedis8: true,
  omits: ['torc.setpending'],
  grow: (key, draw) =>
    draw.random.chance(85)
      ? ['XADD', key, '5-*', ...fields(draw)]
      : ['XGROUP', 'CREATE', key, group(draw), '0', 'MKSTREAM'],
  dump: (key) => [
    ['XRANGE', key, '-', '+'],
    ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'],
  ],
  value({ name }, draw, row) {
    // Redis allocates memory for the whole COUNT in advance.
    if (name === 'count' && row.name === 'xautoclaim') return draw.smallInteger();
    if (name === 'group') return group(draw);
    if (name === 'consumer') return draw.random.pick(NAMES);
    if (name === 'start') return bound(draw, '-');
    if (name === 'end') return bound(draw, '+');
    if (name === 'min-idle-time') return draw.random.pick(['0', '0', '0', '-1', String(LONG_IDLE_MS / 2), 'x']);
    // Redis's counters wrap around at 2^63.
    if (name === 'entries-read' || name === 'entries-added') return draw.smallInteger();
    return name === 'id' || name.endsWith('-id') ? id(draw) : undefined;
  },
  calls: {
    xadd: (draw) => [
      draw.key(),
      ...(draw.random.chance(10) ? ['NOMKSTREAM'] : []),
      ...(draw.random.chance(15) ? trimming(draw) : []),
      draw.random.chance(90) ? '5-*' : id(draw),
      ...fields(draw),
      ...(draw.random.chance(3) ? ['odd'] : []),
    ],
    xtrim: (draw) => [draw.key(), ...trimming(draw)],
    xdelex: (draw) => [draw.key(), ...deletion(draw)],
    xackdel: (draw) => [draw.key(), group(draw), ...deletion(draw)],
    'torc.setpending': (draw) => [draw.key(), group(draw), 'a', '5-1', '1000', '1'],
    xclaim: (draw) => [
      draw.key(),
      group(draw),
      draw.random.pick(NAMES),
      draw.random.pick(['0', '0', String(LONG_IDLE_MS / 2)]),
      ...draw.several(8, () => id(draw)),
      ...draw.several(2, () => claimOption(draw)),
    ],
    xread: (draw) => streams(draw, '$'),
    xreadgroup: (draw) => ['GROUP', group(draw), draw.random.pick(NAMES), ...streams(draw, '>')],
  },
  rules: {
    ...Object.fromEntries(GROUP_COMMANDS.map((name) => [name, QUOTED_NAMES])),
    xadd: {
      why: 'Redis reports an unrelated error for `ms-*` when the sequence numbers are exhausted',
      allows: (torc, redis, sent) =>
        sent.some((word) => word.endsWith('-*')) &&
        formatReplyAsOneLine(torc).includes('equal or smaller than the target stream top item') &&
        formatReplyAsOneLine(redis).includes('Elements are too large to be stored'),
    },
    xpending: timesAt((path) => path.length === 2 && path[1] === 2),
    'xinfo|consumers': timesAt((path) => path[1] === 5),
    'xinfo|stream': timesAt(() => false),
  },
};

function group({ random }: ArgumentGenerator): string {
  return random.pick(random.chance(85) ? ['g', 'g', 'h'] : ['', 'streams', 'g'.repeat(150)]);
}

function fields(draw: ArgumentGenerator): CommandWords {
  return draw.several(3, () => [draw.element(), draw.element()]);
}

function id({ random }: ArgumentGenerator): string {
  if (random.chance(92)) return `5-${random.int(random.pick([4, 12, 40]))}`;
  return random.pick(random.chance(60) ? ODD_IDS : INVALID_IDS);
}

function bound(draw: ArgumentGenerator, open: string): string {
  return draw.random.chance(55) ? open : draw.maybe('(').join('') + id(draw);
}

function trimming(draw: ArgumentGenerator): CommandWords {
  const { random } = draw;
  const options = [...(random.chance(10) ? ['LIMIT', draw.integer()] : []), ...policy(draw)];
  if (random.chance(15)) return ['MAXLEN', '~', '100000', ...options];
  const threshold = random.chance(50) ? ['MAXLEN', ...draw.maybe('='), draw.integer()] : ['MINID', id(draw)];
  return random.chance(5) ? [...options, 'MINID', '1', ...threshold] : [...threshold, ...options];
}

/** Mostly one policy for references or none, and sometimes two. */
function policy(draw: ArgumentGenerator): CommandWords {
  const { random } = draw;
  if (random.chance(30)) return [];
  return draw.several(random.chance(95) ? 1 : 2, () => random.pick(['ACKED', 'acked', 'DELREF', 'KEEPREF']));
}

function deletion(draw: ArgumentGenerator): CommandWords {
  const { random } = draw;
  const ids = draw.several(5, () => id(draw));
  const list = ['IDS', random.chance(93) ? String(ids.length) : draw.integer(), ...ids];
  return random.chance(85) ? [...policy(draw), ...list] : [...list, ...policy(draw)];
}

function claimOption(draw: ArgumentGenerator): CommandWords {
  return draw.random.pick<CommandWords>([
    [],
    ['FORCE'],
    ['FORCE'],
    ['JUSTID'],
    ['LASTID', id(draw)],
    ['RETRYCOUNT', draw.smallInteger()],
    ['IDLE', draw.random.pick(['-5', String(LONG_IDLE_MS), String(LONG_IDLE_MS), 'x'])],
    ['TIME', draw.random.pick(['-1', '1000', '9223372036854775807', 'x'])],
  ]);
}

function streams(draw: ArgumentGenerator, symbol: string): CommandWords {
  const { random } = draw;
  const keys = draw.several(random.chance(70) ? 1 : 3, () => draw.key());
  const special = (): string => (random.chance(symbol === '>' ? 95 : 50) ? symbol : random.pick(['$', '>', '+', '+']));
  return [
    ...draw.maybe('COUNT', draw.integer()),
    ...(random.chance(symbol === '>' ? 15 : 2) ? ['NOACK'] : []),
    ...(random.chance(5) ? ['BLOCK', random.pick(['1', '-1', '0.5'])] : []),
    'STREAMS',
    ...keys,
    ...keys.map(() => (random.chance(symbol === '>' ? 65 : 15) ? special() : random.pick(['0', id(draw)]))),
    ...(random.chance(2) ? ['0'] : []),
  ];
}

/** Removes the fields of XINFO that Redis added after 7.0. Torc reports that version to clients. */
function withoutNewerFields(reply: ReplyTree): ReplyTree {
  const isNewer = (at: number): boolean => NEWER_FIELDS.test(reply.parts[at - (at % 2)]?.text ?? '');
  return { ...reply, parts: reply.parts.filter((_, at) => !isNewer(at)).map(withoutNewerFields) };
}

/** Accepts nearly equal Unix times anywhere, nearly equal idle times where `isIdle` says, and any radix tree sizes. */
function timesAt(isIdle: (path: readonly number[]) => boolean): DifferenceRule {
  const agree = (torc: ReplyTree, redis: ReplyTree, path: readonly number[]): boolean => {
    if (torc.kind !== redis.kind || torc.parts.length !== redis.parts.length) return false;
    if (torc.kind === ':' && (isIdle(path) || Number(redis.text) > 1e12)) {
      return Math.abs(Number(torc.text) - Number(redis.text)) < TIME_TOLERANCE_MS;
    }
    if (torc.parts.length === 0) return formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis);
    return torc.parts.every(
      (part, at) =>
        torc.parts[at - 1]?.text?.startsWith('radix-tree-') === true ||
        agree(part, redis.parts[at] as ReplyTree, [...path, at]),
    );
  };
  return {
    why: 'times depend on the clock, Torc has no radix tree, and `XINFO` has only the fields of Redis 7.0',
    allows: (torc, redis, sent) => agree(torc, withoutNewerFields(redis), []) || QUOTED_NAMES.allows(torc, redis, sent),
  };
}
