/**
 * A sequential model of the commands that the workload sends, in the forms in which it sends them. It works on plain
 * arrays, and shares no code with the real commands.
 */
import { assert } from '@torc/base/assert';
import {
  redisRangeToSliceBounds,
  comparePairsByName,
  type NameValuePair,
  type ModelKeyspace,
  type ModelCommand,
  ModelCommandError,
  toNameValuePairs,
} from './keyspace.ts';
import type { ModelReply, ModelStream, CommandArgs } from './keyspace.ts';

type Commands = Readonly<Record<string, ModelCommand>>;

const GENERIC: Commands = {
  DEL: (keys, [key]) => Number(keys.delete(key)),
  SET(keys, [key, text = '']) {
    keys.delete(key);
    keys.set(key, 'string', text);
    return 'OK';
  },
  PEXPIRE({ values }, [key = '']) {
    const value = values.get(key);
    if (value !== undefined) values.set(key, { ...value, isVolatile: true });
    return Number(value !== undefined);
  },
  RENAME({ values }, [from = '', to = '']) {
    const value = values.get(from);
    if (value === undefined) throw new ModelCommandError('ERR');
    values.delete(from);
    values.set(to, value);
    return 'OK';
  },
  COPY({ values }, [from = '', to = '']) {
    const value = values.get(from);
    if (value !== undefined) values.set(to, value);
    return Number(value !== undefined);
  },
};

function overwrite(keys: ModelKeyspace, key: string | undefined, offset: number, part: string): number {
  const old = (keys.get(key, 'string') ?? '').padEnd(offset, '\0');
  const text = old.slice(0, offset) + part + old.slice(offset + part.length);
  keys.set(key, 'string', text);
  return text.length;
}

const stringAt = (keys: ModelKeyspace, key: string | undefined): string => keys.get(key, 'string') ?? '';

const STRING: Commands = {
  GET: (keys, [key]) => keys.get(key, 'string') ?? null,
  GETRANGE: (keys, [key, first, last]) => stringAt(keys, key).slice(Number(first), Number(last) + 1),
  STRLEN: (keys, [key]) => stringAt(keys, key).length,
  SETRANGE: (keys, [key, offset, part = '']) => overwrite(keys, key, Number(offset), part),
  APPEND: (keys, [key, part = '']) => overwrite(keys, key, stringAt(keys, key).length, part),
  SETBIT(keys, [key, bit, value]) {
    const [offset, mask] = [Math.floor(Number(bit) / 8), 0x80 >> (Number(bit) % 8)];
    const byte = stringAt(keys, key).codePointAt(offset) ?? 0;
    overwrite(keys, key, offset, String.fromCharCode(value === '1' ? byte | mask : byte & ~mask));
    return Number((byte & mask) !== 0);
  },
  GETSET(keys, [key, text = '']) {
    const old = keys.get(key, 'string') ?? null;
    keys.delete(key);
    keys.set(key, 'string', text);
    return old;
  },
};

const listAt = (keys: ModelKeyspace, key: string | undefined): CommandArgs => keys.get(key, 'list') ?? [];

function popLeft(keys: ModelKeyspace, key: string | undefined, count: number): CommandArgs {
  const list = listAt(keys, key);
  keys.set(key, 'list', list.slice(count));
  return list.slice(0, count);
}

function moveLeftToRight(keys: ModelKeyspace, [from, to]: CommandArgs): ModelReply {
  const [element] = listAt(keys, from);
  if (element === undefined) return null;
  keys.set(to, 'list', [...listAt(keys, to), element]);
  popLeft(keys, from, 1);
  return element;
}

function setList(keys: ModelKeyspace, key: string | undefined, list: CommandArgs): number {
  keys.set(key, 'list', list);
  return list.length;
}

