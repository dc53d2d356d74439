/**
 * The state of a connection that has turned CLIENT TRACKING on. It decides which reads are tracked, and where their
 * invalidations are sent.
 *
 * 1. A read's keys are tracked before it starts, so every change after the read causes an invalidation. A script's keys
 *    are tracked as it reads them.
 * 2. An invalidation never overtakes a reply with the same key (`pending-commands.ts`).
 * 3. A read that was not served by the key's leader may be stale, so it is invalidated right after its reply.
 * 4. A reset names every key that the client is known to have read, because Lettuce and Redisson ignore a null
 *    invalidation. A null is added only if the client may have cached other keys. A flush sends only the null.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import type { ResetReason } from '@torc/node/tracking/key-changes';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import type { Session, SessionTracking, TrackingOptions } from '../session.ts';
import { keyArguments, type QueuedTransactionCall, queuedTransactionCalls } from '../table/keys.ts';
import { encodeBrokenRedirect, Invalidation } from './invalidation.ts';
import { type KeyTable, untrackedKeyBytes } from './key-table.ts';
import { type InvalidationSink, type PendingCommand, PendingCommands, type ReplyProgress } from './pending-commands.ts';
import { type BroadcastReceiver, invalidationOf, type KeyChange } from './prefix-table.ts';

/**
 * The maximum number of keys that are tracked for one command. Further keys are invalidated after the reply, by name
 * while they fit into `MAX_UNTRACKED_BYTES`. Published in `docs/reference/limits.md`.
 */
const MAX_COMMAND_KEYS = 65_536;
const MAX_UNTRACKED_BYTES = 32 * 1024 * 1024;

/**
 * The reasons for invalidating keys that may not have changed. In addition to those of `ResetReason`:
 * - `full`: the key table is full, or one command has read too many keys.
 * - `connection`: the client's permissions have changed, or it turned tracking on inside a transaction.
 */
export type ClientResetReason = ResetReason | 'full' | 'connection';

export interface TrackingConnection {
  readonly session: Session;
  readonly output: ReplyProgress & {
    /** Whether messages are no longer sent. The socket may stay open for seconds, for example after QUIT. */
    readonly isEnding: boolean;
    /** Sends a message after the replies that are in the output. It may be called in the middle of a command. */
    push(frame: ByteRange): void;
  };
}

/** The services that all tracking clients of a server share. */
export interface TrackingHost {
  readonly clock: Clock;
  readonly scratch: ReplyBuffer;
  readonly keys: KeyTable<TrackingClient>;
  /** The time up to which no report of a script's read is missing. */
  readonly completeMs: number;
  readonly counts: { invalidatedKeys: number; readonly resets: Map<ClientResetReason, number> };
  readonly bugs: { readonly overtakesReads: boolean; readonly keepsLeaderlessReads: boolean };
  connection(id: number): TrackingConnection | undefined;
  remember(key: string, client: TrackingClient): void;
}

export class TrackingClient implements SessionTracking, BroadcastReceiver, InvalidationSink {
  readonly session: Session;
  readonly pending: PendingCommands;
  options: TrackingOptions;
  readonly prefixes: string[] = [];
  isCachingSet = false;
  isRedirectBroken = false;
  readonly #host: TrackingHost;
  readonly #connection: TrackingConnection;
  /** The connection's own `Call`. The commands inside a transaction run in a different one. */
  #call: Call | undefined = undefined;
  /** Whether the current command leaves CLIENT CACHING in effect for the next one. */
  #keepsCaching = false;
  #queuedCountAtBegin = 0;
  /** Whether the client has made a tracked read since the last reset. */
  #hasRead = false;
  #lastScript: PendingCommand | undefined = undefined;
  /** The permissions by which the last broadcast was filtered. */
  #rights: object | undefined;

  constructor(host: TrackingHost, connection: TrackingConnection, options: TrackingOptions) {
    this.session = connection.session;
    this.pending = new PendingCommands(host.clock, connection.output, this);
    this.options = options;
    this.#host = host;
    this.#connection = connection;
    this.#rights = connection.session.account?.rights;
  }

