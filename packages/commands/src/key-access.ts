/**
 * Reads and writes the key in an argument, and notes the batch that the reply depends on. A command that uses these
 * functions cannot reply before that batch is committed.
 */
import { type Change, KEEP, WRITE } from '@torc/node/store/keyspace';
import type { NextVersion, ReadView } from '@torc/node/store/views';
import type { Call } from './call.ts';

export { KEEP, WRITE };

export type Decide = (current: ReadView, next: NextVersion) => typeof KEEP | typeof WRITE;

/** The reply depends on the last write. The caller of `Keyspace.atomically` notes that for a write set. */
export function waitForWrite(call: Call): void {
  if (!call.keyspace.isAtomic) call.waitBatch = call.node.engine.openBatch;
}

/** The reply depends on the read in `call.view`. */
export function waitForRead(call: Call): void {
  if (call.view.pendingBatch > call.waitBatch) call.waitBatch = call.view.pendingBatch;
}

/** Whether there is a value; `call.view` has it until the next call. */
export function readKey(call: Call, arg: number, db: number = call.db): boolean {
  const { args, view } = call;
  const found = call.keyspace.read(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, view);
  waitForRead(call);
  return found;
}

/** Counts a client's read as a hit or a miss in INFO. */
export function countLookup({ server: { stats } }: Call, isHit: boolean): void {
  if (isHit) stats.keyspaceHits += 1;
  else stats.keyspaceMisses += 1;
}

/** As `readKey`, and counted in INFO. */
export function lookUpKey(call: Call, arg: number): boolean {
  const found = readKey(call, arg);
  countLookup(call, found);
  return found;
}

export function stampOfKey(call: Call, arg: number): number {
  const { args, keyspace, db } = call;
  return keyspace.stampOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

/** A copy of the value; `undefined` when there is none. */
export function copyValue(call: Call, arg: number): Uint8Array | undefined {
  const { reads, view } = call;
  if (reads !== undefined) return reads.get(arg);
  return readKey(call, arg) ? view.bytes.slice(view.valueStart, view.valueEnd) : undefined;
}

/** As `copyValue`, counted as `lookUpKey` is. */
export function lookUpValue(call: Call, arg: number): Uint8Array | undefined {
  const value = copyValue(call, arg);
  countLookup(call, value !== undefined);
  return value;
}

/** Writes `call.next`. */
export function writeKey(call: Call, arg: number, db: number = call.db): void {
  const { args, next } = call;
  call.keyspace.write(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, next);
  waitForWrite(call);
}

/** Writes an argument as the value. */
export function writeArg(call: Call, arg: number, valueArg: number, expiresAtMs = 0): void {
  const { args, next } = call;
  next.value(args.bytes, args.starts[valueArg] as number, args.ends[valueArg] as number, expiresAtMs);
  writeKey(call, arg);
}

/** Whether there was a value to delete. */
export function removeKey(call: Call, arg: number, db: number = call.db): boolean {
  const { args, view } = call;
  const start = args.starts[arg] as number;
  const removed = call.keyspace.remove(db, args.bytes, start, args.ends[arg] as number, view);
  if (removed) waitForWrite(call);
  else waitForRead(call);
  return removed;
}

/** Shared by all calls: a decision is taken synchronously. */
class Decision implements Change {
  by: Decide = () => KEEP;

  decide(current: ReadView, next: NextVersion): typeof KEEP | typeof WRITE {
    return this.by(current, next);
  }
}

const decision = new Decision();

/** A conditional write. `decide` may be called more than once, and writes no reply. Returns whether it wrote. */
export function updateKey(call: Call, arg: number, decide: Decide): boolean {
  const { args, view } = call;
  decision.by = decide;
  const start = args.starts[arg] as number;
  const wrote = call.keyspace.update(call.db, args.bytes, start, args.ends[arg] as number, decision, view);
  if (wrote) waitForWrite(call);
  else waitForRead(call);
  return wrote;
}

/** Checks the sizes of a key and a value before the value is built. See `NextVersion.storedBytes`. */
export function requireSizes(call: Call, arg: number, valueBytes: number, storedBytes = 0): void {
  const { args } = call;
  call.keyspace.requireSizes((args.ends[arg] as number) - (args.starts[arg] as number), valueBytes, storedBytes);
}
