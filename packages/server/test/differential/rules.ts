/**
 * How replies of a command are compared: byte for byte, unless a rule here says otherwise and why. Every rule is an intended
 * difference, or something that no two servers can answer alike, such as the time.
 */
import { line, shape, type ReplyTree } from './reply-tree.ts';

export interface Rule {
  /** In a sentence. */
  readonly why: string;
  /** Whether the two may differ as they do. They are not the same bytes. */
  allows(torc: ReplyTree, redis: ReplyTree, sent: readonly string[]): boolean;
}

/** How far apart two clocks may be read, with a busy machine in between. */
const NEAR_MS = 5000;

const NEAR: Rule = {
  why: 'the two are asked one after the other, and time goes on',
  allows: (torc, redis) => {
    const [a, b] = [Number(torc.text), Number(redis.text)];
    return torc.kind === ':' && redis.kind === ':' && a > 0 && b > 0 && Math.abs(a - b) <= NEAR_MS;
  },
};

const SAME_SPAN: Rule = {
  why: 'of two equal spans the later ends later, if a millisecond went by; with EXPIREAT and PEXPIREAT the options are compared exactly',
  allows: (torc, redis, sent) =>
    torc.kind === ':' && redis.kind === ':' && sent.some((word) => ['gt', 'lt'].includes(word.toLowerCase())),
};

const sameShape = (why: string): Rule => ({ why, allows: (torc, redis) => shape(torc) === shape(redis) });
const sameKind = (why: string): Rule => ({ why, allows: (torc, redis) => torc.kind === redis.kind });

const HELP = sameKind('the text of HELP is made from the table, and tells what Torc has');

const UNORDERED: Rule = {
  why: 'Redis answers in the order of its hash table, Torc in that of positions',
  allows: (torc, redis) =>
    torc.kind === redis.kind && line({ ...torc, parts: sorted(torc) }) === line({ ...redis, parts: sorted(redis) }),
};

const NO_ACL_FILE: Rule = {
  why: 'each says its own way to get an ACL file',
  allows: (torc, redis) => torc.text?.split('.')[0] === redis.text?.split('.')[0],
};

function sorted({ parts }: ReplyTree): ReplyTree[] {
  return [...parts].sort((a, b) => (line(a) < line(b) ? -1 : 1));
}

/** By the name of the row. */
export const RULES: ReadonlyMap<string, Rule> = new Map([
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
      why: 'it is random; that the key is there is looked at by a script',
      allows: (torc, redis) => torc.kind === redis.kind && torc.text !== undefined && redis.text !== undefined,
    },
  ],
  [
    'object|encoding',
    {
      why: 'Redis keeps what it changed in place as raw, whatever it is; Torc keeps bytes, and answers what a fresh SET would give',
      allows: (torc, redis) =>
        ['raw', 'embstr'].includes(redis.text ?? '') && ['int', 'embstr'].includes(torc.text ?? ''),
    },
  ],
  [
    'object|refcount',
    {
      why: 'Redis shares small numbers between keys, and arguments with what MULTI queued, and answers so; Torc shares nothing',
      allows: (torc, redis) => line(torc) === ':"1"' && redis.kind === ':' && Number(redis.text) > 1,
    },
  ],
  ['object|idletime', sameShape('Torc does not note reads: it answers the time since the write')],
  ['memory|usage', sameShape('it is about the memory of two different programs')],
  ['time', sameShape('time goes on')],
  ['client|id', sameShape('each server counts its own connections')],
  ['client|info', sameShape('addresses, ages and buffers are those of each connection')],
  ['client|list', sameShape('addresses, ages and buffers are those of each connection')],
  [
    'hello',
    {
      why: 'the number of the connection is each server’s own',
      allows: (torc, redis) => withoutOwn(torc) === withoutOwn(redis),
    },
  ],
  ['info', sameKind('the figures are those of each server')],
  ['slowlog|get', sameKind('what was slow, was slow on one of them')],
  ['slowlog|len', sameKind('what was slow, was slow on one of them')],
  ['latency|latest', sameKind('what was slow, was slow on one of them')],
  ['latency|history', sameKind('what was slow, was slow on one of them')],
  ['latency|doctor', sameKind('a text for people')],
  ['latency|histogram', sameKind('times are those of each server; Torc counts in powers of two')],
  ['memory|doctor', sameKind('a text for people')],
  ['memory|stats', sameKind('Torc tells what it has, which is not what Redis has')],
  ['config|get', sameKind('settings are those of each server')],
  [
    'command|getkeysandflags',
    {
      why: 'of SET and BITFIELD Torc tells all that they may do, and Redis what they do with these options',
      allows: (torc, redis) => line(torc).includes('variable_flags') && !line(redis).includes('variable_flags'),
    },
  ],
  ['command|list', sameKind('Torc lists its own commands')],
  ['command|count', sameKind('Torc counts its own commands')],
  ['command|docs', sameKind('summaries are Torc’s own; since, group and complexity are compared by a script')],
  [
    'acl|genpass',
    { why: 'it is random', allows: (torc, redis) => torc.kind === '$' && torc.text?.length === redis.text?.length },
  ],
  ['acl|cat', UNORDERED],
  ['acl|log', sameShape('ages and addresses are those of each server')],
  ['acl|load', NO_ACL_FILE],
  ['acl|save', NO_ACL_FILE],
  ['bgsave', sameKind('how far an earlier one is, differs')],
  [
    'config|set',
    {
      why: 'Torc has fewer settings that can be changed, and says of the others what Redis says of those it cannot change',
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
    'script',
    'function',
    'cluster',
  ].map((name): [string, Rule] => [`${name}|help`, HELP]),
]);

function withoutOwn({ parts, ...rest }: ReplyTree): string {
  const isOwn = (at: number): boolean => ['id', 'mode'].includes(parts[at - 1]?.text ?? '');
  return line({ ...rest, parts: parts.filter((_, at) => !isOwn(at)) });
}

/** Rows that only Torc has, or that answer on purpose what Redis without a cluster does not. */
export const ONLY_TORC: ReadonlyMap<string, string> = new Map([
  ['torc.explain', 'a command of Torc'],
  ['torc.get', 'a command of Torc'],
  ['torc.join', 'a command of Torc, for a ring'],
  ['torc.level', 'a command of Torc'],
  ['torc.put', 'a command of Torc'],
  ['torc.resolve', 'a command of Torc'],
  ['torc.siblings', 'a command of Torc'],
  ['torc.recover', 'a command of Torc'],
  ['torc.repair', 'a command of Torc'],
  ['torc.verify', 'a command of Torc'],
  ['torc.status', 'a command of Torc'],
  ['torc.compact', 'a command of Torc'],
  ['torc.autoscale', 'a command of Torc'],
  ['torc.change', 'a command of Torc'],
  ['torc.moves', 'a command of Torc'],
  ['torc.dc', 'a command of Torc'],
  ['torc.quiesce', 'a command of Torc'],
  ['torc.hot', 'a command of Torc'],
  ['hotkeys', 'Redis has it since 8.6'],
  ['torc.topology', 'a command of Torc'],
  ['torc.voters', 'a command of Torc'],
  ['client|setinfo', 'Redis has it since 7.2, and clients send it to every server'],
  ['client|no-touch', 'Redis has it since 7.2'],
]);

/** Whether a row is among them, or its container is. */
export function isOnlyTorc(name: string): boolean {
  return ONLY_TORC.has(name) || ONLY_TORC.has(name.split('|')[0] as string);
}
