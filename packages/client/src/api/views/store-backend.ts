/** Runs the commands of typed views on a store, each as one call with its own timeout. */
import { mayRunWithoutLeader } from '@torc/base/consistency-level';
import { stripNothingWasWrittenClause } from '@torc/base/errors';
import { bytesToMapKey } from '../bytes.ts';
import { type CallOptions, MAX_TIMEOUT_MS } from '../call.ts';
import { Deadline } from '../deadline.ts';
import { TorcError, UnknownOutcome } from '../errors.ts';
import { checkArguments } from '../options.ts';
import { Retries } from '../retries.ts';
import type { ScriptValue } from '../script-value.ts';
import type { StoreCalls } from '../store-calls.ts';
import type { Change, KeyCommand, PendingCommand, ViewBackend, Word } from './backend.ts';
import { conditionalSet, whenPrepared } from './command-words.ts';
import { bytesIn, listIn } from './replies.ts';

/** The largest `putMany` that fits into one command. The limits of this file are in `docs/reference/limits.md`. */
const ATOMIC_PUT = { values: 500_000, bytes: 48 * 1024 * 1024 };
/** The writes of `putMany` that have one timeout, and that are pending at a time if it is split. */
const GROUP = { commands: 1024, bytes: 4 * 1024 * 1024 };
/** The assumed size of a value that still waits for an asynchronous schema. */
const UNVALIDATED_BYTES = 16 * 1024;

type Groups = readonly (readonly KeyCommand[])[];

export class StoreBackend implements ViewBackend {
  readonly calls: StoreCalls;
  readonly checkArguments: ViewBackend['checkArguments'] = checkArguments;

  constructor(calls: StoreCalls) {
    this.calls = calls;
  }

  store(): StoreBackend {
    return this;
  }

  deadline(options: CallOptions): Deadline {
    return new Deadline(this.calls, options);
  }

  read(command: KeyCommand, options: CallOptions): Promise<ScriptValue> {
    return this.calls.send('read', command[1], command, options);
  }

  async readMany(keys: readonly Uint8Array[], options: CallOptions): Promise<readonly ScriptValue[]> {
    return keys[0] === undefined ? [] : listIn(await this.calls.send('read', keys[0], ['MGET', ...keys], options));
  }

  write(prepare: () => PendingCommand, options: CallOptions): Promise<ScriptValue> {
    const command = prepare();
    return this.calls.send('write', command[1], whenPrepared(command), options);
  }

