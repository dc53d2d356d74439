/**
 * The output side of one connection: holds back replies until the writes they depend on are durable, sends them to the
 * socket, and tracks backpressure. The messages that the connection has published are held and released together with
 * their replies. The messages that it receives as a subscriber or a tracking client come from its inbox.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { Call } from '@torc/commands/call';
import type { SessionTracking } from '@torc/commands/session';
import type { ReplyProgress } from '@torc/commands/tracking/pending-commands';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import { PublishAfterCommitQueue } from '@torc/node/pubsub/publish-after-commit-queue';
import type { Subscriber } from '@torc/node/pubsub/subscriptions';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { type ClientSocket, queuedBytesOf } from '../../net/client-socket.ts';
import { writeToSocketSync } from '../../net/write-to-socket-sync.ts';
import { leadershipLostError } from '@torc/commands/errors';
import type { SubscriberInbox, SubscriberConnectionOutput } from '../pubsub/inbox.ts';
import type { CrossNodeCommandPipeline } from '../ring/cross-node-command-pipeline.ts';
import type { CommandInput } from './command-input.ts';
import type { ConnectionHostServer, ConnectionAsSeenByServer } from './connection-host.ts';
import { RepliesAwaitingCommit } from './replies-awaiting-commit.ts';

/** Buffered replies are sent once they reach this size, even if more commands of the same read have yet to run. */
export const REPLY_FLUSH_THRESHOLD_BYTES: number = 256 * 1024;

/**
 * Limits the replies that are buffered for a client that is not reading them. The limit is this fraction of the size of
 * the client's received commands that have not run yet. When the unread replies reach the limit, the client's commands
 * stop running.
 */
const REPLY_SHARE = 0.25;

/** A connection stops running commands while this many bytes of its published messages wait for a commit. */
const HELD_MESSAGE_BYTES = 1024 * 1024;

interface ReplyOutputParts {
  readonly host: ConnectionHostServer;
  readonly connection: ConnectionAsSeenByServer;
  readonly call: Call;
  readonly input: CommandInput;
  readonly ring: CrossNodeCommandPipeline;
}

export class ReplyOutput implements SubscriberConnectionOutput, ReplyProgress {
  readonly reply: ReplyBuffer;
  /** Whether the client is reading too slowly, so that replies must wait until the socket drains. */
  isBlocked = false;
  /** Whether this output is on the server's list of those that wait for a write batch to become durable. */
  isWaiting = false;
  /** The total that has been passed to the socket. */
  sentBytes = 0;
  readonly held: RepliesAwaitingCommit = new RepliesAwaitingCommit();
  /** Present once the connection has subscribed, or has been sent an invalidation. */
  inbox: SubscriberInbox | undefined;
  readonly #host: ConnectionHostServer;
  readonly #socket: ClientSocket;
  readonly #connection: ConnectionAsSeenByServer;
  readonly #call: Call;
  readonly #input: CommandInput;
  readonly #ring: CrossNodeCommandPipeline;
  /** The replies that wait for the client or for a commit. */
  readonly #unsent: MemoryHolding;
  /** The replies that wait for those of other nodes. */
  readonly #queued: MemoryHolding;
  #published: PublishAfterCommitQueue | undefined;
  /** Copies of the received messages that follow held replies, each with the last batch that those wait for. */
  #heldMessages: { readonly batch: number; readonly bytes: Uint8Array }[] | undefined;
  /** The part of the socket's queue that the inbox accounts for. */
  #sharedBytes = 0;

  constructor({ host, connection, call, input, ring }: ReplyOutputParts, unsent: MemoryHolding) {
    this.reply = call.reply;
    this.#host = host;
    this.#socket = connection.socket;
    this.#connection = connection;
    this.#call = call;
    this.#input = input;
    this.#ring = ring;
    this.#unsent = unsent;
    this.#queued = host.node.workMemory.forwarding.holding();
  }

  /** Whether any reply is waiting for a write batch to become durable. */
  get holds(): boolean {
    return this.held.any;
  }

  get awaitedBatch(): number {
    return this.held.lastBatch;
  }

  get queuedCount(): number {
    return this.#ring.queue.queuedCount;
  }

  get dequeuedCount(): number {
    return this.#ring.queue.dequeuedCount;
  }

  get holdsTooManyMessages(): boolean {
    return this.#published !== undefined && this.#published.bytes >= HELD_MESSAGE_BYTES;
  }

