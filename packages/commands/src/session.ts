/** The state of one client connection. The state of a single command is in `Call`. */
import type { ByteRange } from '@torc/base/byte-range';
import type { Level } from '@torc/base/consistency-level';
import { isKeyspaceEventChannel, subjectOfKeyspaceEvent } from '@torc/node/pubsub/keyspace-events';
import type { Message } from '@torc/node/pubsub/message';
import type { Subscriber } from '@torc/node/pubsub/subscriptions';
import type { ClientDeparture } from '@torc/ring/request';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { AclUserWithRights, KeyFilter } from './acl/rights.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { PubSubOutbox } from './pubsub/outbox.ts';
import { WritesSinceLastWait } from './writes-since-last-wait.ts';
import type { Transaction } from './transaction.ts';
import type { PendingCommands } from './tracking/pending-commands.ts';

export interface TrackingOptions {
  readonly mode: 'default' | 'optin' | 'optout' | 'bcast';
  readonly noLoop: boolean;
  /** The id of the connection that receives the invalidations, or 0. */
  readonly redirect: number;
}

/** A connection's state for client-side caching. `tracking/tracking-client.ts` implements it. */
export interface SessionTracking {
  readonly options: TrackingOptions;
  /** The prefixes of BCAST mode, as byte strings. */
  readonly prefixes: readonly string[];
  /** Whether CLIENT CACHING applies to the next command or transaction. */
  readonly isCachingSet: boolean;
  readonly isRedirectBroken: boolean;
  readonly pending: PendingCommands;
  /** Call before each attempt to run a command. */
  begin(call: Call, command: Command): void;
  /** Call when a command has been answered, queued or rejected. */
  end(): void;
  /**
   * Call after an attempt that produced no reply. Ends the command if it was forwarded, but not if it will be retried.
   */
  endIfForwarded(): void;
  /** Call when the current command has read from the local replica. */
  readFromReplica(): void;
  /** Runs CLIENT CACHING. */
  setCaching(call: Call): void;
}

export class Session {
  /** The client ID, or 0 without a connection (in the library, and for forwarded commands). */
  readonly id: number;
  readonly reply: ReplyBuffer;
  /** The client's `address:port`. */
  readonly address: () => string;
  db = 0;
  /** The connection's queued commands and watched keys. Created by MULTI or WATCH. */
  transaction: Transaction<Command> | undefined;
  /** The authenticated user; `undefined` before authentication, or without a connection. */
  account: AclUserWithRights | undefined;
  /**
   * Whether this client's commands need an ACL check. That is the case if the client has not authenticated, or if its
   * user has restricted permissions.
   */
  needsAclCheck = false;
  /** Whether protected mode applies: the client is on another machine, so it may act only as a user with a password. */
  isProtected = false;
  /** Whether the client has not authenticated, and only protected mode keeps it from acting as `default`. */
  isDenied = false;
  /** Whether this is the session in which a script's commands run. */
  isScript = false;
  /** Whether the commands come from HTTP requests, whose clients cannot follow a `MOVED` reply. */
  isHttp = false;
  /** Whether the client connected to the Unix socket. It is then no cluster client, and gets no `MOVED` reply. */
  isUnixSocket = false;
  /** Whether the live page sends the commands, which keeps them out of all statistics, and of eviction. */
  isLivePage = false;
  /** Whether the client connected to `--sentinel-port`, where the node acts only as a Sentinel. */
  isOnSentinelPort = false;
  /** Set by CONFIG GET. */
  hasAskedForConfig = false;
  /** Set by COMMAND DOCS without arguments, with which redis-cli starts its prompt. */
  hasAskedForDocs = false;
  /** The connection ends once the replies so far have been sent. */
  closing = false;
  /** Set once the client has closed the connection, or a call of the library has timed out or been aborted. */
  departure: ClientDeparture | undefined = undefined;
  /**
   * The mode set by CLIENT REPLY. `skip` suppresses the reply of the next command, and `skipping` that of the current
   * command.
   */
  replies: 'on' | 'off' | 'skip' | 'skipping' = 'on';
  /** The parts of the current reply that CLIENT REPLY does not suppress: the confirmations of subscriptions. */
  unsuppressed: ByteRange[] | undefined;
  /** Whether the next command waits for the end of CLIENT PAUSE. */
  isPaused = false;
  /** The messages and keyspace events of the running command. */
  readonly outbox: PubSubOutbox = new PubSubOutbox();
  /** The connection's subscriptions. Created by its first subscription. */
  subscriber: Subscriber | undefined;
  /** Present while CLIENT TRACKING is on. */
  tracking: SessionTracking | undefined;

