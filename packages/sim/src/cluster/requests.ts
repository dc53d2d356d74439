/**
 * The requests of simulated clients, the RESP commands that carry them, and the meaning of the replies.
 *
 * An answer contains only what a real client can learn from the replies. Errors are classified as
 * `docs/reference/errors.md` promises: `UNKNOWN` may have been applied, and every other error wrote nothing.
 */
import { assert } from '@torc/base/assert';
import { decodeHex } from '@torc/base/hex';
import { levelText, type Level } from '@torc/base/consistency-level';
import { decodeVector, encodeVector } from '@torc/base/record/vector-codec';
import type { VersionVector } from '@torc/base/record/version-vector';
import { ErrorReply, type Reply, causeOfError } from '@torc/wire/resp/reply';
import { SIBLING_VALUES_DB, bytesToText, type DbAndKey } from './buckets.ts';

export interface SimRequest extends DbAndKey {
  /** The operation. `swap` writes a value and returns the old one. `increment` returns the new value. */
  readonly kind: 'read' | 'write' | 'swap' | 'compare-and-set' | 'increment';
  readonly level: Level;
  /**
   * Whether this is a simple read or write. At a level in `LEADERLESS_LEVELS`, such a request can be served without the
   * partition's leader.
   */
  readonly isPlain: boolean;
  /**
   * How the request is sent. By default, as one Redis command if a suitable one exists. `torc`: as TORC.GET or
   * TORC.PUT, whose replies say whether a leader served them. `multi`: as a MULTI/EXEC transaction. `watch`: as WATCH
   * and a read, the first half of a compare-and-set. `script`: as a Lua script.
   */
  readonly form?: 'torc' | 'multi' | 'watch' | 'script' | undefined;
  /** The value to write. A write with no value deletes the key. */
  readonly value?: string | undefined;
  readonly expected?: string | undefined;
  readonly context?: VersionVector | undefined;
  readonly expiresAtMs?: number | undefined;
  /**
   * A second key in the same slot. It is read and written together with the first, so both must always have the same
   * value.
   */
  readonly twin?: string | undefined;
}

export interface RequestResult {
  /**
   * The outcome of the request. `unknown` means that the reply does not say whether it took effect, and `silent` means
   * that the node never replied.
   */
  readonly outcome: 'applied' | 'rejected' | 'unknown' | 'silent';
  /** The live values that were returned. A last-write-wins (`latest`) database returns at most one. */
  readonly values: readonly string[];
  readonly context?: VersionVector | undefined;
  /** The code of the error reply or of its cause, or `WRITE_CONDITION_FAILED_CODE`, `EXEC_ABORTED` or `ABANDONED`. */
  readonly code?: string;
  /** Whether the request was served without a leader, from replicas and hints. Undefined if the reply does not say. */
  readonly isLeaderless?: boolean | undefined;
}

export const WRITE_CONDITION_FAILED_CODE = 'condition-failed';
/** EXEC did nothing, because a watched key had changed. */
export const EXEC_ABORTED = 'aborted';
/**
 * The result code of a request that failed because its node stopped being the leader of a partition. This need not be
 * the request's own partition: partitions share write batches, and every request waiting for an affected batch fails.
 */
const ABANDONED = 'abandoned';

/**
 * One RESP command and the parser for its reply. `parse` returns undefined for a reply that is invalid for this
 * command.
 */
export interface RespCommand {
  readonly args: readonly string[];
  readonly parse: (reply: Reply) => RequestResult | undefined;
  /** Whether error replies go to `parse` too. By default, only the errors that faults can cause are valid. */
  readonly takesErrors?: boolean;
}

/** `ARGV` is a command without its key. */
const FOR_EACH_KEY = `local replies = {}
for i, key in ipairs(KEYS) do replies[i] = redis.call(ARGV[1], key, unpack(ARGV, 2)) end
return replies`;

/** The checkers must not learn this from the code that they check. */
const LEADERLESS_LEVELS: ReadonlySet<Level> = new Set([1, 'one', 'sloppy', 'local_one', 'local_quorum']);

/**
 * Matches the errors that a well-formed command may get. One of them, "the context is ahead", follows a clock jump: the
 * client's causal context then has timestamps that are ahead of the node's clock.
 */