const LIST: Commands = {
  RPUSH: (keys, [key, ...elements]) => setList(keys, key, [...listAt(keys, key), ...elements]),
  LPUSH: (keys, [key, ...elements]) => setList(keys, key, [...elements.toReversed(), ...listAt(keys, key)]),
  LPOP: (keys, [key, count]) => (listAt(keys, key).length === 0 ? null : popLeft(keys, key, Number(count))),
  BLPOP(keys, args) {
    const key = args.slice(0, -1).find((one) => listAt(keys, one).length > 0);
    return key === undefined ? null : [key, ...popLeft(keys, key, 1)];
  },
  LMOVE: moveLeftToRight,
  BLMOVE: moveLeftToRight,
  LSET(keys, [key, index, element = '']) {
    const list = listAt(keys, key);
    if (Number(index) >= list.length) throw new ModelCommandError('ERR');
    setList(keys, key, list.with(Number(index), element));
    return 'OK';
  },
  LTRIM(keys, [key, start, stop]) {
    const list = listAt(keys, key);
    setList(keys, key, list.slice(...redisRangeToSliceBounds(list.length, start, stop)));
    return 'OK';
  },
  LINDEX: (keys, [key, index]) => listAt(keys, key).at(Number(index)) ?? null,
  LRANGE: (keys, [key]) => listAt(keys, key),
};

function byScore(a: NameValuePair, b: NameValuePair): number {
  return Number(a[1]) - Number(b[1]) || comparePairsByName(a, b);
}

/** Edits a hash or a sorted set as a map, and returns the number of entries that it gained. */
function edit(
  keys: ModelKeyspace,
  key: string | undefined,
  type: 'hash' | 'zset',
  change: (map: Map<string, string>) => void,
): number {
  const map = new Map(keys.get(key, type));
  const before = map.size;
  change(map);
  keys.set(key, type, [...map].sort(type === 'hash' ? comparePairsByName : byScore));
  return map.size - before;
}

function putAll(
  keys: ModelKeyspace,
  key: string | undefined,
  type: 'hash' | 'zset',
  entries: readonly NameValuePair[],
): number {
  return edit(keys, key, type, (map) => {
    for (const [name, value] of entries) map.set(name, value);
  });
}

function deleteAll(keys: ModelKeyspace, key: string | undefined, type: 'hash' | 'zset', names: CommandArgs): number {
  return Math.abs(
    edit(keys, key, type, (map) => {
      for (const name of names) map.delete(name);
    }),
  );
}

const HASH: Commands = {
  HSET: (keys, [key, ...words]) => putAll(keys, key, 'hash', toNameValuePairs(words)),
  HDEL: (keys, [key, ...fields]) => deleteAll(keys, key, 'hash', fields),
  HINCRBY(keys, [key, field = '', step]) {
    const sum = Number(new Map(keys.get(key, 'hash')).get(field) ?? 0) + Number(step);
    putAll(keys, key, 'hash', [[field, String(sum)]]);
    return sum;
  },
  HGET: (keys, [key, field = '']) => new Map(keys.get(key, 'hash')).get(field) ?? null,
  HGETALL: (keys, [key]) => (keys.get(key, 'hash') ?? []).flat(),
};

const setAt = (keys: ModelKeyspace, key: string | undefined): CommandArgs => keys.get(key, 'set') ?? [];

/** Returns the change in the number of members. */
function setMembers(keys: ModelKeyspace, key: string | undefined, members: CommandArgs): number {
  const before = setAt(keys, key).length;
  keys.set(key, 'set', [...new Set(members)].sort());
  return Math.abs(setAt(keys, key).length - before);
}

const SET: Commands = {
  SADD: (keys, [key, ...members]) => setMembers(keys, key, [...setAt(keys, key), ...members]),
  SREM: (keys, [key, ...members]) =>
    setMembers(
      keys,
      key,
      setAt(keys, key).filter((member) => !members.includes(member)),
    ),
  SUNIONSTORE(keys, [to, ...sources]) {
    const members = sources.flatMap((key) => setAt(keys, key));
    keys.delete(to);
    return setMembers(keys, to, members);
  },
  SISMEMBER: (keys, [key, member = '']) => Number(setAt(keys, key).includes(member)),
  SMEMBERS: (keys, [key]) => setAt(keys, key),
};

