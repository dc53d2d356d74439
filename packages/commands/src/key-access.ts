/**
 * Functions that read and write the key named by a command argument. They also record which storage write batch the
 * command's result depends on, so that the reply is held until that batch is committed.
 */
import { PAGED_STRING, STRING } from '@torc/base/record/value-type';
import { copyToSlab } from '@torc/base/slab';
import { isFlushCutoffKey } from '@torc/node/store/flush-cutoffs';
import { type ConditionalWrite, CONDITIONAL_WRITE_SKIP, CONDITIONAL_WRITE_APPLY } from '@torc/node/store/keyspace';
import type { KeyReadResultView } from '@torc/node/store/views';
import type { Call } from './call.ts';
import { CommandAborted, WRONG_TYPE } from './errors.ts';
import { notifyKeyspaceEvent, notifyIfNewKey, isNewKeyEventEnabled } from './pubsub/notify.ts';
import { loadWholeString } from './values/paged-string-reads.ts';

export { CONDITIONAL_WRITE_SKIP, CONDITIONAL_WRITE_APPLY };

/**
 * Holds the reply until the last write is committed. Inside `atomically`, writes are only buffered, so this does
 * nothing and the caller of `atomically` must hold the reply.
 */
export function holdReplyUntilWriteCommits(call: Call): void {
  if (!call.keyspace.isAtomic) call.waitBatch = call.node.engine.openBatch;
}

/** Delays the reply until the write batch that produced the value just read (`call.view`) is committed. */
export function holdReplyUntilReadValueCommits(call: Call): void {
  if (call.view.pendingBatch > call.waitBatch) call.waitBatch = call.view.pendingBatch;
}

/** Returns whether the key has a value. The result is in `call.view` until the next read. */
export function readKey(call: Call, arg: number, db: number = call.db): boolean {
  const { args, view } = call;
  const found = call.keyspace.read(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, view);
  holdReplyUntilReadValueCommits(call);
  return found;
}

/**
 * Records a client's read of a key for eviction, counts it as a hit or a miss in INFO, and reports a miss as a keyspace
 * event.
 */
export function countHitOrMiss(call: Call, arg: number, isHit: boolean): void {
  if (call.node.evictor.isActive && !call.session.noTouch && !call.session.isLivePage) touchKey(call, arg);
  countLookup(call, arg, isHit);
}

/** Records a read for eviction. Values that were fetched from their leaders, as across slots, were recorded there. */
export function touchKey({ args, db, keyspace, node, origin, reads, ringHost }: Call, arg: number): void {
  if (reads !== undefined || origin.crossSlot !== undefined) return;
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  node.evictor.noteRead(db, args.bytes, start, end);
  const isFromReplica = origin.isForwarded ? keyspace.mayBeStale : ringHost?.leaders.local.readsLocalReplica;
  if (isFromReplica === true) node.evictor.noteReplicaRead(db, args.bytes, start, end);
}

