/**
 * Client-side caching on one server (`docs/internals/tracking.md`). The tracker listens to the changed keys of the
 * whole ring, and passes them to the clients that have read them, or that have a matching prefix.
 */
import { latin1Text } from '@torc/base/bytes';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { TorcNode } from '@torc/node/node';
import type { KeyBytes, KeyChangeListener, ResetReason } from '@torc/node/tracking/key-changes';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import type { Session, TrackingOptions } from '../session.ts';
import { type QueuedTransactionCall, queuedTransactionCalls } from '../table/keys.ts';
import { KeyTable } from './key-table.ts';
import { PrefixTable } from './prefix-table.ts';
import { TrackingClient, type TrackingConnection, type TrackingHost } from './tracking-client.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_TABLE_BYTES = 64 * 1024 * 1024;

/** The limit that the simulator sometimes uses instead, so that its small workloads fill the table. */
const SMALL_TABLE_BYTES = 4096;

/**
 * How long the tracker stays subscribed after its last client has gone. Otherwise each short-lived connection would
 * start new subscriptions.
 */
const LINGER_MS = 10_000;

export class Tracker implements KeyChangeListener, TrackingHost {
  readonly clock: Clock;
  readonly connection: TrackingHost['connection'];
  readonly scratch: ReplyBuffer = new ReplyBuffer();
  readonly counts: TrackingHost['counts'] = { invalidatedKeys: 0, resets: new Map() };
  readonly bugs: TrackingHost['bugs'];
  readonly keys: KeyTable<TrackingClient>;
  readonly prefixes: PrefixTable;
  completeMs: number = Number.POSITIVE_INFINITY;
  readonly #node: TorcNode;
  readonly #maxTableBytes: number;
  readonly #clients = new Map<number, TrackingClient>();
  /** The commands of each running transaction that contains CLIENT TRACKING. */
  readonly #transactions = new WeakMap<Session, readonly QueuedTransactionCall[]>();
  #lingerTimer: Timer | undefined;
  #isClosed = false;

  constructor(node: TorcNode, clock: Clock, connection: (id: number) => TrackingConnection | undefined) {
    const { probe } = node;
    this.clock = clock;
    this.connection = connection;
    this.keys = new KeyTable(clock, (key, client) => client.invalidate(key));
    this.prefixes = new PrefixTable(clock);
    this.bugs = {
      overtakesReads: probe.planted('invalidation-overtakes-read'),
      keepsLeaderlessReads: probe.planted('leaderless-read-stays-cached'),
    };
    this.#node = node;
    this.#maxTableBytes = probe.cruel('small-tracking-table') ? SMALL_TABLE_BYTES : MAX_TABLE_BYTES;
  }

  get clientCount(): number {
    return this.#clients.size;
  }

  /**
   * Subscribes to the changed keys. A client may start tracking before this resolves, but is then told to empty its
   * cache more often than necessary.
   */
  prepare(): Promise<void> {
    this.#linger();
    return this.#node.keyChanges.listen(this);
  }

  /** Turns tracking on, or changes its options and adds prefixes. Does nothing if the connection has closed. */
  enable(session: Session, options: TrackingOptions, prefixes: readonly string[]): void {
    const connection = this.connection(session.id);
    if (connection === undefined) return;
    const client = this.#clients.get(session.id) ?? new TrackingClient(this, connection, options);
    session.tracking = client;
    client.options = options;
    client.isRedirectBroken = false;
    this.#clients.set(session.id, client);
    for (const prefix of prefixes.filter((one) => !client.prefixes.includes(one))) {
      client.prefixes.push(prefix);
      this.prefixes.add(prefix, client);
    }
    void this.prepare();
  }

  disable(session: Session): void {
    const client = this.#clients.get(session.id);
    if (client === undefined) return;
    session.tracking = undefined;
    client.pending.stop();
    this.#clients.delete(session.id);
    if (this.#clients.size === 0) this.keys.clear();
    else this.keys.release(client);
    for (const prefix of client.prefixes) this.prefixes.remove(prefix, client);
    this.#linger();
  }

  /** Call before EXEC, which discards the queue before it runs the commands. */
  beginTransaction(call: Call): void {
    const { session } = call;
    if (session.transaction?.queue.some(({ command }) => command.name === 'client|tracking') !== true) return;
    this.#transactions.set(session, queuedTransactionCalls(call));
  }

  /** Call after CLIENT TRACKING ON has run inside a transaction. */
  enabledInTransaction(session: Session): void {
    const [client, queue] = [this.#clients.get(session.id), this.#transactions.get(session)];
    this.#transactions.delete(session);
    if (queue !== undefined) client?.invalidateTransaction(queue);
  }

  close(): void {
    this.#isClosed = true;
    this.#lingerTimer?.cancel();
    this.#node.keyChanges.stopListening(this);
  }

  changed(db: number, { bytes, start, end }: KeyBytes, writer: number): void {
    const { keys, prefixes } = this;
    if (keys.keyCount === 0 && prefixes.size === 0) return;
    const key = latin1Text(bytes, start, end);
    keys.take(key, (client) => {
      // Keep the entry: the client may already have read the key again after its write, without adding a new one.
      if (client.options.noLoop && client.session.id === writer) return false;
      // The broadcast reports the change, unless the client has lost the permission to read the key.
      if (client.options.mode === 'bcast') return !client.session.needsAclCheck;
      client.invalidate(key);
      return true;
    });
    if (prefixes.size > 0) prefixes.collect({ key, db, writer });
  }

  readByScript({ bytes, start, end }: KeyBytes, client: number): void {
    this.#clients.get(client)?.readByScript(latin1Text(bytes, start, end));
  }

  readWithoutLeader({ bytes, start, end }: KeyBytes, client: number): void {
    this.#clients.get(client)?.readWithoutLeader(latin1Text(bytes, start, end));
  }

  reset(reason: ResetReason): void {
    if (reason === 'flush') this.keys.clear();
    for (const client of this.#clients.values()) client.reset(reason);
  }

  completeUntil(timeMs: number): void {
    this.completeMs = timeMs;
  }

  remember(key: string, client: TrackingClient): void {
    this.keys.add(key, client);
    if (this.keys.bytes <= this.#maxTableBytes) return;
    this.#node.probe.reached('tracking: the table is full');
    this.keys.largest?.reset('full');
  }

  #linger(): void {
    this.#lingerTimer?.cancel();
    if (this.#clients.size > 0 || this.#isClosed) return;
    this.#lingerTimer = this.clock.setTimer(LINGER_MS, () => this.#node.keyChanges.stopListening(this));
  }
}
