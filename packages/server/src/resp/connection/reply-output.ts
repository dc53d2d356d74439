/** The replies of one connection on their way out: which of them wait for a sync, what the socket has, and whether the client takes any. */
import type { Socket } from 'node:net';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { writeNow } from '../../net/write-now.ts';
import type { Connection } from '../connection.ts';
import { abandonedReply } from '@torc/commands/errors';
import type { ConnectionHost } from './connection-host.ts';
import { HeldShare } from './held-memory.ts';
import { HeldReplies } from './held-replies.ts';

const DISK_FULL = 'DISKFULL the disk is full: nothing was written; reads and deletes still work';

/** Of the memory of commands that wait, so much may be held in replies that the client does not take: then the next command runs. */
const REPLY_SHARE = 0.25;

export class ReplyOutput {
  readonly reply: ReplyBuffer = new ReplyBuffer();
  /** The client does not read fast enough: its replies wait until the socket drains. */
  isBlocked = false;
  readonly held: HeldReplies = new HeldReplies();
  readonly #host: ConnectionHost;
  readonly #socket: Socket;
  readonly #connection: Connection;
  readonly #unsent: HeldShare<Connection>;

  constructor(host: ConnectionHost, socket: Socket, connection: Connection) {
    this.#host = host;
    this.#socket = socket;
    this.#connection = connection;
    this.#unsent = new HeldShare(host.unsent, connection);
  }

  /** Some wait for a sync. */
  get holds(): boolean {
    return this.held.any;
  }

  /** A client that takes nothing has as many replies here as it may, for so many bytes of commands that wait. */
  isBehind(waitingBytes: number): boolean {
    return this.reply.end + this.#connection.unsentBytes >= waitingBytes * REPLY_SHARE;
  }

  /** The reply that the session wrote last waits for `batch`; 0 for none. */
  hold(batch: number, replies: 0 | 1, isRead = false): void {
    const { call } = this.#connection;
    this.held.hold(batch > this.#host.node.agreedBatch ? batch : 0, call.replyBegin, replies, isRead);
    // At once: the batch may end before this turn does.
    if (this.held.any) this.#host.waits(this.#connection);
  }

  /** Every batch up to this one is durable. Returns whether that freed anything. */
  release(batch: number): boolean {
    return this.held.release(batch);
  }

  /**
   * The batch was refused: each of its replies becomes an error. Returns whether there were any. `isAbove`: so do those of all batches above it, because nobody can tell
   * what becomes of them.
   */
  refuse(batch: number, isAbove: boolean): boolean {
    const voided = isAbove ? this.held.refuseAbove(batch) : this.held.refuse(batch);
    if (voided === undefined) return false;
    this.reply.end = voided.from;
    for (let left = voided.replies; left > 0; left -= 1) {
      this.reply.error(isAbove ? abandonedReply(this.held.wasRead(left)) : DISK_FULL);
    }
    this.#connection.call.replyBegin = this.reply.end;
    return true;
  }

  /** Gives the socket what may leave. */
  send(): void {
    const bytes = this.held.freeBytes(this.reply.end);
    if (bytes === 0) return;
    const socket = this.#socket;
    const sentBytes = writeNow(socket, this.reply.bytes, bytes);
    if (sentBytes < bytes) socket.write(this.reply.bytes.subarray(sentBytes, bytes));
    this.#host.info.traffic.outputBytes += bytes;
    const isLent = sentBytes < bytes && socket.writableLength > 0;
    // When the kernel took it all at once the array is ours again.
    this.reply.discard(bytes, isLent);
    this.held.shift(bytes);
    this.#connection.call.replyBegin -= bytes;
    this.isBlocked = sentBytes < bytes && socket.writableNeedDrain;
    if (isLent || this.#unsent.bytes > 0) this.count(!isLent);
  }

  /** The client has taken everything. */
  drained(): void {
    this.isBlocked = false;
    this.reply.returned();
    this.count(true);
  }

  /** Notes how much the client has not taken; `moved`: because it took something. */
  count(moved: boolean): void {
    this.#unsent.set(this.#connection.unsentBytes, moved);
  }

  /** The connection is over. */
  drop(): void {
    this.reply.returned();
    this.#unsent.set(0, false);
  }
}