  get isRedirected(): boolean {
    return this.options.redirect !== 0;
  }

  get #mayHaveCache(): boolean {
    return this.#hasRead || this.options.mode === 'bcast';
  }

  begin(call: Call, command: Command): void {
    const { mode } = this.options;
    this.#call = call;
    this.#queuedCountAtBegin = this.#connection.output.queuedCount;
    // As in Redis, no CLIENT subcommand counts as the command to which CLIENT CACHING applies.
    this.#keepsCaching = command.name.startsWith('client|');
    // A retried command must not list its untracked keys again.
    if (this.pending.openKeys.length >= MAX_COMMAND_KEYS) return;
    let isCached = mode === 'optin' ? this.isCachingSet : mode !== 'optout' || !this.isCachingSet;
    if (command.runsQueue !== true) return this.#addCommand(call, command, isCached);
    for (const queued of queuedTransactionCalls(call)) {
      isCached ||= queued.command.name === 'client|caching';
      this.#addCommand(queued.call, queued.command, isCached);
    }
  }

  end(): void {
    if (!this.#keepsCaching && this.session.transaction?.isOpen !== true) this.isCachingSet = false;
    this.#keepsCaching = false;
    this.pending.close();
  }

  endIfForwarded(): void {
    if (this.#connection.output.queuedCount > this.#queuedCountAtBegin) this.end();
  }

  /** Does nothing inside a transaction, where `begin` has already applied the queued CLIENT CACHING. */
  setCaching(call: Call): void {
    if (call === this.#call) this.isCachingSet = true;
  }

  readByScript(key: string): void {
    if (this.#lastScript?.isAnswered === false) this.#addRead(this.#lastScript, key);
  }

  readWithoutLeader(key: string): void {
    if (this.#host.bugs.keepsLeaderlessReads || !this.pending.has(key)) return;
    if (this.#covers(key)) this.invalidate(key);
  }

  readFromReplica(): void {
    for (const key of this.pending.openKeys) this.readWithoutLeader(key);
  }

  invalidate(key: string): void {
    // The key table's backlog can outlast the client.
    if (this.session.tracking !== this) return;
    if (this.#host.bugs.overtakesReads || !this.pending.holdInvalidation(key)) this.sendKey(key);
  }

  receive(changes: readonly KeyChange[], all: Invalidation): void {
    const { options, pending, session } = this;
    if (session.account?.rights !== this.#rights) {
      // Invalidations omit the keys that the user may no longer read, so the client must drop its cached copies now.
      this.#rights = session.account?.rights;
      if (session.needsAclCheck) this.reset('connection');
    }
    if (!options.noLoop && !session.needsAclCheck && !pending.hasKeys) return this.#send(all);
    const due = changes.filter((change) => this.#wants(change) && !pending.holdInvalidation(change.key));
    if (due.length > 0) this.#send(due.length === changes.length ? all : invalidationOf(due));
  }

  reset(reason: ClientResetReason): void {
    if (this.#mayHaveCache || reason === 'flush') this.#countReset(reason);
    this.#hasRead = false;
    this.#host.keys.release(this);
    // With a full table, no report of a change or a read has been lost.
    if (reason === 'full') return;
    // A client in BCAST mode may fill its cache through other connections.
    const needsNull = reason === 'flush' || this.options.mode === 'bcast';
    // The reports of a recent or pending script's reads may have been lost, and it may read undeclared keys.
    if (needsNull || this.pending.scriptAnsweredMs >= this.#host.completeMs) this.sendNull();
    for (const command of this.pending.all()) {
      command.needsNull ||= (needsNull && command.isCached) || command.scriptKeys !== undefined;
      for (const key of command.scriptKeys?.splice(0) ?? []) this.#addUntracked(command, key);
    }
  }

  /** Invalidates the reads of the transaction that has turned tracking on, which were not tracked. */
  invalidateTransaction(queue: readonly QueuedTransactionCall[]): void {
    const reads = queue.filter(({ command }) => command.isRead || command.script !== undefined);
    this.#countReset('connection');
    this.sendUntracked(reads.flatMap(({ call, command }) => keysOf(call, command)));
    if (reads.some(({ command }) => command.script !== undefined)) this.sendNull();
  }

  /** As in Redis, each key has its own message. Redisson reads only the first key of a message. */
  sendKey(key: string): void {
    this.#send(new Invalidation([key]));
  }

  sendUntracked(keys: readonly string[]): void {
    if (this.#host.keys.untrackedBytes > MAX_UNTRACKED_BYTES) this.sendNull();
    else this.#host.keys.releaseUntracked(this, keys);
  }

  sendNull(): void {
    this.#send(new Invalidation(null));
  }

  #countReset(reason: ClientResetReason): void {
    const { resets } = this.#host.counts;
    resets.set(reason, (resets.get(reason) ?? 0) + 1);
  }

  #addCommand(call: Call, command: Command, isCached: boolean): void {
    const { args } = call;
    if (command.script !== undefined && isCached) {
      this.#lastScript = this.#openRead();
      const scriptKeys = (this.#lastScript.scriptKeys ??= []);
      for (const key of keysOf(call, command)) scriptKeys.push(key);
    }
    if (command.keySpecs.length === 0) return;
    if (command.isRead && command.script === undefined) {
      if (!isCached) return;
      const read = this.#openRead();
      for (const arg of keyArguments(command, args)) this.#addRead(read, argText(args, arg));
    } else if (command.writes && this.#mayHaveCache) {
      // As in Redis, the invalidation of a client's own write follows the reply.
      const write = this.pending.open();
      for (const arg of keyArguments(command, args)) {
        if (write.keys.length < MAX_COMMAND_KEYS) this.pending.addKey(write, argText(args, arg));
      }
    }
  }

  #openRead(): PendingCommand {
    const read = this.pending.open();
    read.isCached = true;
    this.#hasRead = true;
    return read;
  }

  #addRead(read: PendingCommand, key: string): void {
    if (read.keys.length >= MAX_COMMAND_KEYS) {
      if (read.untracked === undefined) this.#countReset('full');
      return this.#addUntracked(read, key);
    }
    this.pending.addKey(read, key);
    // In BCAST mode, the key is remembered only so that a reset can name it.
    if (this.#covers(key)) this.#host.remember(key, this);
  }

  #addUntracked(read: PendingCommand, key: string): void {
    read.untrackedBytes += untrackedKeyBytes(key);
    if (read.untrackedBytes > MAX_UNTRACKED_BYTES) read.needsNull = true;
    else (read.untracked ??= []).push(key);
  }

  #covers(key: string): boolean {
    return this.options.mode !== 'bcast' || this.prefixes.some((prefix) => key.startsWith(prefix));
  }

  #wants({ db, key, writer }: KeyChange): boolean {
    if (this.options.noLoop && writer === this.session.id) return false;
    return this.session.visibleKeys(db)?.(latin1Bytes(key), 0, key.length) ?? true;
  }

  #send(invalidation: Invalidation): void {
    const { counts, scratch } = this.#host;
    const { redirect } = this.options;
    const own = this.#connection;
    const target = redirect === 0 ? own : this.#host.connection(redirect);
    if (target === undefined || (redirect !== 0 && target.output.isEnding)) {
      this.isRedirectBroken = true;
      if (own.session.reply.protocol === 3) own.output.push(encodeBrokenRedirect(redirect, scratch));
      return;
    }
    const { isInSubscriberMode, reply } = target.session;
    // In RESP2, only a subscriber can tell a message from a reply.
    if (reply.protocol === 2 && !(redirect !== 0 && isInSubscriberMode)) return;
    counts.invalidatedKeys += invalidation.keys?.length ?? 0;
    target.output.push(invalidation.encoded(reply.protocol, scratch));
  }
}

function keysOf({ args }: Call, command: Command): string[] {
  return Array.from(keyArguments(command, args), (arg) => argText(args, arg));
}