  /** Later calls on the keys wait for its end, because they may be sent to other nodes. */
  writeMany(prepare: () => readonly PendingCommand[], options: CallOptions): Promise<void> {
    return this.calls.runSteps(async () => {
      const pending = prepare();
      const { turn, leave } = this.calls.reserve(pending.map(([, key]) => key));
      try {
        const groups: KeyCommand[][] = [];
        for (const commands of groupsOf(pending)) {
          const all = (): Promise<KeyCommand[]> => Promise.all(commands.map(async (one) => whenPrepared(one)));
          groups.push(await this.calls.runStep(options, true, all));
        }
        if (groups.length === 0) return;
        await this.calls.runStep(this.#forAll(groups, options), true, () => turn);
        const level = options.level ?? this.calls.driver.writeLevel;
        const maySplit = level !== undefined && mayRunWithoutLeader(level);
        await (maySplit ? this.#writeGroups(groups, options) : this.#writeAtomically(groups, options));
      } finally {
        leave();
      }
    });
  }

  /** Deletes the keys of each page with one command, and yields the number that existed. */
  async *deletePages(pages: AsyncIterable<readonly Uint8Array[]>, options: CallOptions): AsyncIterable<number> {
    for await (const [first, ...others] of pages)
      if (first !== undefined) yield Number(await this.calls.send('write', first, ['DEL', first, ...others], options));
  }

  /**
   * Compares values, not versions. If the key has changed and changed back, the result is the same as if the whole
   * update had run at the time of its write.
   */
  update<R>(prepare: () => Change<R>, options: CallOptions): Promise<R> {
    const change = prepare();
    const { key } = change;
    return new Retries(this.calls, options).untilCommitted([bytesToMapKey(key)], async (deadline) => {
      const old = bytesIn(await this.calls.send('current-read', key, ['GET', key], deadline.callOptions()));
      const { bytes, result } = await deadline.waitForFunction(() => change.apply(old));
      if (bytes === undefined) return { result };
      const reply = await this.calls.send('write', key, conditionalSet(change, old, bytes), deadline.callOptions());
      return reply === null ? undefined : { result };
    });
  }

  /** Gives one step the time of all groups. */
  #forAll({ length }: Groups, options: CallOptions): CallOptions {
    return { ...options, timeoutMs: Math.min(MAX_TIMEOUT_MS, (options.timeoutMs ?? this.calls.timeoutMs) * length) };
  }

  async #writeAtomically(groups: Groups, options: CallOptions): Promise<void> {
    const sets = groups.flat();
    const [[, firstKey], words] = [sets[0] as KeyCommand, joinedSets(sets)];
    try {
      await this.calls.runStep(this.#forAll(groups, options), true, (call) => {
        call.followsEarlierCalls = true;
        return this.calls.command(call, 'write', firstKey, words);
      });
    } catch (error) {
      // MSETEX is never split. A node rejects it if it cannot be atomic, as in a database with siblings.
      if (!(error instanceof TorcError && error.message.startsWith('CROSSSLOT '))) throw error;
      await this.#writeGroups(groups, options);
    }
  }

  /** Stops after a group in which a write has failed. An abort takes effect between groups. */
  async #writeGroups(groups: Groups, options: CallOptions): Promise<void> {
    const { signal: _, ...unabortable } = options;
    let writtenCount = 0;
    const write = async (command: KeyCommand): Promise<void> => {
      await this.calls.runStep(unabortable, true, (call) => this.calls.command(call, 'write', command[1], command));
      writtenCount += 1;
    };
    try {
      for (const commands of groups) {
        await this.calls.runStep(options, true, () => undefined);
        const outcomes = await Promise.allSettled(commands.map(write));
        const errors = outcomes.flatMap((one): unknown[] => (one.status === 'rejected' ? [one.reason] : []));
        if (errors.length > 0) throw errors.find((error) => error instanceof UnknownOutcome) ?? errors[0];
      }
    } catch (cause) {
      if (writtenCount === 0 || !(cause instanceof TorcError)) throw cause;
      const count = groups.reduce((sum, { length }) => sum + length, 0);
      const text = `putMany failed after it had written ${writtenCount} of ${count} values`;
      throw new UnknownOutcome(undefined, `${text}: ${stripNothingWasWrittenClause(cause.message)}`, { cause });
    }
  }
}

/** Adds up the values that the batches of a `clear` delete. */
export async function totalDeleted(batches: AsyncIterable<number>): Promise<number> {
  let count = 0;
  try {
    for await (const deletedCount of batches) count += deletedCount;
    return count;
  } catch (cause) {
    if (count === 0 || !(cause instanceof TorcError)) throw cause;
    const text = `clear failed after it had deleted ${count} values`;
    throw new UnknownOutcome(undefined, `${text}: ${stripNothingWasWrittenClause(cause.message)}`, { cause });
  }
}

/** Joins SETs that have the same options into an MSET or MSETEX. */
function joinedSets(sets: readonly KeyCommand[]): Word[] {
  const pairs = sets.flatMap((set) => set.slice(1, 3));
  if (sets.length > ATOMIC_PUT.values || pairs.reduce((sum, { length }) => sum + length, 0) > ATOMIC_PUT.bytes) {
    const limit = `${ATOMIC_PUT.values} values and ${ATOMIC_PUT.bytes} bytes`;
    throw new TorcError(
      'invalid',
      `putMany is atomic, and takes at most ${limit}: use several calls; nothing was written`,
    );
  }
  const expiry = sets[0]?.slice(3) ?? [];
  return expiry.length === 0 ? ['MSET', ...pairs] : ['MSETEX', String(sets.length), ...pairs, ...expiry];
}

function* groupsOf(commands: readonly PendingCommand[]): Generator<readonly PendingCommand[], void, undefined> {
  let [start, sizeBytes] = [0, 0];
  for (const [at, command] of commands.entries()) {
    for (const word of command) sizeBytes += word instanceof Promise ? UNVALIDATED_BYTES : word.length;
    const end = at + 1;
    if (end < commands.length && end - start < GROUP.commands && sizeBytes < GROUP.bytes) continue;
    yield commands.slice(start, end);
    [start, sizeBytes] = [end, 0];
  }
}
