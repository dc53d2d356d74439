/**
 * Ends a connection: at shutdown, after an error or an exceeded limit, or when the client has closed its side. In each
 * case `Session.closing` stops further commands, and the socket is closed once no reply is outstanding.
 */
import { COMMAND_READY } from '@torc/wire/resp/decoder';
import { MAX_BYTES_BEFORE_LOGIN } from '@torc/commands/admin/clients/client-authenticator';
import * as errors from './connection-errors.ts';
import type { ConnectionParts } from './connection-parts.ts';
import type { FlowControl } from './flow-control.ts';
import { lingeringClose } from './lingering-close.ts';
import type { ReplySequencer } from './reply-sequencer.ts';

/**
 * During shutdown, new commands get the `NODE_STOPPING_ERROR` error. Once a connection has this many bytes of such
 * errors, its further commands get no reply.
 */
const MAX_REFUSAL_BYTES: number = 1024 * 1024;

export class ConnectionCloser {
  /** Whether `finish` is ending the connection, so that new commands are rejected instead of being discarded. */
  isFinishing = false;
  /** Whether the client has closed its side. */
  hasInputEnded = false;
  #isLeavingMaster = false;
  #refusal: string = errors.NODE_STOPPING_ERROR;
  #refusalBytes = 0;
  /** Bytes received while unauthenticated. */
  #anonymousBytes = 0;
  readonly #parts: ConnectionParts;
  readonly #flow: FlowControl;
  readonly #replies: ReplySequencer;

  constructor(parts: ConnectionParts, flow: FlowControl, replies: ReplySequencer) {
    this.#parts = parts;
    this.#flow = flow;
    this.#replies = replies;
  }

  get hasPendingReplies(): boolean {
    const { blocked, dispatcher, output, ring } = this.#parts;
    return output.holds || ring.any || dispatcher.isUnderWay || blocked.isActive;
  }