const EXPECTED_ERROR =
  /^(UNKNOWN|UNAVAILABLE|TIMEOUT|LEVEL|DISKFULL|OOM|DAMAGED|IOERR|SIBLINGS|STOPPED|EXECABORT|ERR the context is ahead)/;

/** Whether the request's kind and consistency level allow it to be served without the partition's leader. */
export function mayServeRequestWithoutLeader({ isPlain, level }: SimRequest): boolean {
  return isPlain && LEADERLESS_LEVELS.has(level);
}

/**
 * The commands that put a connection into the state that the request needs. They do not name `quorum` where it is the
 * default, so that the checkers judge the default.
 */
export function connectionSetupCommandsFor({ db, level }: Pick<SimRequest, 'db' | 'level'>): readonly RespCommand[] {
  const name = level === 'quorum' && db !== SIBLING_VALUES_DB ? 'default' : levelText(level);
  const levels = ['TORC.LEVEL', 'READ', name, 'WRITE', name];
  return [
    { args: ['SELECT', String(db)], parse: parseOk },
    { args: levels, parse: (reply) => (bulkStringsOf(reply)?.[0] === 'read' ? applied() : undefined) },
  ];
}

/** Returns the commands that implement a request. The reply to the last one is the request's result. */
export function respCommandsForRequest(request: SimRequest): readonly RespCommand[] {
  const { form, isPlain, key, kind, level, twin, value } = request;
  const keys = twin === undefined ? [key] : [key, twin];
  // Use GETEX for a read that must be served by the leader. Without options it is equivalent to GET, but GET may be
  // served by other replicas.
  const getAtLeader: RespCommand = { args: ['GETEX', key], parse: parseValue };
  if (form === 'watch') return [{ args: ['WATCH', ...keys], parse: parseOk }, getAtLeader];
  if (form === 'multi') return transactionOf(request, keys);
  if (form === 'script') return [scriptOf(request, keys)];
  if (kind === 'compare-and-set') return [conditionalSet(request, keys)];
  if (kind !== 'read' && kind !== 'write')
    return twin === undefined ? [stepOf(request, key)] : transactionOf(request, keys);
  if (!isPlain && LEADERLESS_LEVELS.has(level))
    return kind === 'read' && twin === undefined ? [getAtLeader] : transactionOf(request, keys);
  if (twin === undefined) return [stepOf(request, key)];
  if (kind === 'read') return [{ args: ['MGET', ...keys], parse: (reply) => parseTwins(reply, 2, parseValue) }];
  if (value === undefined) return [{ args: ['DEL', ...keys], parse: parseCount }];
  return [{ args: ['MSET', key, value, twin, value], parse: parseOk }];
}

/** Interprets a reply. Returns undefined if it cannot belong to this command. */
export function interpretReply(
  { parse, takesErrors }: Omit<RespCommand, 'args'>,
  reply: Reply,
): RequestResult | undefined {
  if (!(reply instanceof ErrorReply) || takesErrors === true) return parse(reply);
  if (!EXPECTED_ERROR.test(causeOfError(reply).text)) return undefined;
  const code = reply.text.includes('stopped leading') ? ABANDONED : causeOfError(reply).code;
  return { outcome: reply.code === 'UNKNOWN' ? 'unknown' : 'rejected', values: [], code };
}

export function isArrayReply(reply: Reply): reply is readonly Reply[] {
  return Array.isArray(reply);
}

/** Returns the strings in a RESP array of bulk strings, or undefined if the reply has another type. */
export function bulkStringsOf(reply: Reply): string[] | undefined {
  return isArrayReply(reply) && reply.every((item) => item instanceof Uint8Array) ? reply.map(bytesToText) : undefined;
}

function stepOf({ context, db, expiresAtMs, form, kind, value }: SimRequest, key: string): RespCommand {
  const isTorc = form === 'torc' || db === SIBLING_VALUES_DB || context !== undefined;
  if (kind === 'read')
    return isTorc ? { args: ['TORC.GET', key, 'MET'], parse: parseTorcGet } : { args: ['GET', key], parse: parseValue };
  if (kind === 'increment')
    return { args: ['INCR', key], parse: (reply) => (typeof reply === 'number' ? applied(String(reply)) : undefined) };
  if (kind === 'swap')
    return { args: value === undefined ? ['GETDEL', key] : ['SET', key, value, 'GET'], parse: parseValue };
  if (value === undefined) return { args: ['DEL', key], parse: parseCount };
  const expiry = expiresAtMs === undefined ? [] : ['PXAT', String(expiresAtMs)];
  if (!isTorc) return { args: ['SET', key, value, ...expiry], parse: parseOk };
  const seen = context === undefined ? [] : ['CONTEXT', encodeVector(context).toHex()];
  return { args: ['TORC.PUT', key, value, ...seen, ...expiry, 'MET'], parse: parseTorcPut };
}