const zsetAt = (keys: ModelKeyspace, key: string | undefined): readonly NameValuePair[] => keys.get(key, 'zset') ?? [];

function removeRanks(keys: ModelKeyspace, key: string | undefined, from: number, to: number): readonly NameValuePair[] {
  const entries = zsetAt(keys, key);
  keys.set(key, 'zset', entries.toSpliced(from, to - from));
  return entries.slice(from, to);
}

const SORTED_SET: Commands = {
  ZADD: (keys, [key, ...words]) =>
    putAll(
      keys,
      key,
      'zset',
      toNameValuePairs(words).map(([score, member]) => [member, score]),
    ),
  ZREM: (keys, [key, ...members]) => deleteAll(keys, key, 'zset', members),
  ZPOPMIN: (keys, [key, count]) => removeRanks(keys, key, 0, Number(count)).flat(),
  BZPOPMIN(keys, args) {
    const key = args.slice(0, -1).find((one) => zsetAt(keys, one).length > 0);
    return key === undefined ? null : [key, ...removeRanks(keys, key, 0, 1).flat()];
  },
  ZREMRANGEBYRANK: (keys, [key, start, stop]) =>
    removeRanks(keys, key, ...redisRangeToSliceBounds(zsetAt(keys, key).length, start, stop)).length,
  ZUNIONSTORE(keys, [to, , ...sources]) {
    const sums = new Map<string, string>();
    for (const [member, score] of sources.flatMap((key) => zsetAt(keys, key))) {
      sums.set(member, String(Number(sums.get(member) ?? 0) + Number(score)));
    }
    keys.delete(to);
    return putAll(keys, to, 'zset', [...sums]);
  },
  ZMSCORE(keys, [key, ...members]) {
    const scores = new Map(zsetAt(keys, key));
    return members.map((member) => scores.get(member) ?? null);
  },
  ZRANK(keys, [key, member]) {
    const rank = zsetAt(keys, key).findIndex(([name]) => name === member);
    return rank < 0 ? null : rank;
  },
  ZRANGE: (keys, [key]) => zsetAt(keys, key).flat(),
};

const streamAt = (keys: ModelKeyspace, key: string | undefined): ModelStream =>
  keys.get(key, 'stream') ?? { entries: [], last: 0 };
const shownEntry = ([sequence, value]: NameValuePair): ModelReply => [`0-${sequence}`, ['f', value]];

function groupOf({ group }: ModelStream): NonNullable<ModelStream['group']> {
  if (group === undefined) throw new ModelCommandError('NOGROUP');
  return group;
}

/** All IDs have the time 0, and all entries the single field `f`. */
const STREAM: Commands = {
  XADD(keys, [key, , , value = '']) {
    const stream = streamAt(keys, key);
    const last = stream.last + 1;
    keys.set(key, 'stream', { ...stream, last, entries: [...stream.entries, [String(last), value]] });
    return `0-${last}`;
  },
  XTRIM(keys, [key, , length]) {
    const stream = streamAt(keys, key);
    const removed = Math.max(0, stream.entries.length - Number(length));
    if (removed > 0) keys.set(key, 'stream', { ...stream, entries: stream.entries.slice(removed) });
    return removed;
  },
  XGROUP(keys, [, key]) {
    const stream = streamAt(keys, key);
    if (stream.group !== undefined) throw new ModelCommandError('BUSYGROUP');
    keys.set(key, 'stream', { ...stream, group: { delivered: 0, pending: [] } });
    return 'OK';
  },
  XREADGROUP(keys, args) {
    const key = args.at(-2) as string;
    const stream = streamAt(keys, key);
    const { delivered, pending } = groupOf(stream);
    const taken = stream.entries.filter(([sequence]) => Number(sequence) > delivered).slice(0, Number(args[4]));
    const numbers = taken.map(([sequence]) => Number(sequence));
    if (taken.length === 0) return null;
    keys.set(key, 'stream', {
      ...stream,
      group: { delivered: Math.max(...numbers), pending: [...pending, ...numbers] },
    });
    return [[key, taken.map(shownEntry)]];
  },
  XACK(keys, [key, , ...ids]) {
    const stream = streamAt(keys, key);
    const { group } = stream;
    if (group === undefined) return 0;
    const pending = group.pending.filter((sequence) => !ids.includes(`0-${sequence}`));
    keys.set(key, 'stream', { ...stream, group: { ...group, pending } });
    return group.pending.length - pending.length;
  },
  XPENDING: (keys, [key]) => groupOf(streamAt(keys, key)).pending.map((sequence) => `0-${sequence}`),
  XRANGE: (keys, [key]) => streamAt(keys, key).entries.map(shownEntry),
};