  /** The blocking command that has no reply yet. */
  blocked: { readonly hasWaited: boolean; end(error?: string): void } | undefined;

  /** Set by TORC.LEVEL. While a level is undefined, the default applies (`routing/levels.ts`). */
  readLevel: Level | undefined;
  writeLevel: Level | undefined;
  /** Set by READONLY: followers serve reads from their own replica. */
  readsFromReplica = false;
  readonly recentWrites: WritesSinceLastWait = new WritesSinceLastWait();
  /**
   * The size of the largest value returned by this connection's last MGET that spanned several partitions; 0 if there
   * has been no such MGET.
   */
  largestValueBytes = 0;

  /** This field and the following ones are reported by CLIENT LIST. */
  name = '';
  libraryName = '';
  libraryVersion = '';
  noEvict = false;
  noTouch = false;
  /** Set in the session of a script that has the flag `allow-oom`, or has already written. */
  allowsOom = false;
  lastCommand = '';
  /** Monotonic times at which the client connected, and at which the server last started to process its input. */
  openedMs = 0;
  lastInputMs = 0;

  constructor(reply: ReplyBuffer, id = 0, address = (): string => '') {
    this.id = id;
    this.reply = reply;
    this.address = address;
  }

  /**
   * Advances the CLIENT REPLY mode by one command: `skip` becomes `skipping`, and `skipping` becomes `on`. It is called
   * after each command whose reply is discarded, that is, while `replies` is not `on`.
   */
  skipReply(): void {
    if (this.replies !== 'off') this.replies = this.replies === 'skip' ? 'skipping' : 'on';
  }

  /** Like `skipReply`, and removes the reply that has been written from offset `begin` on. */
  suppressReply(begin: number): void {
    this.skipReply();
    this.reply.end = begin;
    for (const part of this.unsuppressed ?? []) this.reply.range(part);
    this.unsuppressed = undefined;
  }

  useDefaultLevels(): void {
    this.readLevel = undefined;
    this.writeLevel = undefined;
  }

  get isWatching(): boolean {
    return this.transaction !== undefined && this.transaction.watched.length > 0;
  }

  /** Whether the connection has subscriptions and uses RESP2, in which a client cannot tell replies from messages. */
  get isInSubscriberMode(): boolean {
    return this.subscriber !== undefined && this.reply.protocol === 2 && this.subscriber.isSubscribed;
  }

  /** Whether this client may see the arguments of other clients' commands, which can contain any key or value. */
  get readsAllData(): boolean {
    return !this.needsAclCheck || this.account?.rights.readsAllData === true;
  }

  /** Whether this client may see a channel's name and message. Those of a keyspace event contain a key. */
  maySee(message: Pick<Message, 'channel' | 'payload'>): boolean {
    if (this.readsAllData || !isKeyspaceEventChannel(message.channel)) return true;
    const { db, key } = subjectOfKeyspaceEvent(message);
    return this.visibleKeys(db)?.(key, 0, key.length) ?? true;
  }

  /** Returns a filter for the keys that this client may list, or `undefined` if it may list all. */
  visibleKeys(db: number): KeyFilter | undefined {
    if (!this.needsAclCheck) return undefined;
    return this.account === undefined ? () => false : this.account.rights.readable(db);
  }
}