  /** Closes the socket if the connection is ending and all its replies have been sent. */
  closeIfDone(): void {
    const { call, socket } = this.#parts;
    const isEnding = call.session.closing || (this.hasInputEnded && !this.#flow.isPaused);
    if (!isEnding || this.hasPendingReplies) return;
    call.session.closing = true;
    if (!socket.writableEnded) lingeringClose(socket);
  }

  /** Begins the shutdown. The connection is closed after replying to the commands in progress. */
  finish(): void {
    const { blocked, call, connection, dispatcher } = this.#parts;
    if (call.session.closing) return;
    this.isFinishing = true;
    // A command that only waits for its turn still runs, so that a client without a pipeline gets no error.
    if (this.#flow.state === 'awaiting-turn') connection.resume();
    // That command may have been QUIT, or malformed.
    this.isFinishing = !call.session.closing;
    if (!this.isFinishing) return;
    call.session.closing = true;
    if (blocked.isActive && this.#isLeavingMaster) blocked.end(errors.NO_LONGER_MASTER_ERROR);
    else if (blocked.isActive) blocked.stop();
    else if (!dispatcher.isUnderWay) this.refuseRest();
  }

  /**
   * Like `finish`, on a node that is no longer Sentinel's master. Commands that have not started get no error, because
   * libraries repeat only unanswered commands at the new master.
   */
  leaveFormerMaster(): void {
    if (this.#parts.call.session.closing) return;
    this.#isLeavingMaster = true;
    this.finish();
  }

  /** Like `finish`, for a client that has departed. Its waiting command is cancelled, unless that is too late. */
  withdrawCommands(): void {
    const { call, dispatcher } = this.#parts;
    if (call.session.closing && !this.isFinishing) return;
    this.#refusal = errors.CLIENT_DEPARTED_ERROR;
    call.session.closing = true;
    // While `isFinishing` is set, the end of the wait would run the command.
    this.isFinishing = false;
    dispatcher.cancel();
    this.isFinishing = true;
    if (!dispatcher.isUnderWay) this.refuseRest();
  }

  /** Rejects the complete commands that have not started, so the client can send them to another node. */
  refuseRest(): void {
    const { call, connection, input } = this.#parts;
    const { reply, session } = call;
    call.replyBegin = reply.end;
    const maxEnd = reply.end + MAX_REFUSAL_BYTES - this.#refusalBytes;
    let count = 0;
    while (reply.end < maxEnd && input.next() === COMMAND_READY) {
      if (session.replies !== 'on' || this.#isLeavingMaster) continue;
      reply.error(this.#refusal);
      count += 1;
    }
    this.#refusalBytes += reply.end - call.replyBegin;
    // The errors are passed on together, so that they take one place in the queue behind forwarded commands.
    if (count > 0) this.#replies.commandsRejected(count);
    input.keep();
    if (this.#refusalBytes >= MAX_REFUSAL_BYTES) this.#discardInput();
    this.#flow.stopCommands();
    if (!this.hasPendingReplies) connection.flush();
  }

  protocolError(): void {
    const { call, host, input } = this.#parts;
    host.info.protocolErrors += 1;
    call.session.closing = true;
    this.#replies.error(`ERR ${input.decoder.problem}`);
  }

  /**
   * Limits the bytes that a client may send before it authenticates. The check runs after the commands from a socket
   * read have been executed. A client can therefore send AUTH and a long pipeline together without exceeding the limit.
   */
  limitAnonymous(length: number): void {
    const { call, host, output } = this.#parts;
    this.#anonymousBytes = call.session.account === undefined ? this.#anonymousBytes + length : 0;
    // Do not enforce the limit on unauthenticated input while received commands are waiting to run, because one of them
    // may be AUTH. The client cannot exploit this to make the input buffer grow, because the socket is paused
    // meanwhile. If the output is blocked, the socket is still being read, so the limit is enforced.
    const mayYetLogIn = this.#flow.isPaused && !output.isBlocked;
    if (this.#anonymousBytes <= MAX_BYTES_BEFORE_LOGIN || mayYetLogIn || call.session.closing) return;
    host.info.protocolErrors += 1;
    this.#endWith(errors.TOO_MUCH_INPUT_BEFORE_AUTH_ERROR);
  }

  /** Ends the wait of a blocking command if its client has left, or can no longer be seen to leave. */
  limitBlocked(): void {
    const { blocked, host, input } = this.#parts;
    if (this.hasInputEnded) this.#abandonWait();
    else if (input.waitingBytes >= host.maxWaitingBytes) blocked.end(errors.INPUT_FULL_WHILE_BLOCKED_ERROR);
  }

  /** Frees the buffered input. The client gets an error, and the connection is closed. */
  evictInput(): true {
    const { connection, host, input } = this.#parts;
    const isBehind = input.waitingBytes > 0;
    host.onEvicted(connection, isBehind ? 'sends-without-reading' : 'half-sent', input.heldBytes);
    this.#endWith(isBehind ? errors.EVICTED_FOR_UNREAD_REPLIES_ERROR : errors.EVICTED_FOR_INCOMPLETE_COMMAND_ERROR);
    return true;
  }

  /** Called when the client has closed its side. `departure-detector.ts` decides whether its commands still run. */
  inputEnded(): void {
    const { blocked, connection } = this.#parts;
    this.hasInputEnded = true;
    if (this.#flow.departure.onClosed() && this.#flow.isPaused && !blocked.isActive) return this.withdrawCommands();
    // The client may be gone, so a blocking command must not take anything more.
    if (blocked.isWaiting) this.#abandonWait();
    else blocked.abandon();
    if (!this.hasPendingReplies && !this.#flow.isPaused) connection.flush();
  }

  socketClosed(): void {
    const { blocked, call, connection, dispatcher, host, output } = this.#parts;
    this.#flow.departure.onClosed();
    // Setting `closing` also cancels any long-running command of this connection.
    call.session.closing = true;
    this.#flow.socketClosed();
    host.info.access.end(call.session);
    this.#discardInput();
    blocked.end();
    output.drop();
    output.closeInbox();
    dispatcher.cancel();
    host.onClosed(connection);
  }

  /** Discards the commands that have not started, and closes the connection after the replies to the others. */
  endSilently(): void {
    const { call, connection, host } = this.#parts;
    this.#discardInput();
    call.session.closing = true;
    host.scheduler.sendLater(connection);
    this.#flow.stopCommands();
  }

  /** As in Redis, neither the blocking command nor a later one gets a reply. An element already taken is still sent. */
  #abandonWait(): void {
    this.endSilently();
    this.#parts.blocked.abandon();
  }

  #endWith(error: string): void {
    const { blocked } = this.#parts;
    this.endSilently();
    if (blocked.isActive) blocked.end(error);
    else this.#replies.error(error);
  }

  #discardInput(): void {
    this.isFinishing = false;
    this.#parts.input.drop();
    this.#parts.call.session.transaction = undefined;
  }
}
