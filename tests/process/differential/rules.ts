/**
 * Exceptions to the byte-for-byte comparison of replies. Each rule covers an intended difference, or a value on which
 * no two servers can agree, such as the time.
 */
import { isNewerThanRedis7, SUITES } from './collections/suites.ts';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { type DifferenceRule, sameKind, sameShape, UNORDERED } from './rule.ts';

/**
 * The tolerance for replies that depend on the time. On a busy machine, the two servers may run a command seconds
 * apart.
 */
const NEAR_MS = 5000;

const NEAR: DifferenceRule = {
  why: 'the result depends on the time of the call',
  allows: (torc, redis) => {
    const [a, b] = [Number(torc.text), Number(redis.text)];
    return torc.kind === ':' && redis.kind === ':' && a > 0 && b > 0 && Math.abs(a - b) <= NEAR_MS;
  },
};

const SAME_SPAN: DifferenceRule = {
  why: 'with GT or LT and an equal TTL, the result depends on whether a millisecond has passed; EXPIREAT and PEXPIREAT match exactly',
  allows: (torc, redis, sent) =>
    torc.kind === ':' && redis.kind === ':' && sent.some((word) => ['gt', 'lt'].includes(word.toLowerCase())),
};

const HELP = sameKind('the text lists the subcommands that Torc supports');

const NO_ACL_FILE: DifferenceRule = {
  why: 'without an ACL file, the error message explains how to configure one in Torc',
  allows: (torc, redis) => torc.text?.split('.')[0] === redis.text?.split('.')[0],
};

/** The rules, keyed by command name. */
export const RULES: ReadonlyMap<string, DifferenceRule> = new Map([
  ['ttl', NEAR],
  ['pttl', NEAR],
  ['expiretime', NEAR],
  ['pexpiretime', NEAR],
  ['expire', SAME_SPAN],
  ['pexpire', SAME_SPAN],
  ['lastsave', NEAR],
  ['keys', UNORDERED],
  [
    'randomkey',
    {
      why: 'the result is random',
      allows: (torc, redis) => torc.kind === redis.kind && torc.text !== undefined && redis.text !== undefined,
    },
  ],
  [
    'object|encoding',
    {
      why: 'Redis reports `raw` for a value that was modified in place; Torc reports the encoding that a new SET would give',
      allows: (torc, redis) =>
        ['raw', 'embstr'].includes(redis.text ?? '') && ['int', 'embstr'].includes(torc.text ?? ''),
    },
  ],
  [
    'object|refcount',
    {
      why: 'always 1: Redis shares small integers and queued arguments between objects, but Torc does not',
      allows: (torc, redis) => formatReplyAsOneLine(torc) === ':"1"' && redis.kind === ':' && Number(redis.text) > 1,
    },
  ],
  ['object|idletime', sameShape('Torc does not track reads, and returns the time since the last write')],
  ['dump', sameKind('Redis compresses strings and encodes integers, and Torc does not; each restores both forms')],
  ['memory|usage', sameShape('the storage formats differ')],
  ['time', sameShape('the result depends on the time of the call')],
  ['client|id', sameShape('connection ids are specific to each server')],
  ['client|info', sameShape('addresses, ages and buffer sizes are specific to each connection')],
  ['client|list', sameShape('addresses, ages and buffer sizes are specific to each connection')],
  [
    'hello',
    {
      why: 'connection ids are specific to each server, and the version is 7.4.0, which redis-py requires for client-side caching',
      allows: (torc, redis) => withoutOwn(torc) === withoutOwn(redis),
    },
  ],
  ['info', sameKind('the statistics are specific to each server')],
  ['slowlog|get', sameKind('the entries depend on the timing of each server')],
  ['slowlog|len', sameKind('the entries depend on the timing of each server')],
  ['latency|latest', sameKind('the entries depend on the timing of each server')],
  ['latency|history', sameKind('the entries depend on the timing of each server')],
  ['latency|doctor', sameKind('the report is free-form text')],
  ['latency|histogram', sameKind('timings are specific to each server; Torc uses power-of-two buckets')],
  ['memory|doctor', sameKind('the report is free-form text')],
  ['memory|stats', sameKind('Torc reports its own memory categories')],
  ['config|get', sameKind('Torc has a different set of settings')],
  [
    'command|getkeysandflags',
    {
      why: 'for SET, DELEX and BITFIELD, Torc reports all possible access flags; Redis reports those for the given options',
      allows: (torc, redis) =>
        formatReplyAsOneLine(torc).includes('variable_flags') &&
        !formatReplyAsOneLine(redis).includes('variable_flags'),
    },
  ],
  ['command|list', sameKind('Torc lists its own commands')],
  ['command|count', sameKind('Torc counts its own commands')],
  ['command|docs', sameKind('the summaries differ; `since`, `group` and `complexity` match Redis')],
  [
    'acl|genpass',
    {
      why: 'the result is random',
      allows: (torc, redis) => torc.kind === '$' && torc.text?.length === redis.text?.length,
    },
  ],
  ['module|list', sameKind('Torc lists the modules whose commands it has built in')],
  [
    'acl|cat',
    {
      why: `${UNORDERED.why}; Torc also has the categories \`json\` and \`search\``,
      allows: (torc, ...rest) =>
        UNORDERED.allows(
          { ...torc, parts: torc.parts.filter(({ text }) => text !== 'json' && text !== 'search') },
          ...rest,
        ),
    },
  ],
  ['acl|log', sameShape('ages and addresses are specific to each server')],
  ['acl|load', NO_ACL_FILE],
  ['acl|save', NO_ACL_FILE],
  ['bgsave', sameKind('the reply depends on whether an earlier save is still running')],
  [
    'config|set',
    {
      why: 'fewer settings can be changed at run time; the others return the error that Redis gives for immutable settings',
      allows: (torc, redis) => torc.kind === '-' && redis.kind === '+',
    },
  ],
  ...[
    'acl',
    'client',
    'command',
    'config',
    'slowlog',
    'latency',
    'memory',
    'module',
    'object',
    'pubsub',
    'script',
    'function',
    'cluster',
  ].map((name): [string, DifferenceRule] => [`${name}|help`, HELP]),
  ...SUITES.flatMap(({ rules = {} }) => Object.entries(rules)),
]);

