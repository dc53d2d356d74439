/**
 * The client's end of a RESP connection: it sends the setup requests, decodes the replies, and reports the end once.
 * Its owner matches replies to requests, and sets timeouts. The socket is a port, so this file does no I/O.
 *
 * 1. The connection is ready only when all setup requests have succeeded. An owner that waits for that cannot send a
 *    command to the wrong database after a failed SELECT.
 * 2. `ended` is the last event. Replies that were already received are dropped.
 */
import { concatBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { type BulkCopier, DEFAULT_REPLY_LIMITS, ReplyDecoder } from './reply-decoder.ts';
import { ErrorReply, PushReply, type Reply } from './reply.ts';

export interface ClientSocketEvents {
  opened(): void;
  /** `bytes` is valid only during the call. */
  data(bytes: Uint8Array): void;
  /** Called exactly once, as the last event, even if the connection never opened. */
  closed(why: string): void;
}

export interface ClientSocket {
  /** Sends the bytes. The caller must not modify `bytes` afterwards. */
  write(bytes: Uint8Array): void;
  /** Closes the connection. A `closed` event follows. */
  destroy(): void;
}

export type ConnectionEnd =
  | { readonly kind: 'closed'; readonly why: string }
  /** A setup request failed. `why` is the error reply. */
  | { readonly kind: 'refused'; readonly why: string }
  | { readonly kind: 'malformed'; readonly why: string; readonly cause: CodecError };

export interface ClientConnectionEvents {
  ready(): void;
  /** Called for each chunk of input, before the replies in it. */
  received?(sizeBytes: number): void;
  /** Called for each reply, except setup replies and push messages. A `CodecError` from it ends the connection. */
  reply(reply: Reply): void;
  push?(push: PushReply): void;
  ended(end: ConnectionEnd): void;
}

export class ClientConnection {
  readonly #socket: ClientSocket;
  readonly #events: ClientConnectionEvents;
  readonly #decoder: ReplyDecoder;
  #pendingSetupCount: number;
  #wasReady = false;
  #end: ConnectionEnd | undefined;

  /** `dial` must not invoke an event synchronously. Each element of `setup` is one encoded command. */
  constructor(
    dial: (events: ClientSocketEvents) => ClientSocket,
    setup: readonly Uint8Array[],
    events: ClientConnectionEvents,
    copy?: BulkCopier,
  ) {
    this.#decoder = new ReplyDecoder(DEFAULT_REPLY_LIMITS, copy);
    this.#events = events;
    this.#pendingSetupCount = setup.length;
    this.#socket = dial({
      opened: () => (setup.length === 0 ? this.#becomeReady() : this.write(concatBytes(setup))),
      data: (bytes) => this.#receive(bytes),
      closed: (why) => this.#report({ kind: 'closed', why }),
    });
  }

  /** Whether the setup has succeeded. It stays true after the end. */
  get wasReady(): boolean {
    return this.#wasReady;
  }

  get end(): ConnectionEnd | undefined {
    return this.#end;
  }

  /** The caller must not modify `bytes` afterwards. */
  write(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  /** Ends the connection. `ended` is called before this returns, unless it has been called already. */
  close(why: string): void {
    this.#abort({ kind: 'closed', why });
  }

  /** Closes the socket. `ended` follows in a later turn, with the socket's own reason. */
  destroy(): void {
    this.#socket.destroy();
  }

  #becomeReady(): void {
    if (this.#end !== undefined) return;
    this.#wasReady = true;
    this.#events.ready();
  }

  #receive(bytes: Uint8Array): void {
    if (this.#end !== undefined) return;
    this.#events.received?.(bytes.length);
    try {
      this.#decoder.push(bytes);
      while (this.#end === undefined) {
        const reply = this.#decoder.next();
        if (reply === undefined) return;
        if (reply instanceof PushReply) this.#events.push?.(reply);
        else if (this.#wasReady) this.#events.reply(reply);
        else if (reply instanceof ErrorReply) this.#abort({ kind: 'refused', why: reply.text });
        else if ((this.#pendingSetupCount -= 1) === 0) this.#becomeReady();
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#abort({ kind: 'malformed', why: error.message, cause: error });
    }
  }

  #abort(end: ConnectionEnd): void {
    if (this.#end !== undefined) return;
    this.#report(end);
    this.#socket.destroy();
  }

  #report(end: ConnectionEnd): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    this.#events.ended(end);
  }
}