  /** Bytes of replies that the client has not read: buffered in the socket, or queued behind pending replies. */
  get unsentBytes(): number {
    return Math.max(0, this.#socket.writableLength - this.#sharedBytes) + this.#ring.queue.heldBytes;
  }

  /** Whether the client may be reading although `progressBytes` does not change. */
  get isProgressCoarse(): boolean {
    return this.#socket.writableLength > 0 && this.#host.socketQueues.hidesProgressOf(this.#socket);
  }

  /** Returns a count that changes while the client reads. */
  progressBytes(): number {
    const socket = this.#socket;
    if (socket.writableLength === 0) return this.sentBytes;
    return this.sentBytes - queuedBytesOf(socket) - this.#host.socketQueues.unreadBytesOf(socket);
  }

  /** Whether unread replies have reached their limit, so that no command runs and no forwarded reply is written. */
  get isBehind(): boolean {
    return this.isBlocked && this.reply.end + this.unsentBytes >= this.#input.waitingBytes * REPLY_SHARE;
  }

  /**
   * Delays sending the most recent reply until write batch `batch` is durable. `batch` is 0 if the reply depends on no
   * write.
   */
  hold(batch: number, replies: 0 | 1, isRead = false): void {
    this.held.hold(batch > this.#host.node.agreedBatch ? batch : 0, this.#call.replyBegin, replies, isRead);
    // If any reply is waiting for a write batch, ask the server to notify this connection of the commit. This cannot
    // wait until the end of the event-loop turn, because the batch may commit before then.
    if (this.held.any) this.#host.scheduler.waitForCommit(this);
  }

  /** Takes the messages from the session's outbox, and publishes them when the replies so far are released. */
  holdMessages(): void {
    const { broker } = this.#host.node;
    this.#published ??= new PublishAfterCommitQueue((message) => broker.publish(message));
    for (const message of this.#connection.session.outbox.take()) this.#published.add(this.held.lastBatch, message);
  }

  /** Sends the replies that were waiting for write batch `batch` or an earlier one to become durable. */
  release(batch: number): void {
    this.#published?.committed(batch);
    this.#heldMessages = this.#heldMessages?.filter((messages) => messages.batch > batch);
    this.inbox?.wake();
    if (this.held.release(batch)) this.flush();
  }

  /**
   * Replaces the unsent replies that depend on failed write batches with errors.
   * - If `isAbove` is false, the failed batch is `batch`, which was rejected.
   * - If `isAbove` is true, the failed batches are all those newer than `batch`, and their outcome is unknown.
   */
  refuse(batch: number, isAbove: boolean): void {
    this.#ring.abandon();
    const voided = isAbove ? this.held.refuseAbove(batch) : this.held.refuse(batch);
    if (voided === undefined) return;
    this.#published?.dropAbove(isAbove ? batch : batch - 1);
    this.inbox?.wake();
    this.reply.end = voided.from;
    const diskFull = isAbove ? '' : `DISKFULL ${this.#host.node.engine.fullDiskMessage()}`;
    for (let left = voided.replies; left > 0; left -= 1) {
      this.reply.error(isAbove ? leadershipLostError(this.held.wasRead(left)) : diskFull);
    }
    this.#restoreMessages();
    this.#call.replyBegin = this.reply.end;
    this.flush();
  }

  /** Writes the messages again that were discarded with refused replies. A lost invalidation leaves a stale cache. */
  #restoreMessages(): void {
    const all = this.#heldMessages ?? [];
    const { lastBatch } = this.held;
    this.#heldMessages = all.filter(({ batch }) => batch <= lastBatch);
    for (const { batch, bytes } of all) if (batch > lastBatch) this.append(bytes);
  }

  append(messages: Uint8Array): void {
    this.reply.raw(messages);
    if (this.held.any) (this.#heldMessages ??= []).push({ batch: this.held.lastBatch, bytes: messages.slice() });
  }

  /** Writes to the socket the replies that no longer wait for a commit. */
  send(): void {
    const bytes = this.held.sendableBytes(this.reply.end);
    if (bytes === 0) return this.reportUsage();
    const socket = this.#socket;
    const sentBytes = writeToSocketSync(socket, this.reply.bytes, bytes);
    const isLent = sentBytes < bytes && this.#queueWrite(this.reply.bytes, sentBytes, bytes);
    this.sentBytes += bytes;
    this.#host.info.traffic.outputBytes += bytes;
    this.#host.info.traffic.socketWrites += 1;
    // Remove the sent bytes from the reply buffer. If the socket has queued them without copying (`isLent`), their
    // memory must not be reused.
    this.reply.discard(bytes, isLent);
    this.held.shift(bytes);
    this.#call.replyBegin -= bytes;
    this.isBlocked = sentBytes < bytes && socket.writableNeedDrain;
    if (isLent || this.reply.end > 0 || this.#unsent.bytes > 0 || this.#queued.bytes > 0) this.reportUsage();
  }

  /** Returns whether the socket keeps the array for now. It is then reused when this write has ended. */
  #queueWrite(array: Uint8Array, start: number, end: number): boolean {
    let isLent = false;
    this.#socket.write(array.subarray(start, end), () => {
      if (isLent) ReplyBuffer.reuse(array);
      this.reportUsage();
    });
    isLent = this.#socket.writableLength > 0;
    return isLent;
  }

  /** Returns a new subscriber that fills the connection's inbox. */
  newSubscriber(): Subscriber {
    const { inboxes } = this.#host;
    return inboxes.subscriberOf((this.inbox ??= inboxes.open(this)), this.#connection.session);
  }

  /** Adds an encoded message to the connection's inbox. */
  push(frame: ByteRange): void {
    const { inboxes } = this.#host;
    inboxes.add((this.inbox ??= inboxes.open(this)), frame);
  }

  /**
   * Appends the invalidations that were waiting for the replies just written. Call it between two commands of a
   * tracking client. Replies and invalidations then go out in the same socket write. Otherwise the client could see the
   * reply to its own write, and still find the old value in its cache.
   */
  addInvalidations({ options, pending }: SessionTracking): void {
    pending.repliesWritten();
    if (options.mode === 'bcast') this.#host.info.tracker.prefixes.send();
    this.inbox?.send();
  }

  /** Ends the connection's subscriptions and its tracking. */
  closeInbox(): void {
    const { subscriber } = this.#connection.session;
    this.#host.info.tracker.disable(this.#connection.session);
    if (subscriber !== undefined) this.#host.node.broker.subscriptions.removeAll(subscriber);
    if (this.inbox !== undefined) this.#host.inboxes.close(this.inbox);
  }

  /** Whether the socket takes no more messages: the client reads too slowly, or the connection is ending. */
  get isFull(): boolean {
    return this.isBlocked || this.isEnding;
  }

  get isEnding(): boolean {
    return this.#socket.destroyed || this.#connection.session.closing;
  }

  flush(): void {
    this.#connection.flush();
  }

  sendShared(bytes: Uint8Array, onSent: () => void): void {
    this.#sharedBytes += bytes.length;
    this.sentBytes += bytes.length;
    this.#host.info.traffic.outputBytes += bytes.length;
    this.#host.info.traffic.socketWrites += 1;
    this.#socket.write(bytes, () => {
      this.#sharedBytes -= bytes.length;
      onSent();
    });
    this.isBlocked = this.#socket.writableNeedDrain;
  }