function withoutOwn({ parts, ...rest }: ReplyTree): string {
  const isOwn = (at: number): boolean => ['id', 'mode', 'version'].includes(parts[at - 1]?.text ?? '');
  return formatReplyAsOneLine({ ...rest, parts: parts.filter((_, at) => !isOwn(at)) });
}

/** Commands that scripts may call in Torc and Redis 8.8, but not in Redis 7.0. */
export const IN_SCRIPTS_SINCE_7_2: ReadonlySet<string> = new Set(
  'blpop brpop brpoplpush blmove bzpopmin bzpopmax wait'.split(' '),
);

/** Commands that Redis 7.0 lacks, or whose replies deliberately differ from those of a standalone Redis. */
export const TORC_ONLY_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['torc.documents', 'specific to Torc'],
  ['torc.evictable', 'specific to Torc'],
  ['torc.dump', 'specific to Torc'],
  ['torc.setpending', 'specific to Torc'],
  ['torc.feed', 'specific to Torc'],
  ['torc.range', 'specific to Torc'],
  ['torc.scan', 'specific to Torc'],
  ['torc.explain', 'specific to Torc'],
  ['torc.get', 'specific to Torc'],
  ['torc.join', 'specific to Torc'],
  ['torc.level', 'specific to Torc'],
  ['torc.put', 'specific to Torc'],
  ['torc.resolve', 'specific to Torc'],
  ['torc.siblings', 'specific to Torc'],
  ['torc.recover', 'specific to Torc'],
  ['torc.repair', 'specific to Torc'],
  ['torc.verify', 'specific to Torc'],
  ['torc.status', 'specific to Torc'],
  ['torc.compact', 'specific to Torc'],
  ['torc.autoscale', 'specific to Torc'],
  ['torc.change', 'specific to Torc'],
  ['torc.moves', 'specific to Torc'],
  ['torc.replicas', 'specific to Torc'],
  ['torc.dc', 'specific to Torc'],
  ['torc.backup', 'specific to Torc'],
  ['torc.export', 'specific to Torc'],
  ['torc.budgets', 'specific to Torc'],
  ['torc.db', 'specific to Torc'],
  ['torc.quiesce', 'specific to Torc'],
  ['torc.hot', 'specific to Torc'],
  ['hotkeys', 'added in Redis 8.6'],
  ['delex', 'added in Redis 8.4, and compared with Redis 8.8'],
  ['digest', 'added in Redis 8.4, and compared with Redis 8.8'],
  ['msetex', 'added in Redis 8.4, and compared with Redis 8.8'],
  ['delifeq', 'added in Valkey 9.0, and compared with Valkey 9.1'],
  ['torc.topology', 'specific to Torc'],
  ['torc.voters', 'specific to Torc'],
  ['torc.slots', 'specific to Torc'],
  ['sentinel', 'Redis has it only in Sentinel mode, with which it is compared'],
  ['client|setinfo', 'added in Redis 7.2, and clients send it to every server'],
  ['client|no-touch', 'added in Redis 7.2'],
]);

/** Whether the command, or the container command that it belongs to, is in `TORC_ONLY_COMMANDS` or newer than 7.0. */
export function isTorcOnly(name: string): boolean {
  if (/^(json|ft)\./.test(name) || isNewerThanRedis7(name)) return true;
  return TORC_ONLY_COMMANDS.has(name) || TORC_ONLY_COMMANDS.has(name.split('|')[0] as string);
}