/** Records a write for eviction, even if it changes nothing. A hint is recorded when the leader merges it. */
export function countWrite({ args, keyspace, node, origin, session }: Call, arg: number, db: number): void {
  if (node.evictor.isActive && !session.noTouch && !keyspace.mayBeStale && origin.crossSlot?.isTrial !== true)
    node.evictor.noteWrite(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

function countLookup(call: Call, arg: number, isHit: boolean): void {
  // If the values were gathered from other nodes, those nodes have counted the lookups.
  if (call.session.isLivePage || call.origin.crossSlot?.isTrial === true || call.reads !== undefined) return;
  const { stats } = call.server;
  if (isHit) stats.keyspaceHits += 1;
  else {
    stats.keyspaceMisses += 1;
    notifyKeyspaceEvent(call, 'keymiss', arg);
  }
}

/** Like `readKey`, and counts a hit or a miss for INFO. */
export function lookUpKey(call: Call, arg: number): boolean {
  const found = readKey(call, arg);
  countHitOrMiss(call, arg, found);
  return found;
}

/** Reads a key's metadata, for EXISTS, TYPE and TTL. As in Redis, this does not count as an access for eviction. */
export function inspectKey(call: Call, arg: number): boolean {
  const { args, db, view } = call;
  const found = call.keyspace.readMetadata(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, view);
  holdReplyUntilReadValueCommits(call);
  countLookup(call, arg, found);
  return found;
}

/** Aborts the command with WRONGTYPE if the key that was read into `view` holds a collection. */
export function requireStringType({ live, type }: KeyReadResultView): void {
  if (live && type !== STRING && type !== PAGED_STRING) throw new CommandAborted(WRONG_TYPE);
}

/** Like `readKey`, for a command that works only on strings. `call.view` then shows the whole string. */
export function readString(call: Call, arg: number): boolean {
  const found = readKey(call, arg);
  if (call.view.type !== STRING) requireWholeString(call, arg);
  return found;
}

/** Like `readString`, and counts a hit or a miss for INFO. */
export function lookUpString(call: Call, arg: number): boolean {
  const found = readKey(call, arg);
  // Read the pages before counting the hit, because a cold page restarts the command.
  if (call.view.type === PAGED_STRING) loadWholeString(call, arg);
  countHitOrMiss(call, arg, found);
  requireStringType(call.view);
  return found;
}

/** Like `lookUpString`, but `call.view` shows only the head of a paged string (`values/paged-string-reads.ts`). */
export function lookUpStringOrHead(call: Call, arg: number): boolean {
  const found = lookUpKey(call, arg);
  requireStringType(call.view);
  return found;
}

/** Like `lookUpStringOrHead`, for a command that uses only the length or a few bytes of the string. */
export function lookUpStringPart(call: Call, arg: number): boolean {
  call.view.isPartial = true;
  try {
    return lookUpStringOrHead(call, arg);
  } finally {
    call.view.isPartial = false;
  }
}

/** Like `requireStringType` for `call.view`, which then shows the whole string. */
export function requireWholeString(call: Call, arg: number): void {
  requireStringType(call.view);
  loadWholeString(call, arg);
}

export function lastWriteStampOfKey(call: Call, arg: number): number {
  const { args, keyspace, db } = call;
  return keyspace.stampOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

/** Returns a copy of the key's string, or `undefined` if it has none. */
export function readStringCopy(call: Call, arg: number): Uint8Array | undefined {
  const { reads, view } = call;
  if (reads !== undefined) return reads.get(arg);
  return readString(call, arg) ? copyToSlab(view.bytes, view.valueStart, view.valueEnd) : undefined;
}

/** Like `readStringCopy`, and counts a hit or a miss for INFO. */
export function lookUpValue(call: Call, arg: number): Uint8Array | undefined {
  const value = readStringCopy(call, arg);
  countHitOrMiss(call, arg, value !== undefined);
  return value;
}

/** Writes the version in `call.next` to the key. */
export function writeKey(call: Call, arg: number, db: number = call.db): void {
  const { args, next } = call;
  if (isNewKeyEventEnabled(call) && !next.tombstone) notifyIfNewKey(call, arg, db);
  call.keyspace.write(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, next);
  if (!next.tombstone) countWrite(call, arg, db);
  holdReplyUntilWriteCommits(call);
}

/** Sets the key in argument `arg` to the value in argument `valueArg`. */
export function setKeyToArgValue(call: Call, arg: number, valueArg: number, expiresAtMs = 0): void {
  const { args, next } = call;
  next.value(args.bytes, args.starts[valueArg] as number, args.ends[valueArg] as number, expiresAtMs);
  writeKey(call, arg);
}

/** Deletes a key that the client wants to be absent, whatever it holds. Returns whether it had a value. */
export function deleteKey(call: Call, arg: number): boolean {
  const removed = removeKey(call, arg);
  if (!removed) deleteMissingKey(call, arg);
  return removed;
}

/**
 * Call when a command would have deleted any value of the key, but has found none. On a ring, an older write may still
 * be on its way as a hint, so the deletion is recorded. On a standalone node or with siblings, only a change feed needs
 * that, so that the undo of an earlier delete leaves the key absent. The reserve of a full standalone node is for
 * commands that free space, so it refuses a command that writes little else.
 */
export function deleteMissingKey(call: Call, arg: number): void {
  const { args, db, keyspace, node } = call;
  const isStandalone = call.ringHost === undefined;
  if ((isStandalone && !node.feeds.has(db)) || keyspace.mayBeStale) return;
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  if (end - start > node.limits.keyBytes || node.probe.planted('missing-key-not-deleted')) return;
  if (node.keepsSiblings(db) && !node.feeds.has(db) && !isFlushCutoffKey(args.bytes, start, end)) return;
  if (isStandalone && node.engine.isFull) {
    if (keyspace.isAtomic) keyspace.limitAbsences();
    else node.engine.admit(false);
  }
  if (!keyspace.recordAbsence(db, args.bytes, start, end)) return;
  call.deletedMissingKey = true;
  if (node.evictor.isActive) node.evictor.horizons.noteTombstone(db, end - start);
  holdReplyUntilWriteCommits(call);
}

/** Deletes the key if it has a value, and returns whether it had one. */
export function removeKey(call: Call, arg: number, db: number = call.db): boolean {
  const { args, view } = call;
  const start = args.starts[arg] as number;
  const removed = call.keyspace.remove(db, args.bytes, start, args.ends[arg] as number, view);
  if (removed) holdReplyUntilWriteCommits(call);
  else holdReplyUntilReadValueCommits(call);
  return removed;
}

/**
 * Adapts the callback of `updateKey` to the `ConditionalWrite` interface. One instance is shared by all calls, which is
 * safe because updates are synchronous.
 */
const decision: ConditionalWrite = { decide: () => CONDITIONAL_WRITE_SKIP };

/**
 * Reads the key in argument `arg`, and calls `decide` to determine whether and what to write. Returns whether it wrote.
 * `decide` may be called more than once, and must not write a reply.
 */
export function updateKey(call: Call, arg: number, decide: ConditionalWrite['decide']): boolean {
  const { args, view } = call;
  decision.decide = decide;
  const start = args.starts[arg] as number;
  const wrote = call.keyspace.update(call.db, args.bytes, start, args.ends[arg] as number, decision, view);
  countWrite(call, arg, call.db);
  if (wrote) holdReplyUntilWriteCommits(call);
  else holdReplyUntilReadValueCommits(call);
  if (wrote && !view.live) notifyKeyspaceEvent(call, 'new', arg);
  return wrote;
}

/**
 * Throws if the key in argument `arg` or a value of `valueBytes` would exceed the size limits. Call it before
 * allocating the value. For `storedBytes`, see `ValueVersionToWrite.storedBytes`.
 */
export function requireKeyAndValueSizeLimits(call: Call, arg: number, valueBytes: number, storedBytes = 0): void {
  const { args } = call;
  call.keyspace.requireSizes((args.ends[arg] as number) - (args.starts[arg] as number), valueBytes, storedBytes);
}
