/**
 * Keeps a connection's replies in the order of its commands. A reply that is written on this node goes straight to the
 * output (`reply-output.ts`), unless earlier commands are pending at other nodes. It is then queued behind them.
 */
import type { ConnectionParts } from './connection-parts.ts';
import type { DeferredFlushConnection } from './deferred-flushes.ts';
import { REPLY_FLUSH_THRESHOLD_BYTES } from './reply-output.ts';

/** While later replies are still pending at other nodes, the ready ones are buffered up to this size and then sent. */
const DEFERRED_BYTES = 16 * 1024;

export class ReplySequencer implements DeferredFlushConnection {
  isDeferred = false;
  /** Whether replies from other nodes are ready, but the buffer is full of earlier replies that wait for a commit. */
  needsRoom = false;
  #isFlushDue = false;
  readonly #parts: ConnectionParts;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
  }

  /** Takes the reply that a command has just written, and holds it until the command's writes are committed. */
  commandReplied(isRead: boolean): void {
    const { call, host, output, ring } = this.#parts;
    const { reply, session } = call;
    if (!session.isLivePage) host.info.totalCommands += 1;
    if (session.replies !== 'on') session.suppressReply(call.replyBegin);
    if (call.wroteHint) ring.lineHinted(call.replyBegin);
    else if (ring.any) ring.line(call.replyBegin, call.waitBatch, isRead);
    const replies = reply.end > call.replyBegin ? 1 : 0;
    if (!output.held.sharesLastWait(call.waitBatch, replies, isRead)) output.hold(call.waitBatch, replies, isRead);
    if (session.outbox.size > 0) output.holdMessages();
    session.tracking?.end();
  }

  /** Takes the errors that have just been written for `count` commands that did not run. */
  commandsRejected(count: number): void {
    const { call, output, ring } = this.#parts;
    if (ring.any) ring.line(call.replyBegin, 0, false, count);
    else for (let i = 0; i < count; i += 1) output.hold(0, 1);
    call.session.tracking?.end();
  }

  /** Replies with an error in place of the next command. */
  error(text: string): void {
    const { call } = this.#parts;
    call.replyBegin = call.reply.end;
    call.reply.error(text);
    this.commandsRejected(1);
  }

  /** Sends an unsolicited message after the replies so far. Must not be called while a command is running. */
  push(bytes: Uint8Array): void {
    const { call, connection, host, ring } = this.#parts;
    call.replyBegin = call.reply.end;
    call.reply.raw(bytes);
    if (ring.any) ring.line(call.replyBegin, 0, false, 0);
    host.scheduler.sendLater(connection);
  }

  /**
   * Tells the client that this node is about to be removed from the ring, with an `SMIGRATED` push message between two
   * replies. Does nothing if the client does not support that message.
   */
  announceDeparture(): void {
    const { call, connection, host, ring } = this.#parts;
    const notice = call.session.closing ? undefined : ring.departure.notice(call);
    if (notice === undefined) return;
    call.replyBegin = call.reply.end;
    notice(call.reply);
    host.scheduler.sendLater(connection);
  }

  /**
   * Moves the queued replies that are next in order to the output, which the caller must then flush. Returns false if
   * the rest must wait for a commit.
   */
  writeQueued(): boolean {
    const { connection, output, ring } = this.#parts;
    while (!output.isBehind && ring.drain(REPLY_FLUSH_THRESHOLD_BYTES)) {
      connection.session.tracking?.pending.repliesWritten();
      connection.flush();
      this.needsRoom = output.reply.end >= REPLY_FLUSH_THRESHOLD_BYTES;
      if (this.needsRoom) return false;
    }
    if (connection.session.tracking !== undefined) output.addInvalidations(connection.session.tracking);
    // If the reply buffer is full, flush it now instead of waiting for the next commit. A full buffer stops this
    // connection's commands, so there may be no further write, and therefore no commit to trigger the flush.
    if (output.reply.end >= REPLY_FLUSH_THRESHOLD_BYTES) connection.flush();
    return true;
  }

  /** Delays a flush if more replies to the same pipeline are about to arrive. Returns whether it did. */
  deferFlush(): boolean {
    const { host, output, ring } = this.#parts;
    if (ring.any && ring.isMidPipeline && output.reply.end < DEFERRED_BYTES && !this.#isFlushDue) {
      if (output.reply.end > 0) host.deferred.add(this);
      return true;
    }
    this.#isFlushDue = false;
    return false;
  }

  endDeferral(): void {
    const { connection, host, output } = this.#parts;
    this.isDeferred = false;
    this.#isFlushDue = output.reply.end > 0;
    if (this.#isFlushDue) host.scheduler.sendLater(connection);
  }
}
