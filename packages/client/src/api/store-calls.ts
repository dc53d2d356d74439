/**
 * The state that the calls of one store share: its driver, its default timeout, its queues, and whether it is open.
 *
 * 1. Commands on a key reach the driver in the order of their calls, even if one waits for an asynchronous schema.
 * 2. `close` refuses new calls at once, and closes the driver when the submitted ones have ended. Each of those has a
 *    timeout.
 */
import { bytesToMapKey } from './bytes.ts';
import { type CallOptions, type CallTimeoutClock, PendingCall } from './call.ts';
import { describeUpdate } from './call-failure.ts';
import { CommitProgress } from './commit-progress.ts';
import type { Deadline } from './deadline.ts';
import { recordCall } from './direct-calls.ts';
import type { StoreDriver } from './driver.ts';
import { TorcError } from './errors.ts';
import { KeyQueues, type QueuePlace } from './key-queues.ts';
import type { RawCommand } from './raw-command.ts';
import { isInsideSchema } from './schema-context.ts';
import type { ScriptValue } from './script-value.ts';

type Words = RawCommand['words'];

export class StoreCalls {
  readonly driver: StoreDriver;
  readonly clock: CallTimeoutClock;
  /** Default timeout of a call, in ms. */
  readonly timeoutMs: number;
  /** Updates and transactions wait here. Other calls must not, because the function of an update may make them. */
  readonly queues: KeyQueues<object> = new KeyQueues();
  readonly progress: CommitProgress;
  /** Each of these is called when the store closes. Its owner removes it when it no longer waits. */
  readonly closeListeners: Set<() => void> = new Set();
  /** The commands that are not ready for the driver yet, and later ones on their keys. Usually empty. */
  readonly #unsent = new KeyQueues();
  /** The number of calls that `close` has to wait for. */
  #pendingCount = 0;
  #onDrained: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(driver: StoreDriver, clock: CallTimeoutClock, timeoutMs: number) {
    this.driver = driver;
    this.clock = clock;
    this.timeoutMs = timeoutMs;
    this.progress = new CommitProgress(clock, timeoutMs);
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** Runs `work` as one call, which ends at its timeout or when it is aborted. */
  run<T>(options: CallOptions, isWrite: boolean, work: (call: PendingCall) => T | Promise<T>): Promise<T> {
    recordCall();
    return this.isClosed ? Promise.reject(closedError()) : this.runStep(options, isWrite, work);
  }

