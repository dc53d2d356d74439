/**
 * Optimistic transactions. The function reads from the store, and its writes are deferred. One script then checks that
 * the reads would still return the same, and applies the writes. After a conflict the function runs again.
 */
import { type Bytes, bytesOf, type NodeBuffer } from '../../bytes.ts';
import type { CallOptions } from '../../call.ts';
import { TorcError } from '../../errors.ts';
import { Retries } from '../../retries.ts';
import { EXPIRY_OPTIONS, type ExpiryOptions, type KeyCommand, type ViewBackend } from '../backend.ts';
import { durationWord, expiryWords, integerWord } from '../command-words.ts';
import { bytesIn } from '../replies.ts';
import type { StoreBackend } from '../store-backend.ts';
import { Attempt, commitAlone } from './attempt.ts';
import { QueuedTransaction } from './queued-transaction.ts';

/** The options of `Store.increment`. */
export interface IncrementOptions extends CallOptions {
  /** Gives the counter this time to live in ms, unless it already has one. */
  readonly expiresInMs?: number;
}

/**
 * The argument of the function that `Store.transaction` runs. Its methods are like those of `Store`, and `view.in(tx)`
 * gives a typed view. The level, timeout and signal of the transaction apply to all of its calls.
 */
export class Transaction {
  readonly #attempt: Attempt;

  /** @internal */
  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  async get(key: Bytes): Promise<NodeBuffer | undefined> {
    this.#attempt.checkArguments("a transaction's get", arguments, 1);
    const bytes = bytesIn(await this.#attempt.read(['GET', bytesOf('key', key)]));
    // The transaction keeps the original for its commit.
    return bytes && Buffer.from(bytes);
  }

  async put(key: Bytes, value: Bytes, options: ExpiryOptions = {}): Promise<void> {
    this.#attempt.checkArguments("a transaction's put", arguments, 2, EXPIRY_OPTIONS);
    const expiry = (): readonly string[] => expiryWords(options) ?? [];
    await this.#attempt.write(() => ['SET', bytesOf('key', key), bytesOf('value', value), ...expiry()]);
  }

  async delete(key: Bytes): Promise<boolean> {
    this.#attempt.checkArguments("a transaction's delete", arguments, 1);
    return (await this.#attempt.write(() => ['DEL', bytesOf('key', key)])) === 1;
  }

  async increment(key: Bytes, by = 1, options: Pick<IncrementOptions, 'expiresInMs'> = {}): Promise<number> {
    this.#attempt.checkArguments("a transaction's increment", arguments, 2, { expiresInMs: 'number' });
    const { expiresInMs } = options;
    const commands: (() => KeyCommand)[] = [() => ['INCRBY', bytesOf('key', key), integerWord('the increment', by)]];
    if (expiresInMs !== undefined) {
      commands.push(() => ['PEXPIRE', bytesOf('key', key), durationWord('expiresInMs', expiresInMs), 'NX']);
    }
    const [sum] = await Promise.all(commands.map((command) => this.#attempt.write(command)));
    return Number(sum);
  }

  /** Publishes a message after the commit. Like any message, it can be lost, as when the outcome is `unknown`. */
  async publish(channel: Bytes, message: Bytes): Promise<void> {
    this.#attempt.checkArguments("a transaction's publish", arguments, 2);
    await this.#attempt.write(() => ['PUBLISH', bytesOf('channel', channel), bytesOf('message', message)]);
  }

  /** Returns the backend for a view that so far uses `current`. @internal */
  backendFor(current: ViewBackend): Attempt {
    if (current.store('in') === this.#attempt.owner) return this.#attempt;
    throw new TorcError('invalid', 'the view and the transaction must come from the same Store object');
  }
}

/**
 * The first attempt does not know its keys, so it waits for nothing. If it conflicts, or if other calls of this store
 * are queued for a key that it would change, it joins the queues of the keys that it has read. Transactions on a busy
 * key thus run in turn and commit in groups, and new ones cannot starve those that wait.
 */
export async function runTransaction<T>(
  store: StoreBackend,
  work: (transaction: Transaction) => T | Promise<T>,
  options: CallOptions,
): Promise<T> {
  const { calls } = store;
  const retries = new Retries(calls, options);
  const first = new Attempt(store, retries.deadline, options);
  const outcome = await first.run(() => work(new Transaction(first)));
  const { rewritten } = first.draft.keyNames();
  if ('error' in outcome || !rewritten.some((name) => calls.queues.isBusy(name))) {
    // Mark the keys as busy, so that concurrent first attempts queue instead of sending commits that would conflict.
    const { leave } = calls.queues.join('error' in outcome ? [] : rewritten);
    const committed = await first
      .commit(outcome, (commit) => commitAlone(calls, commit, retries.deadline))
      .finally(leave);
    if (committed !== undefined) return committed.result;
  }
  const queued = new QueuedTransaction(store, retries, options, first);
  return queued.untilCommitted((attempt) => work(new Transaction(attempt)));
}