function editDocument(keys: ModelKeyspace, key: string | undefined, edit: (array: string[]) => ModelReply): ModelReply {
  const text = keys.get(key, 'json');
  if (text === undefined) throw new ModelCommandError('ERR');
  const array = JSON.parse(text) as string[];
  const reply = edit(array);
  keys.set(key, 'json', JSON.stringify(array));
  return reply;
}

const DOCUMENT: Commands = {
  'JSON.GET': (keys, [key]) => keys.get(key, 'json') ?? null,
  'JSON.MGET': ({ values }, args) =>
    args.slice(0, -1).map((key) => (values.get(key)?.type === 'json' ? (values.get(key)?.data as string) : null)),
  'JSON.SET'(keys, [key, , text = '']) {
    if (keys.get(key, 'json') !== undefined) return null;
    keys.set(key, 'json', text);
    return 'OK';
  },
  'JSON.MSET'(keys, [key, , text = '', other, , otherText = '']) {
    for (const name of [key, other]) keys.get(name, 'json');
    keys.set(key, 'json', text);
    keys.set(other, 'json', otherText);
    return 'OK';
  },
  'JSON.ARRAPPEND': (keys, [key, , text = '']) =>
    editDocument(keys, key, (array) => array.push(JSON.parse(text) as string)),
  'JSON.ARRPOP': (keys, [key]) =>
    editDocument(keys, key, (array) => (array.length === 0 ? null : JSON.stringify(array.pop()))),
  'JSON.DEL'(keys, [key, slice = '']) {
    if ((keys.get(key, 'json') ?? '[]') === '[]') return 0;
    const count = editDocument(keys, key, (array) => array.splice(0, Number(slice.slice('$[:'.length, -1))).length);
    if (keys.get(key, 'json') === '[]') keys.delete(key);
    return count;
  },
};

const COMMANDS: Commands = { ...GENERIC, ...STRING, ...LIST, ...HASH, ...SET, ...SORTED_SET, ...STREAM, ...DOCUMENT };

/** Runs a command on `keys`, and returns its reply. */
export function runModelCommand(keys: ModelKeyspace, [name = '', ...args]: CommandArgs): ModelReply {
  const command = COMMANDS[name];
  assert(command !== undefined, `the model has the command ${name}`);
  try {
    return command(keys, args);
  } catch (error) {
    if (!(error instanceof ModelCommandError)) throw error;
    return `-${error.message}`;
  }
}

/** Removes from a real reply what the model leaves open: the order of hashes and sets, and times. */
export function normalizeReply([name]: CommandArgs, result: ModelReply): ModelReply {
  if (!Array.isArray(result)) return result;
  if (name === 'SMEMBERS') return (result as CommandArgs).toSorted();
  if (name === 'HGETALL')
    return toNameValuePairs(result as CommandArgs)
      .sort(comparePairsByName)
      .flat();
  return name === 'XPENDING' ? (result as readonly CommandArgs[]).map(([id]) => id as string) : (result as ModelReply);
}
