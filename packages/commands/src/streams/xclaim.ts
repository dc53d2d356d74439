/** XCLAIM and XAUTOCLAIM: hand pending entries to another consumer. */
import type { Consumer, PendingStreamEntry, StreamGroup } from '@torc/collections/types/stream-group';
import { addInteger64, type NumberOrBigInt64, type StreamId, ZERO_ID } from '@torc/collections/types/stream-id';
import { parseInt64Arg, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { YieldPacer, ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { INT64_MAX } from '../values/int64.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { requireGroup, createConsumerOrMarkSeen } from './stream-access.ts';
import { parseIdArg, parseLongArg, parseId, parseStartIdArg } from './stream-args.ts';
import { replyEntry, replyId } from './stream-reply.ts';

/** XAUTOCLAIM examines this many pending entries for each one that it may claim. */
const ATTEMPTS_PER_CLAIM = 10;
/** XAUTOCLAIM's COUNT is clamped to this value. The client continues from the returned cursor. */
const MAX_AUTO_CLAIMS = 65_536;

/** The claims of one command, whose arguments start with `key group consumer`. */
class Claims {
  isIdOnly = false;
  deliveredAtMs: number;
  /** The number of deliveries to record. If it is negative, the claim counts as one more. */
  deliveries: NumberOrBigInt64 = -1;
  readonly ids: StreamId[] = [];
  readonly nowMs: number;
  readonly #call: Call;
  readonly #group: StreamGroup;
  readonly #minIdleMs: number;
  /** Undefined until the consumer gets an entry. */
  #consumer: Consumer | undefined;

  constructor(call: Call, group: StreamGroup, minIdleMs: number) {
    this.#call = call;
    this.#group = group;
    this.#minIdleMs = minIdleMs;
    this.nowMs = call.node.wallMs();
    this.deliveredAtMs = this.nowMs;
  }

  takeIfIdle({ id, deliveredAtMs, deliveries }: PendingStreamEntry): void {
    if (Math.max(0, this.nowMs - deliveredAtMs) >= this.#minIdleMs) this.take(id, deliveries);
  }

  take(id: StreamId, formerDeliveries: NumberOrBigInt64): void {
    this.#consumer ??= createConsumerOrMarkSeen(this.#call, this.#group, 1, 3, false);
    const deliveries = this.deliveries >= 0 ? this.deliveries : addInteger64(formerDeliveries, this.isIdOnly ? 0 : 1);
    this.#group.setPending({ id, owner: this.#consumer.number, deliveredAtMs: this.deliveredAtMs, deliveries });
    this.ids.push(id);
  }

  /** Records the attempt of a consumer that got nothing, and writes the claimed entries. */
  *finish(): TimeSlicedSteps {
    const { reply } = this.#call;
    this.#consumer ??= createConsumerOrMarkSeen(this.#call, this.#group, 1, 3, true);
    reply.array(this.ids.length);
    const pace = new YieldPacer();
    for (const id of this.ids) {
      const entry = this.isIdOnly ? undefined : this.#group.stream.get(id);
      if (this.isIdOnly) replyId(reply, id);
      else replyEntry(reply, id, entry);
      if (pace.shouldYield(entry?.length ?? 0)) yield;
    }
  }
}

const xclaim: CommandTableRow = {
  name: 'xclaim',
  hasShortReply: false,
  since: '5.0.0',
  summary: 'Hands the given pending entries to a consumer, if they have been idle for long enough.',
  complexity: 'O(log N) per ID',
  syntax:
    'key group consumer min-idle-time:integer id ... [IDLE ms:integer] [TIME unix-time-milliseconds:unix-time] [RETRYCOUNT count:integer] [FORCE] [JUSTID] [LASTID last-id]',
  writes: true,
  flags: ['fast'],
  isQuick: false,
  tips: ['nondeterministic_output'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  ...timeSlicedCommandHandler(claim),
};

function* claim(call: Call): TimeSlicedSteps {
  const { args } = call;
  const group = requireGroup(call);
  const claims = new Claims(call, group, parseSafeIntegerArg(args, 4, 'ERR Invalid min-idle-time argument for XCLAIM'));
  const ids: StreamId[] = [];
  for (let arg = 5; arg < args.count; arg += 1) {
    const id = parseId(args, arg);
    if (id === undefined) break;
    ids.push(id);
    if (ids.length % ENTRIES_PER_YIELD === 0) yield;
  }
  const { isForced, lastId } = parseClaimOptions(call, 5 + ids.length, claims);
  if (lastId.compare(group.lastDeliveredId) > 0) {
    group.lastDeliveredId = lastId;
    group.save();
  }
  for (const [index, id] of ids.entries()) {
    const pending = group.pending(id);
    if (!group.stream.has(id)) group.removePending(id);
    else if (pending !== undefined) claims.takeIfIdle(pending);
    else if (isForced) claims.take(id, 1);
    if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
  }
  yield* claims.finish();
}

function parseClaimOptions(call: Call, first: number, claims: Claims): { isForced: boolean; lastId: StreamId } {
  const { args } = call;
  const invalid = (option: string): string => `ERR Invalid ${option} option argument for XCLAIM`;
  let isForced = false;
  let lastId = ZERO_ID;
  let atMs = claims.nowMs;
  for (let arg = first; arg < args.count; arg += 1) {
    const isOption = (name: string): boolean => arg + 1 < args.count && call.isWord(arg, name);
    if (call.isWord(arg, 'force')) isForced = true;
    else if (call.isWord(arg, 'justid')) claims.isIdOnly = true;
    else {
      if (isOption('idle')) atMs = claims.nowMs - parseSafeIntegerArg(args, arg + 1, invalid('IDLE'));
      else if (isOption('time')) atMs = parseSafeIntegerArg(args, arg + 1, invalid('TIME'));
      else if (isOption('retrycount')) claims.deliveries = parseLongArg(args, arg + 1, invalid('RETRYCOUNT'));
      else if (isOption('lastid')) lastId = parseIdArg(args, arg + 1);
      else abortCommand(`ERR Unrecognized XCLAIM option '${call.text(arg)}'`);
      arg += 1;
    }
  }
  if (atMs >= 0 && atMs < claims.nowMs) claims.deliveredAtMs = atMs;
  return { isForced, lastId };
}

const xautoclaim: CommandTableRow = {
  ...xclaim,
  name: 'xautoclaim',
  since: '6.2.0',
  summary: 'Scans the pending entries of a group, and hands the idle ones to a consumer.',
  complexity: 'O(COUNT log N)',
  syntax: 'key group consumer min-idle-time:integer start [COUNT count:integer] [JUSTID]',
  keySpecs: [{ flags: ['RW', 'delete'] }],
  ...timeSlicedCommandHandler(autoClaim),
};

function* autoClaim(call: Call): TimeSlicedSteps {
  const { args, reply } = call;
  const minIdleMs = parseSafeIntegerArg(args, 4, 'ERR Invalid min-idle-time argument for XAUTOCLAIM');
  const start = parseStartIdArg(args, 5);
  const { limit, isIdOnly } = parseAutoClaimOptions(call);
  const group = requireGroup(call);
  const claims = new Claims(call, group, minIdleMs);
  claims.isIdOnly = isIdOnly;
  const deleted: StreamId[] = [];
  let pending = group.pendingFrom(start);
  for (let attempt = 1; attempt <= limit * ATTEMPTS_PER_CLAIM; attempt += 1) {
    if (pending === undefined || claims.ids.length + deleted.length === limit) break;
    const { id } = pending;
    if (group.stream.has(id)) claims.takeIfIdle(pending);
    else if (group.removePending(id)) deleted.push(id);
    const next = id.next();
    pending = next && group.pendingFrom(next);
    if (attempt % ENTRIES_PER_YIELD === 0) yield;
  }
  reply.array(3);
  replyId(reply, pending?.id ?? ZERO_ID);
  yield* claims.finish();
  reply.array(deleted.length);
  for (const [index, id] of deleted.entries()) {
    replyId(reply, id);
    if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
  }
}

function parseAutoClaimOptions(call: Call): { limit: number; isIdOnly: boolean } {
  const { args } = call;
  const options = { limit: 100, isIdOnly: false };
  for (let arg = 6; arg < args.count; arg += 1) {
    if (call.isWord(arg, 'count') && arg + 1 < args.count) {
      arg += 1;
      const count = parseInt64Arg(args, arg) ?? 0;
      // Redis rejects a count for whose 16-byte IDs it could not allocate memory.
      if (count < 1 || count > INT64_MAX / 16n) abortCommand('ERR COUNT must be > 0');
      options.limit = Math.min(Number(count), MAX_AUTO_CLAIMS);
    } else if (call.isWord(arg, 'justid')) options.isIdOnly = true;
    else abortCommand(SYNTAX_ERROR);
  }
  return options;
}

export const XCLAIM_COMMANDS: readonly CommandTableRow[] = [xautoclaim, xclaim];
