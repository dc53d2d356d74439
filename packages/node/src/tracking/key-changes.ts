/**
 * Reports the keys that change on this node, for client-side caching (`docs/internals/tracking.md`). The reports go to
 * the local listeners and, on a ring, to the members that have subscribed.
 *
 * 1. Every key that a standalone node or a leader writes is reported (`store/key-write-signal.ts`). That covers
 *    collections, because each change of one also writes its head.
 * 2. A change is reported when it is applied, before it is committed. That is safe, because a later read through the
 *    leader waits for the commit and returns the new value. After a rollback, the report was merely unnecessary.
 * 3. Changes that cannot be reported key by key are followed by a *reset*, which means that any key may have changed.
 * 4. Without a listener or a subscriber, the hook is not installed.
 */
import type { RequestId } from '@torc/cluster/replication/messages';
import type { EngineKey } from '@torc/storage/key';
import type { StreamResetReason } from '@torc/wire/peer/tracking-messages';
import type { Clock } from '@torc/base/ports/clock';
import type { RecordStore } from '../store/record-store.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { FieldExpirySchedule } from './field-expiry-schedule.ts';

/** `timeout` means that some partition has had no confirmed leader for too long (`key-change-subscription.ts`). */
export type ResetReason = StreamResetReason | 'timeout';

/** A key's name. It is valid only during the call that receives it. */
export interface KeyBytes {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/**
 * Receives the changes of the whole ring. Its methods may be called in the middle of a command, and must not write.
 * `client` is the id of the local connection that sent the command, or 0.
 */
export interface KeyChangeListener {
  changed(db: number, key: KeyBytes, client: number): void;
  /** A script has read the key. Called before the script's reply arrives, and in order with the key's changes. */
  readByScript(key: KeyBytes, client: number): void;
  /**
   * The key was read without its leader. The value may already be stale, and no change may be reported for it later.
   */
  readWithoutLeader(key: KeyBytes, client: number): void;
  reset(reason: ResetReason): void;
  /** On a ring: all changes and reads before this monotonic time have been reported, or covered by a reset. */
  completeUntil(timeMs: number): void;
}

/** The interface to the other members of a ring. */
export interface KeyChangeRelay {
  readonly hasSubscribers: boolean;
  /** The routed request that this node is running as a leader at this moment. */
  readonly runningRequest: RequestId | undefined;
  /** Returns the id of the local connection that sent the request, or 0. */
  clientOf(request: RequestId): number;
  changed(db: number, key: KeyBytes, request: RequestId | undefined): void;
  readByScript(key: KeyBytes, request: RequestId): void;
  reset(reason: StreamResetReason): void;
  /** Sends this turn's reports. Call it before the results of forwarded commands are sent. */
  flush(): void;
  /** Passes the other members' changes to `listener`. Resolves when the reachable ones are sending them. */
  subscribe(listener: KeyChangeListener): Promise<void>;
  unsubscribe(): void;
}

interface KeyChangesDeps {
  readonly clock: Clock;
  readonly expiryClock: ExpiryClock;
  readonly recordStore: Pick<RecordStore, 'keyWrites' | 'running'>;
}

export class KeyChanges {
  /** Whether this node or another member has a listener. */
  isActive = false;
  /** Passes each report to all local listeners. Present while there is one. */
  listener: KeyChangeListener | undefined = undefined;
  /** Present on a ring member. */
  relay: KeyChangeRelay | undefined = undefined;
  /** The id of the NOLOOP connection whose command is running directly on this node, without routing. Otherwise 0. */
  localWriter = 0;
  readonly fieldExpiries: FieldExpirySchedule;
  readonly #deps: KeyChangesDeps;
  /** The server's tracking clients have one listener, and the stores of an embedding application another. */
  readonly #listeners = new Set<KeyChangeListener>();
  #isMuted = false;

  constructor(deps: KeyChangesDeps) {
    this.#deps = deps;
    this.fieldExpiries = new FieldExpirySchedule(deps.clock, deps.expiryClock, {
      expired: (db, key) => this.#report(db, key, undefined, 0),
      overflowed: () => this.reset('expiry'),
    });
  }

  /** Resolves when the listener receives the changes of all reachable members. */
  listen(listener: KeyChangeListener): Promise<void> {
    this.#listeners.add(listener);
    this.listener ??= broadcastTo(this.#listeners);
    this.updateHook();
    return this.relay?.subscribe(this.listener) ?? Promise.resolve();
  }

  stopListening(listener: KeyChangeListener): void {
    if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
    this.listener = undefined;
    this.relay?.unsubscribe();
    this.updateHook();
  }

  /** Called when the node becomes a ring member. */
  enterRing(relay: KeyChangeRelay): void {
    this.relay = relay;
    if (this.listener !== undefined) void relay.subscribe(this.listener);
  }

  /** Call when the relay has gained or lost a subscriber. */
  updateHook(): void {
    this.isActive = this.listener !== undefined || this.relay?.hasSubscribers === true;
    this.#deps.recordStore.keyWrites.set('tracking', this.isActive ? this.#onWrite : undefined);
    if (!this.isActive) this.fieldExpiries.clear();
  }

  /**
   * Reports a key that a script has read. `reader` is the script's request if it was routed, or else its connection id.
   */
  readByScript(key: KeyBytes, reader: RequestId | number): void {
    if (typeof reader === 'number') return this.listener?.readByScript(key, reader);
    this.listener?.readByScript(key, this.relay?.clientOf(reader) ?? 0);
    this.relay?.readByScript(key, reader);
  }

  reset(reason: StreamResetReason): void {
    this.listener?.reset(reason);
    this.relay?.reset(reason);
  }

  /** Runs `work` without reporting its writes. The caller must call `reset` as soon as a read can see them. */
  muted(work: () => void): void {
    this.#isMuted = true;
    try {
      work();
    } finally {
      this.#isMuted = false;
    }
  }

  readonly #onWrite = (key: EngineKey): void => {
    const { relay } = this;
    // On a ring, only a write within a replicated entry can change what clients read.
    if (this.#isMuted || (relay !== undefined && !this.#deps.recordStore.running.isActive)) return;
    this.#report(key.bucket, key, relay?.runningRequest, this.localWriter);
  };

  #report(db: number, key: KeyBytes, request: RequestId | undefined, localWriter: number): void {
    const { listener, relay } = this;
    listener?.changed(db, key, request === undefined ? localWriter : (relay?.clientOf(request) ?? 0));
    relay?.changed(db, key, request);
  }
}

function broadcastTo(listeners: ReadonlySet<KeyChangeListener>): KeyChangeListener {
  return {
    changed(db, key, client): void {
      for (const listener of listeners) listener.changed(db, key, client);
    },
    readByScript: (key, client) => listeners.forEach((listener) => listener.readByScript(key, client)),
    readWithoutLeader: (key, client) => listeners.forEach((listener) => listener.readWithoutLeader(key, client)),
    reset: (reason) => listeners.forEach((listener) => listener.reset(reason)),
    completeUntil: (timeMs) => listeners.forEach((listener) => listener.completeUntil(timeMs)),
  };
}
