/** TORC.RANGE: returns a page of the keys with a prefix, in byte order, and the bound of the next page. */
import { asciiBytes, compareBytes, concatBytes } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { compareKeys } from '@torc/storage/key';
import { isEmptyNameRange, type NameRange, nameRangeOfPrefix } from '@torc/storage/key-index/name-range';
import { successorKey } from '@torc/storage/sstable/separators';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { renderError, renderRejectedRequest } from '../render.ts';
import type { CommandTableRow } from '../table/row.ts';
import { type NamePageOptions, readNamePage } from './name-pages.ts';
import { valueTypeArg } from './scan.ts';
import { defineEagerCommandHandlers } from './walk.ts';

export const DEFAULT_KEYS_PER_RANGE_PAGE = 100;
export const MAX_KEYS_PER_RANGE_PAGE = 10_000;

/** How long a standalone node waits for its index. A ring waits until the deadline of its commands. */
const INDEX_WAIT_MS = 3000;

const EXCLUSIVE = asciiBytes('(');

interface Bound {
  readonly key: Uint8Array;
  readonly isInclusive: boolean;
}

export const torcRange: CommandTableRow = {
  name: 'torc.range',
  flags: ['readonly', 'noscript', 'no_multi'],
  tips: ['nondeterministic_output'],
  since: '0.6.0',
  summary:
    'Returns a page of the keys with a prefix, in byte order. Pass its first item as `MIN`, or with `REV` as `MAX`, until that is nil.',
  complexity: 'O(T + N) with T tables and N stored keys in the page, deleted ones included',
  syntax: 'prefix [MIN min] [MAX max] [REV] [COUNT count:integer] [TYPE type] [NOWAIT]',
  prefixAt: 1,
  ...defineEagerCommandHandlers(function* (call) {
    const asked = parse(call);
    if (typeof asked === 'string') return renderError(asked);
    const page = isEmptyNameRange(asked.range) ? { keys: [], last: undefined } : yield* readNamePage(call, asked);
    if ('outcome' in page) return renderRejectedRequest(page);
    const { keys, last } = page;
    return (reply) => {
      reply.array(2);
      reply.value(last === undefined ? null : concatBytes([EXCLUSIVE, last]));
      reply.array(keys.length);
      for (const key of keys) reply.bulk(key, 0, key.length);
    };
  }),
};

/** Parses the arguments. A string result is an error reply. */
function parse(call: Call): NamePageOptions | string {
  const { args } = call;
  const prefix = keyArg(call, 1, 0);
  const bounds: { min?: Bound | undefined; max?: Bound | undefined } = {};
  let [isReverse, count, type] = [false, DEFAULT_KEYS_PER_RANGE_PAGE, undefined as NamePageOptions['type']];
  let indexWaitMs = INDEX_WAIT_MS;
  const seen: string[] = [];
  for (let at = 2; at < args.count; at += 1) {
    if (call.isWord(at, 'rev') || call.isWord(at, 'nowait')) {
      if (call.isWord(at, 'rev')) isReverse = true;
      else indexWaitMs = 0;
      continue;
    }
    const option = (['min', 'max', 'count', 'type'] as const).find((word) => call.isWord(at, word));
    if (option === undefined || seen.includes(option) || (at += 1) === args.count) return SYNTAX_ERROR;
    seen.push(option);
    if (option === 'count') {
      count = call.integer(at) ?? 0;
      if (count < 1 || count > MAX_KEYS_PER_RANGE_PAGE) return `ERR COUNT must be from 1 to ${MAX_KEYS_PER_RANGE_PAGE}`;
    } else if (option === 'type') {
      type = valueTypeArg(call, at);
      if (type === undefined) return 'ERR unknown type name: use string, list, set, zset, hash, stream or ReJSON-RL';
    } else {
      const bound = boundArg(call, at, option, prefix);
      if (typeof bound === 'string') return bound;
      bounds[option] = bound;
    }
  }
  const { min, max } = bounds;
  if (min !== undefined && max !== undefined && compareKeys(min.key, max.key) > 0)
    return 'ERR MIN is above MAX: with REV too, MIN is the lower bound';
  return { prefix, range: rangeOf(prefix, min, max, isReverse), count, type, indexWaitMs };
}

/** Returns `undefined` for no bound, and a string for an error reply. */
function boundArg(call: Call, arg: number, option: 'min' | 'max', prefix: Uint8Array): Bound | undefined | string {
  const [name, open] = option === 'min' ? ['MIN', '-'] : ['MAX', '+'];
  const mark = call.text(arg, 2);
  if (mark === open) return undefined;
  if (!mark.startsWith('[') && !mark.startsWith('(')) return `ERR ${name} must be [key, (key or ${open}`;
  const key = keyArg(call, arg, 1);
  if (key.length < prefix.length || compareBytes(key, 0, prefix.length, prefix, 0, prefix.length) !== 0)
    return `ERR the key in ${name} does not begin with the prefix: a bound is a whole key of the same listing`;
  return { key, isInclusive: mark.startsWith('[') };
}

function keyArg({ args, node }: Call, arg: number, skipped: number): Uint8Array {
  const [start, end] = [(args.starts[arg] as number) + skipped, args.ends[arg] as number];
  if (end - start > node.limits.keyBytes)
    throw new Refusal('key-too-long', `a prefix or bound is longer than a key may be: ${node.limits.keyBytes} bytes`);
  return args.bytes.slice(start, end);
}

function rangeOf(prefix: Uint8Array, min: Bound | undefined, max: Bound | undefined, isReverse: boolean): NameRange {
  let { from, to } = nameRangeOfPrefix(prefix);
  if (min !== undefined) from = min.isInclusive ? min.key : successorKey(min.key);
  if (max !== undefined) to = max.isInclusive ? successorKey(max.key) : max.key;
  return { from, to, isReverse };
}
