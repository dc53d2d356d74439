/** TORC.PUT key value [CONTEXT hex] [ID id] [LEVEL level] [EX s | PX ms | EXAT s | PXAT ms] [MET]. */
import { STRING } from '@torc/base/record/value-type';
import { CodecError } from '@torc/base/errors';
import { decodeHex } from '@torc/base/hex';
import type { Level } from '@torc/base/consistency-level';
import { MAX_OPERATION_ID_BYTES } from '@torc/base/record/codec';
import { stampFromWallMs } from '@torc/base/record/dot';
import { decodeVector } from '@torc/base/record/vector-codec';
import { highestStamp, type VersionVector } from '@torc/base/record/version-vector';
import { MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { argText, NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { countWrite, readKey, holdReplyUntilWriteCommits } from '../key-access.ts';
import { notifyIfNewKey, notifySetAndExpireEvents, isNewKeyEventEnabled } from '../pubsub/notify.ts';
import { achievedConsistency, parseAchievableConsistencyLevelArg } from '../routing/levels.ts';
import type { CommandTableRow } from '../table/row.ts';
import { expiryOption, positiveExpiryTimeMsOf, EXPIRY_SYNTAX } from '../values/expiry.ts';
import { versionDotText, nodeIdsToMemberNames, localVersionsOfKey } from './records.ts';

const CONTEXT_AHEAD = `ERR the context is ahead of this node's clock by more than ${MAX_CLOCK_SKEW_MS / 1000} s: pass the context that TORC.GET returned, and check the clocks`;

export const torcPut: CommandTableRow = {
  name: 'torc.put',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Writes a value that supersedes the versions in a context from TORC.GET. Returns the dot (node and timestamp) of the write and the replicas known to have it. With the MET option, the reply also states the consistency achieved: `linearizable` or `eventual`.',
  syntax: `key value [CONTEXT hex] [ID id] [LEVEL level] [${EXPIRY_SYNTAX}] [MET]`,
  optionsAt: 3,
  isHintable: true,
  run(call): void {
    const { args, keyspace, db, next, node, reply } = call;
    const met = achievedConsistency(call, 3);
    const options = readOptions(call, args.count - (met === undefined ? 0 : 1));
    if ('problem' in options) return reply.error(options.problem);
    const { expiresAtMs, id } = options;
    // A collection cannot stay as a sibling of a string, so it is replaced whatever the client has seen.
    const context = options.context !== undefined && holdsCollection(call) ? undefined : options.context;
    next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, expiresAtMs).named(id);
    if (isNewKeyEventEnabled(call)) notifyIfNewKey(call, 1);
    keyspace.write(db, args.bytes, args.starts[1] as number, args.ends[1] as number, next, context);
    if (!next.tombstone) countWrite(call, 1, db);
    holdReplyUntilWriteCommits(call);
    notifySetAndExpireEvents(call, 1, expiresAtMs);
    const { actor } = node.identity;
    const dot = versionDotText(node, { actor, stamp: keyspace.lastStamp });
    call.heldBy = (into, actors) => {
      // Write the map field by field: this is the library's hot path, and passing a whole map to `into.value` would
      // allocate for each field.
      into.map(met === undefined ? 2 : 3);
      for (const item of ['dot', dot, 'homes', nodeIdsToMemberNames(node, actors)]) into.value(item);
      if (met !== undefined) for (const item of ['met', met]) into.text(item);
    };
    call.heldBy(reply, [actor]);
  },
};

function holdsCollection(call: Call): boolean {
  return readKey(call, 1) && call.view.type !== STRING;
}

interface Options {
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiresAtMs: number;
  readonly context?: VersionVector;
  readonly id?: Uint8Array;
  readonly level?: Level;
}

type Option = Partial<Options> | { readonly problem: string };

/** Each option may appear once, in any order. */
function readOptions(call: Call, count: number): Options | { readonly problem: string } {
  let options: Options = { expiresAtMs: 0 };
  const seen = new Set<string>();
  for (let arg = 3; arg < count; arg += 2) {
    const option = arg + 1 === count ? { problem: SYNTAX_ERROR } : readOption(call, arg);
    if ('problem' in option) return option;
    const [name = ''] = Object.keys(option);
    if (seen.has(name)) return { problem: SYNTAX_ERROR };
    seen.add(name);
    options = { ...options, ...option };
  }
  return options;
}

function readOption(call: Call, arg: number): Option {
  if (call.isWord(arg, 'context')) return readContext(call, arg + 1);
  if (call.isWord(arg, 'id')) {
    const id = call.copy(arg + 1);
    if (id.length === 0 || id.length > MAX_OPERATION_ID_BYTES)
      throw new TorcLimitError(`ERR the ID must be 1 to ${MAX_OPERATION_ID_BYTES} bytes long`);
    return { id };
  }
  if (call.isWord(arg, 'level')) {
    const level = parseAchievableConsistencyLevelArg(call, arg + 1);
    if (typeof level === 'object') throw new TorcLimitError(level.problem);
    return { level };
  }
  const expiry = expiryOption(call, arg);
  if (expiry === undefined) return { problem: SYNTAX_ERROR };
  const amount = call.int64(arg + 1);
  if (amount === undefined) return { problem: NOT_AN_INTEGER };
  return { expiresAtMs: positiveExpiryTimeMsOf(expiry, amount, call.node.wallMs(), 'torc.put') };
}

/**
 * Whether a timestamp in the version vector that a client sent with its write (the causal context) may be accepted.
 *
 * The write gets a higher timestamp than any in the context, which advances this node's logical clock permanently. A
 * timestamp may therefore be ahead of the wall clock by at most the clock skew that is allowed for a peer. It is also
 * accepted if this node's logical clock or the key's stored record has already reached it.
 */
function isCredible(call: Call, stamp: number): boolean {
  if (stamp <= Math.max(stampFromWallMs(call.node.wallMs() + MAX_CLOCK_SKEW_MS), call.keyspace.lastStamp)) return true;
  return stamp <= highestStamp(localVersionsOfKey(call)?.vector ?? []);
}

function readContext(call: Call, arg: number): Option {
  const bytes = decodeHex(argText(call.args, arg));
  if (bytes !== undefined) {
    try {
      const context = decodeVector(bytes);
      if (isCredible(call, highestStamp(context))) return { context };
      throw new TorcLimitError(CONTEXT_AHEAD);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
    }
  }
  return { problem: 'ERR invalid context: pass the context that TORC.GET returned, unchanged' };
}
