/**
 * The in-memory socket between an HTTP connection and the RESP connection that runs its commands. HTTP requests thereby
 * take the same path as all other commands: permissions, routing, the wait for the disk, blocking, overload protection,
 * statistics and shutdown.
 *
 * 1. At most one batch of commands is in progress.
 * 2. Every batch is settled, with one reply for each command or with an `HttpError`.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { assert } from '@torc/base/assert';
import { CodecError } from '@torc/base/errors';
import type { Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder, type ReplyLimits } from '@torc/wire/resp/reply-decoder';
import type { ClientSocket } from '../net/client-socket.ts';
import { HttpError } from './http-error.ts';
import { MAX_REPLY_BYTES } from './limits.ts';

/** The arguments of a command. Strings are sent as UTF-8. */
export type CommandArguments = readonly (string | Uint8Array)[];

export interface InMemoryClientSocketListener {
  /** Reports the size of the replies that wait for the rest of their batch. */
  onBufferedBytes(bytes: number): void;
  /** Called when the link takes no more commands. */
  ended(): void;
}

interface Batch {
  readonly count: number;
  readonly replies: Reply[];
  bytes: number;
  resolve(replies: Reply[]): void;
  reject(error: HttpError): void;
}

/** The sender is this node, so only the total size needs a limit. Scripts can nest their replies deeply. */
const REPLY_LIMITS: ReplyLimits = {
  bulkBytes: MAX_REPLY_BYTES,
  lineBytes: MAX_REPLY_BYTES,
  items: MAX_REPLY_BYTES,
  depth: 1000,
  replyBytes: MAX_REPLY_BYTES,
};

/** A decoder's buffer never shrinks, so the decoder is replaced after a batch of this size. */
const KEPT_DECODER_BYTES = 8 * 1024;

/** The longest line that announces an array or a bulk string: its type, eight digits and CRLF. */
const MAX_HEAD_BYTES = 11;
const CRLF = 0x0d0a;

export class InMemoryClientSocket extends EventEmitter implements ClientSocket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly localAddress: string | undefined;
  readonly localPort: number | undefined;
  readonly writableLength = 0;
  readonly writableNeedDrain = false;
  writableEnded = false;
  destroyed = false;
  readonly #socket: Socket;
  readonly #listener: InMemoryClientSocketListener;
  #decoder: ReplyDecoder | undefined;
  #batch: Batch | undefined;

  constructor(socket: Socket, listener: InMemoryClientSocketListener) {
    super();
    this.remoteAddress = socket.remoteAddress;
    this.remotePort = socket.remotePort;
    this.localAddress = socket.localAddress;
    this.localPort = socket.localPort;
    this.#socket = socket;
    this.#listener = listener;
    socket.once('close', () => {
      this.destroyed = true;
      this.end();
      this.emit('close');
    });
  }

  get isBusy(): boolean {
    return this.#batch !== undefined;
  }

  /** Runs at least one command, and resolves with the replies. */
  send(commands: readonly CommandArguments[]): Promise<Reply[]> {
    assert(this.#batch === undefined && commands.length > 0, 'a link runs one batch of commands at a time');
    return new Promise((resolve, reject) => {
      if (this.writableEnded || this.destroyed) {
        return reject(new HttpError('UNAVAILABLE', 'the node is stopping: nothing was run; retry on another node'));
      }
      this.#batch = { count: commands.length, replies: [], bytes: 0, resolve, reject };
      this.emit('data', encode(commands));
    });
  }

  /** Takes replies from the RESP connection. */
  write(bytes: Uint8Array): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    batch.bytes += bytes.length;
    if (batch.bytes > MAX_REPLY_BYTES || !this.#decode(bytes, batch.replies)) {
      return this.abort(
        new HttpError(
          'TOOLARGE',
          `the replies exceed ${MAX_REPLY_BYTES} bytes or are nested too deeply; the commands may have run: ask for less in one request`,
        ),
      );
    }
    if (batch.replies.length < batch.count) return this.#listener.onBufferedBytes(batch.bytes);
    this.#batch = undefined;
    if (batch.bytes > KEPT_DECODER_BYTES) this.#decoder = undefined;
    this.#listener.onBufferedBytes(0);
    batch.resolve(batch.replies);
  }

  /** Fails the batch in progress with `error`, and stops its remaining commands. The link cannot be used afterwards. */
  abort(error: HttpError): void {
    this.#batch?.reject(error);
    this.#batch = undefined;
    // This frees the RESP connection. It is postponed, because that connection may be in the middle of a command.
    queueMicrotask(() => this.emit('close'));
    this.end();
  }

  end(): void {
    if (this.writableEnded) return;
    this.writableEnded = true;
    this.#batch?.reject(new HttpError('UNKNOWN', 'the connection was closed before all commands had replied'));
    this.#batch = undefined;
    this.#decoder = undefined;
    this.#listener.onBufferedBytes(0);
    this.#listener.ended();
  }

  destroy(): void {
    this.destroyed = true;
    this.#socket.destroy();
  }

  /** A batch is delivered whole, so there is no flow to control. */
  pause(): void {}

  resume(): void {}

  setNoDelay(isOn: boolean): void {
    this.#socket.setNoDelay(isOn);
  }

  /** Returns false if a reply exceeds the decoder's limits. */
  #decode(bytes: Uint8Array, replies: Reply[]): boolean {
    const decoder = (this.#decoder ??= new ReplyDecoder(REPLY_LIMITS));
    decoder.push(bytes);
    try {
      for (let reply = decoder.next(); reply !== undefined; reply = decoder.next()) replies.push(reply);
      return true;
    } catch (error) {
      if (error instanceof CodecError) return false;
      throw error;
    }
  }
}

/** Returns a plain `Uint8Array` from Node's buffer pool. Most requests are too small for an allocation of their own. */
function encode(commands: readonly CommandArguments[]): Uint8Array {
  let size = 0;
  for (const args of commands) {
    size += MAX_HEAD_BYTES;
    for (const arg of args) size += MAX_HEAD_BYTES + Buffer.byteLength(arg) + 2;
  }
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const args of commands) {
    at = putLine(bytes, at, '*', args.length);
    for (const arg of args) {
      const length = Buffer.byteLength(arg);
      at = putLine(bytes, at, '$', length);
      if (typeof arg === 'string') bytes.write(arg, at);
      else bytes.set(arg, at);
      at = bytes.writeUInt16BE(CRLF, at + length);
    }
  }
  return new Uint8Array(bytes.buffer, bytes.byteOffset, at);
}

function putLine(bytes: Buffer, start: number, type: '*' | '$', count: number): number {
  const digits = String(count);
  bytes[start] = type.charCodeAt(0);
  for (let index = 0; index < digits.length; index += 1) bytes[start + 1 + index] = digits.charCodeAt(index);
  return bytes.writeUInt16BE(CRLF, start + 1 + digits.length);
}
