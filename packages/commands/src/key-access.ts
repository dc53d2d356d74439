/**
 * Reads and writes of the key that an argument names, with what the reply waits for noted: a command that goes through here
 * cannot answer before the sync that it rests on.
 */
import { KEEP, WRITE, type Change } from '@torc/node/store/keyspace';
import type { NextVersion, ReadView } from '@torc/node/store/views';
import type { Session } from './session.ts';

export { KEEP, WRITE };

export type Decide = (current: ReadView, next: NextVersion) => typeof KEEP | typeof WRITE;

/** The reply rests on something written just now. */
export function waitForWrite(session: Session): void {
  session.waitBatch = session.node.engine.openBatch;
}

/** The reply rests on the read in `session.view`. */
export function waitForRead(session: Session): void {
  if (session.view.pendingBatch > session.waitBatch) session.waitBatch = session.view.pendingBatch;
}

/** Whether there is a value; `session.view` has it until the next call. */
export function readKey(session: Session, arg: number, db: number = session.db): boolean {
  const { args, view } = session;
  const found = session.keyspace.read(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, view);
  waitForRead(session);
  return found;
}

/** As `readKey`, for the read that the client asked for: it counts as a hit or a miss in INFO. */
export function lookUpKey(session: Session, arg: number): boolean {
  const found = readKey(session, arg);
  session.info.stats.countLookup(found);
  return found;
}

/** The stamp of what `readKey` found there. */
export function stampOfKey(session: Session, arg: number): number {
  const { args, keyspace, db } = session;
  return keyspace.stampOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

/** A copy of the value; `undefined` when there is none. */
export function copyValue(session: Session, arg: number): Uint8Array | undefined {
  const { reads, view } = session;
  if (reads !== undefined) return reads.get(arg);
  return readKey(session, arg) ? view.bytes.slice(view.valueStart, view.valueEnd) : undefined;
}

/** As `copyValue`, counted as `lookUpKey` is. */
export function lookUpValue(session: Session, arg: number): Uint8Array | undefined {
  const value = copyValue(session, arg);
  session.info.stats.countLookup(value !== undefined);
  return value;
}

/** Writes `session.next`. */
export function writeKey(session: Session, arg: number, db: number = session.db): void {
  const { args, next } = session;
  session.keyspace.write(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, next);
  waitForWrite(session);
}

/** Writes an argument as the value. */
export function writeArg(session: Session, arg: number, valueArg: number, expiresAtMs = 0): void {
  const { args, next } = session;
  next.value(args.bytes, args.starts[valueArg] as number, args.ends[valueArg] as number, expiresAtMs);
  writeKey(session, arg);
}

/** Whether there was a value to delete. */
export function removeKey(session: Session, arg: number, db: number = session.db): boolean {
  const { args, view } = session;
  const start = args.starts[arg] as number;
  const removed = session.keyspace.remove(db, args.bytes, start, args.ends[arg] as number, view);
  if (removed) waitForWrite(session);
  else waitForRead(session);
  return removed;
}

/** One for all sessions: a decision is taken within one call. */
class Decision implements Change {
  by: Decide = () => KEEP;

  decide(current: ReadView, next: NextVersion): typeof KEEP | typeof WRITE {
    return this.by(current, next);
  }
}

const decision = new Decision();

/**
 * A conditional operation: `decide` looks at what is there and says what becomes of it. It may be called more than once, and
 * writes no reply. Whether it wrote.
 */
export function updateKey(session: Session, arg: number, decide: Decide): boolean {
  const { args, view } = session;
  decision.by = decide;
  const start = args.starts[arg] as number;
  const wrote = session.keyspace.update(session.db, args.bytes, start, args.ends[arg] as number, decision, view);
  if (wrote) waitForWrite(session);
  else waitForRead(session);
  return wrote;
}

/**
 * Checks the size of a key and of a value to come, before anything of either is built or written. `storedBytes`: the size
 * of the stored value that it is made from.
 */
export function requireSizes(session: Session, arg: number, valueBytes: number, storedBytes = 0): void {
  const { args } = session;
  session.keyspace.requireSizes((args.ends[arg] as number) - (args.starts[arg] as number), valueBytes, storedBytes);
}