  disconnect(heldBytes: number): void {
    this.#host.onEvicted(this.#connection, 'not-reading', heldBytes);
    this.#socket.destroy();
  }

  /**
   * Closes the connection to free the memory of its unread replies. Returns false, leaving it open, if there are no
   * such replies. No error is sent, since the client is not reading.
   */
  evict(): boolean {
    const heldBytes = this.unsentBytes;
    this.drop();
    if (heldBytes > 0) this.disconnect(heldBytes);
    return heldBytes > 0;
  }

  /** Called when the socket has drained. */
  drained(): void {
    this.isBlocked = false;
    this.reportUsage();
    this.inbox?.wake();
  }

  /**
   * Reports the memory of the connection's replies. Those behind a pending command do not count as output, because that
   * command may itself be waiting for room there.
   */
  reportUsage(): void {
    if (this.#socket.destroyed) return this.drop();
    const queuedBytes = this.isBlocked ? 0 : this.#ring.queue.heldBytes;
    const bufferedBytes = this.reply.end >= REPLY_FLUSH_THRESHOLD_BYTES ? this.reply.end : 0;
    this.#queued.set(queuedBytes);
    this.#unsent.set(this.unsentBytes - queuedBytes + bufferedBytes);
  }

  /**
   * Removes this connection's unread replies from the server's memory accounting. Called when the connection closes.
   */
  drop(): void {
    this.#unsent.release();
    this.#queued.release();
  }
}