/** A compare-and-set in one command. Without an expected value, the condition is that the keys are absent. */
function conditionalSet({ expected, key, value }: SimRequest, keys: readonly string[]): RespCommand {
  assert(value !== undefined, 'a compare-and-set writes a value');
  if (expected !== undefined) {
    assert(keys.length === 1, 'without WATCH, only one key can be compared with a value');
    return {
      args: ['SET', key, value, 'IFEQ', expected],
      parse: (reply) => (reply === null ? rejected(WRITE_CONDITION_FAILED_CODE) : parseOk(reply)),
    };
  }
  const args = [keys.length > 1 ? 'MSETNX' : 'SETNX', ...keys.flatMap((one) => [one, value])];
  return {
    args,
    parse: (reply) => (reply === 1 ? applied() : reply === 0 ? rejected(WRITE_CONDITION_FAILED_CODE) : undefined),
  };
}

/** Runs the request's command for each key, in one script. */
function scriptOf(request: SimRequest, keys: readonly string[]): RespCommand {
  const { args, parse } = stepOf(request, request.key);
  const head = [request.kind === 'read' ? 'EVAL_RO' : 'EVAL', FOR_EACH_KEY, String(keys.length)];
  return { args: [...head, ...keys, ...args.toSpliced(1, 1)], parse: (reply) => parseTwins(reply, keys.length, parse) };
}

function transactionOf(request: SimRequest, keys: readonly string[]): readonly RespCommand[] {
  const queued = keys.map((key) => stepOf(request, key));
  const { parse } = queued[0] as RespCommand;
  const mayAbort = request.kind === 'compare-and-set';
  return [
    { args: ['MULTI'], parse: parseOk },
    ...queued.map(
      ({ args }): RespCommand => ({ args, parse: (reply) => (reply === 'QUEUED' ? applied() : undefined) }),
    ),
    {
      args: ['EXEC'],
      parse: (reply) => (reply === null && mayAbort ? rejected(EXEC_ABORTED) : parseTwins(reply, keys.length, parse)),
    },
  ];
}

/**
 * Parses the replies for a pair of keys that are always written together, and so must have equal values. If the values
 * differ, returns a made-up value that was never written, which the checker then reports as a violation.
 */
function parseTwins(reply: Reply, count: number, parse: RespCommand['parse']): RequestResult | undefined {
  if (!isArrayReply(reply) || reply.length !== count) return undefined;
  const answers = reply.map((item) => interpretReply({ parse }, item));
  const [first, second] = [answers[0], answers.at(-1)];
  if (first === undefined || first.outcome !== second?.outcome) return undefined;
  return first.values[0] === second.values[0] ? first : applied(`torn(${first.values[0]},${second.values[0]})`);
}

function parseOk(reply: Reply): RequestResult | undefined {
  return reply === 'OK' ? applied() : undefined;
}

function parseCount(reply: Reply): RequestResult | undefined {
  return typeof reply === 'number' ? applied() : undefined;
}

function parseValue(reply: Reply): RequestResult | undefined {
  return reply === null ? applied() : reply instanceof Uint8Array ? applied(bytesToText(reply)) : undefined;
}

function parseTorcGet(reply: Reply): RequestResult | undefined {
  const [met, hex = '', ...values] = bulkStringsOf(reply) ?? [];
  const context = decodeHex(hex);
  if ((met !== 'eventual' && met !== 'linearizable') || context === undefined) return undefined;
  return { outcome: 'applied', values, context: decodeVector(context), isLeaderless: met === 'eventual' };
}

function parseTorcPut(reply: Reply): RequestResult | undefined {
  const [field, met] = (isArrayReply(reply) && bulkStringsOf(reply.slice(-2))) || [];
  return field === 'met' ? { ...applied(), isLeaderless: met === 'eventual' } : undefined;
}

function applied(...values: string[]): RequestResult {
  return { outcome: 'applied', values };
}

function rejected(code: string): RequestResult {
  return { outcome: 'rejected', values: [], code };
}