  /** Like `run`, for a later step of a call that began while the store was open. */
  runStep<T>(options: CallOptions, isWrite: boolean, work: (call: PendingCall) => T | Promise<T>): Promise<T> {
    try {
      const call = new PendingCall(this.clock, options, this.timeoutMs, isWrite);
      return call.run(() => work(call));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Calls `send` after the earlier commands on `keys` were sent, and makes `close` wait for the end of the call. */
  submit<T>(call: PendingCall, keys: Words, send: () => T | Promise<T>): T | Promise<T> {
    return this.#delayClose(call, this.inOrder(call, keys, send));
  }

  /** Like `submit`, for a call that `close` interrupts. Every byte array in `words` is treated as a key. */
  inOrder<T>(call: PendingCall, words: Words, send: () => T | Promise<T>): T | Promise<T> {
    if (this.#unsent.isEmpty || isInsideSchema()) return send();
    const mustWait = namesOf(words).some((name) => this.#unsent.isBusy(name));
    return mustWait ? this.#sendLater(call, words, undefined, send) : send();
  }

  /** Sends a command that the library has built itself to the node of `key`. Copy any bytes that you pass on. */
  send(
    access: RawCommand['access'],
    key: Uint8Array,
    words: Words | Promise<Words>,
    options: CallOptions,
  ): Promise<ScriptValue> {
    return this.run(options, access === 'write', (call) => this.sendIn(call, access, key, words));
  }

  /** Like `send`, as the work of a call that is already running. */
  sendIn(
    call: PendingCall,
    access: RawCommand['access'],
    key: Uint8Array,
    words: Words | Promise<Words>,
  ): ScriptValue | Promise<ScriptValue> {
    const send = (ready: Words): ScriptValue | Promise<ScriptValue> => this.command(call, access, key, ready);
    if (words instanceof Promise) return this.#delayClose(call, this.#sendLater(call, [key], words, send));
    const reply = this.inOrder(call, keysOf(words, key), () => send(words));
    // Such a read belongs to a wait or to an atomic change, which end when the store closes.
    return access === 'current-read' ? reply : this.#delayClose(call, reply);
  }

  /** Sends a read that has no key. With `mayBlock`, it delays no other call. Copy any bytes that you pass on. */
  sendToAnyNode(words: Words, options: CallOptions, mayBlock = false): Promise<ScriptValue> {
    const command: RawCommand = { words, key: undefined, access: 'read', mayBlock, runsScript: false };
    return this.run(options, false, (call) => this.submit(call, [], () => this.driver.command(command, call)));
  }

  /** Passes a command of the library to the driver at once. */
  command(
    call: PendingCall,
    access: RawCommand['access'],
    key: Uint8Array,
    words: Words,
  ): ScriptValue | Promise<ScriptValue> {
    call.isReplyTransient = true;
    return this.driver.command({ words, key, access, mayBlock: false, runsScript: false }, call);
  }

  /** Runs a call of several steps, for which `close` waits. */
  async runSteps<T>(work: () => Promise<T>): Promise<T> {
    recordCall();
    if (this.isClosed) throw closedError();
    this.#pendingCount += 1;
    try {
      return await work();
    } finally {
      this.#onCallEnd();
    }
  }

  /** Takes a place among the commands on `keys`. Send when `turn` has resolved, and call `leave` in any case. */
  reserve(keys: Words): QueuePlace {
    return this.#unsent.join(namesOf(keys));
  }

  /** Yields pages of the keys that start with `prefix`. The timeout applies to each page. */
  pages(prefix: Uint8Array, options: CallOptions, type?: string): AsyncIterable<readonly Uint8Array[]> {
    const beginCall = (): PendingCall => {
      recordCall();
      if (this.isClosed) throw closedError();
      return new PendingCall(this.clock, options, this.timeoutMs, false);
    };
    return this.driver.pages(prefix, beginCall, type);
  }

  /** Runs `work` after this store's earlier updates of the keys have ended. `deadline` limits only the wait. */
  inTurn<T>(names: readonly string[], deadline: Deadline, work: () => Promise<T>): Promise<T> {
    return this.inQueues(names, deadline, undefined, async ({ turn }) => {
      if (turn !== undefined) await waitInQueues(names, deadline, turn);
      return work();
    });
  }

  /** Holds a place in the queues of the keys while `work` runs, which must wait for its turn itself. */
  async inQueues<T>(
    names: readonly string[],
    deadline: Deadline,
    owner: object | undefined,
    work: (place: QueuePlace<object>) => Promise<T>,
  ): Promise<T> {
    const place = this.queues.join(names, owner);
    deadline.takePosition();
    try {
      const result = await work(place);
      deadline.recordSuccess();
      return result;
    } catch (error) {
      // The application's function has declined the change, so the queue has moved too.
      if (!(error instanceof TorcError)) deadline.recordSuccess();
      throw error;
    } finally {
      place.leave();
    }
  }

  close(): Promise<void> {
    for (const listener of this.closeListeners) listener();
    this.#closing ??=
      this.#pendingCount === 0
        ? this.driver.close()
        : new Promise<void>((resolve) => (this.#onDrained = resolve)).then(() => this.driver.close());
    return this.#closing;
  }

  async #sendLater<A, T>(
    call: PendingCall,
    keys: Words,
    argument: A | Promise<A>,
    send: (argument: A) => T | Promise<T>,
  ): Promise<T> {
    const { turn, leave } = this.reserve(keys);
    call.whenInterrupted(leave);
    let reply: T | Promise<T>;
    try {
      const [ready] = await Promise.all([argument, turn]);
      call.check();
      reply = send(ready);
    } finally {
      leave();
    }
    return reply;
  }

  #delayClose<T>(call: PendingCall, result: T | Promise<T>): T | Promise<T> {
    if (!(result instanceof Promise)) return result;
    this.#pendingCount += 1;
    call.onEnd = this.#onCallEnd;
    return result;
  }

  readonly #onCallEnd = (): void => {
    this.#pendingCount -= 1;
    if (this.#pendingCount === 0) this.#onDrained?.();
  };
}

export function closedError(): TorcError {
  return new TorcError('closed', 'the store is closed');
}

/** Waits for an event that depends on the earlier calls in the queues of `names`. */
export async function waitInQueues<T>(names: readonly string[], deadline: Deadline, event: Promise<T>): Promise<T> {
  try {
    return await deadline.waitFor(() => event);
  } catch (error) {
    if (!(error instanceof TorcError && error.code === 'timed-out')) throw error;
    const text = "the call timed out while it waited for this store's earlier updates of the key: nothing was written";
    throw new TorcError('timed-out', `${text} (${describeUpdate(names)})`);
  }
}

/** The keys of a command that the library has built. Only `MGET`, `DEL` and scripts can have more than the first. */
function keysOf(words: Words, first: Uint8Array): Words {
  if (words[0] === 'MGET' || words[0] === 'DEL') return words;
  return words[0] === 'EVAL' || words[0] === 'EVAL_RO' ? words.slice(3, 3 + Number(words[2])) : [first];
}

function namesOf(words: Words): string[] {
  return words.flatMap((word) => (typeof word === 'string' ? [] : bytesToMapKey(word)));
}
