/**
 * Records every write that a node attempts, and its outcome. Replies, reads and crash images are checked against this
 * record.
 *
 * The ledger intercepts the keyspace, so it knows the order in which the commands of all connections ran. Each value
 * begins with the number of its SET, which identifies its writer. Only one connection deletes a given key, so the n-th
 * DEL to run on that key is the n-th DEL sent.
 */
import type { Keyspace } from '@torc/node/store/keyspace';
import type { TorcNode } from '@torc/node/node';
import { KeyReadResultView } from '@torc/node/store/views';
import { NeedsDisk } from '@torc/storage/read/needs-disk';

export interface WriteAttempt {
  readonly key: string;
  /** The index of this attempt among all write attempts on the key. */
  readonly index: number;
  /** The value written, or `undefined` for a deletion. */
  readonly value: string | undefined;
  readonly batch: number;
  state: 'open' | 'durable' | 'refused';
}

/** For each key, the index of the newest write attempt that a client has been told about. */
export type ObservedWrites = ReadonlyMap<string, number>;

export class ReplyLedger {
  readonly violations: string[] = [];
  refusals = 0;
  readonly #attempts = new Map<string, WriteAttempt[]>();
  readonly #sets = new Map<string, WriteAttempt>();
  readonly #deletions = new Map<string, (WriteAttempt | undefined)[]>();
  readonly #known = new Map<string, number>();
  #open: WriteAttempt[] = [];

  /** Wraps the node's keyspace methods to observe the server's reads, writes and deletions. */
  listen(node: TorcNode): void {
    const keyspace = node.keyspace;
    const write: Keyspace['write'] = keyspace.write.bind(keyspace);
    const remove: Keyspace['remove'] = keyspace.remove.bind(keyspace);
    const read: Keyspace['read'] = keyspace.read.bind(keyspace);
    keyspace.write = (db, bytes, start, end, next, context) => {
      const key = textOf(bytes, start, end);
      const value = textOf(next.bytes, next.valueStart, next.valueEnd);
      const stamp = write(db, bytes, start, end, next, context);
      this.#sets.set(writeNumberOf(value), this.#tried(key, value, node.engine.openBatch));
      return stamp;
    };
    keyspace.remove = (db, bytes, start, end, seen) => {
      const key = textOf(bytes, start, end);
      const deletions = listOf(this.#deletions, key);
      const place = deletions.push(undefined) - 1;
      let found: boolean;
      try {
        found = remove(db, bytes, start, end, seen);
      } catch (error) {
        // The DEL had no effect, and runs again once its data is loaded, so do not count it yet.
        if (error instanceof NeedsDisk) deletions.pop();
        throw error;
      }
      if (found) deletions[place] = this.#tried(key, undefined, node.engine.openBatch);
      return found;
    };
    keyspace.read = (db, bytes, start, end, into) => {
      const found = read(db, bytes, start, end, into);
      this.#judgeRead(textOf(bytes, start, end), found ? shownBy(into) : undefined);
      return found;
    };
  }

  accuse(what: string): void {
    this.violations.push(what);
  }

  durable(batch: number): void {
    for (const attempt of this.#open) if (attempt.batch <= batch) attempt.state = 'durable';
    this.#open = this.#open.filter(({ state }) => state === 'open');
  }

  refused(batch: number): void {
    this.refusals += 1;
    for (const attempt of this.#open) if (attempt.batch === batch) attempt.state = 'refused';
    this.#open = this.#open.filter(({ state }) => state === 'open');
  }

  /** Returns the write attempt of the SET with this number, or `undefined` if the SET was refused before it wrote. */
  set(number: string): WriteAttempt | undefined {
    return this.#sets.get(number);
  }

  /** Returns the write attempt of the key's n-th DEL, or `undefined` if the key did not exist. */
  deletion(key: string, n: number): WriteAttempt | undefined {
    return this.#deletions.get(key)?.[n];
  }

  ranDeletions(key: string): number {
    return this.#deletions.get(key)?.length ?? 0;
  }

  /** Records that a client has been told of this write. From now on, it or a later write must survive every crash. */
  told(attempt: WriteAttempt, what: string): void {
    if (attempt.state !== 'durable') this.accuse(`${what} left while its batch ${attempt.batch} is ${attempt.state}`);
    this.#known.set(attempt.key, Math.max(this.#known.get(attempt.key) ?? -1, attempt.index));
  }

  known(): ObservedWrites {
    return new Map(this.#known);
  }

  /**
   * Checks every key of a node that was opened on a crash image. `known` is what clients had been told when the image
   * was taken.
   */
  judgeImage(node: TorcNode, known: ObservedWrites, name: string): void {
    const view = new KeyReadResultView();
    for (const [key, attempts] of this.#attempts) {
      const bytes = Buffer.from(key);
      const shown = node.keyspace.read(0, bytes, 0, bytes.length, view) ? shownBy(view) : undefined;
      const least = known.get(key) ?? -1;
      const right = attempts.some(({ index, value, state }) => {
        return index >= least && state !== 'refused' && value === shown;
      });
      if (right || (least < 0 && shown === undefined)) continue;
      this.accuse(`${name}: ${key} shows ${brief(shown)}; known is attempt ${least} of ${attempts.length}`);
    }
  }

  #tried(key: string, value: string | undefined, batch: number): WriteAttempt {
    const attempts = listOf(this.#attempts, key);
    const attempt: WriteAttempt = { key, index: attempts.length, value, batch, state: 'open' };
    attempts.push(attempt);
    this.#open.push(attempt);
    return attempt;
  }

  #judgeRead(key: string, shown: string | undefined): void {
    const newest = this.#attempts.get(key)?.findLast(({ state }) => state !== 'refused');
    if (newest?.value !== shown) this.accuse(`${key} reads ${brief(shown)}, not ${brief(newest?.value)}`);
  }
}

/** Returns the number of the SET that wrote this value, which is the value's prefix. */
export function writeNumberOf(value: string): string {
  return value.slice(0, value.indexOf(':'));
}

function shownBy(view: KeyReadResultView): string {
  return textOf(view.bytes, view.valueStart, view.valueEnd);
}

function textOf(bytes: Uint8Array, start: number, end: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
}

function brief(value: string | undefined): string {
  return value === undefined ? 'nothing' : `${writeNumberOf(value)} with ${value.length} bytes`;
}

function listOf<T>(lists: Map<string, T[]>, key: string): T[] {
  let list = lists.get(key);
  if (list === undefined) lists.set(key, (list = []));
  return list;
}
