/**
 * A connection to a Redis or Valkey server. It reads only on demand, so a slow target slows the server's sending down,
 * and a snapshot or a long reply can be consumed in chunks. That is why it is not a `ClientConnection`, which decodes
 * everything as it arrives.
 */
import { connect, type Socket } from 'node:net';
import process from 'node:process';
import { addAbortSignal } from 'node:stream';
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { type Credentials, isAuthError, connectionSetupOf } from '@torc/client/connection/setup';
import { socketErrorText, openTlsSocket } from '@torc/client/socket';
import { OVERSIZED_STRING_SENTINEL } from '@torc/rdb/read/input';
import { lookupHost } from '@torc/server/net/host-resolver';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder, type ReplyLimits } from '@torc/wire/resp/reply-decoder';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import type { CommandArgument } from '../target/command-buffer.ts';

export interface SourceServer {
  readonly host: string;
  readonly port: number;
  readonly credentials: Credentials;
  /** A fallback without the TLS server name, used if the certificate does not match that name. */
  readonly byAddress?: SourceServer;
}

/** The connection could not be made, or has ended. */
export class SourceConnectionError extends ImportError {}

/** The source is running a long script, or loading its data. Like a lost connection, this is worth a retry. */
class SourceBusy extends SourceConnectionError {}

const CONNECT_MS = 10_000;
/** A master pings its replicas every ten seconds by default. */
const SILENCE_MS = 60_000;
const MAX_LINE_BYTES = 64 * 1024;
/** A reply is as large as the key that was asked for. */
const REPLY_LIMITS: ReplyLimits = {
  bulkBytes: 16 * 1024 * 1024,
  oversizedBulk: OVERSIZED_STRING_SENTINEL,
  lineBytes: MAX_LINE_BYTES,
  items: Number.POSITIVE_INFINITY,
  depth: 16,
  replyBytes: Number.POSITIVE_INFINITY,
};
const LF = 0x0a;
const WRONG_NAME = 'does not match';

export class ServerConnection {
  readonly address: string;
  receivedBytes = 0;
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #decoder = new ReplyDecoder(REPLY_LIMITS);
  #unread: Uint8Array = new Uint8Array(0);
  #silenceMs = CONNECT_MS;
  /** The database that `attemptSelect` has chosen. */
  #db = 0;
  /** The promise for the last pipelined reply. The next reply is read after it, which keeps them in order. */
  #lastReply: Promise<unknown> = Promise.resolve();

  private constructor({ host, port, credentials: { tls } }: SourceServer) {
    const options = { host, port, lookup: lookupHost };
    this.address = formatHostPort(host, port);
    this.#socket = (tls === undefined ? connect(options) : openTlsSocket(options, tls)).setNoDelay(true);
    // The next read reports the error.
    this.#socket.on('error', () => {});
    this.#chunks = this.#socket[Symbol.asyncIterator]();
  }

  /** Connects and logs in. */
  static async open(server: SourceServer): Promise<ServerConnection> {
    const connection = new ServerConnection(server);
    try {
      for (const request of [...connectionSetupOf(server.credentials, 0).requests, encodeRespCommand(['PING'])]) {
        connection.write(request);
        connection.require('the login', await connection.reply());
      }
    } catch (error) {
      connection.close();
      if (!(error instanceof SourceConnectionError) || error instanceof SourceBusy) throw error;
      if (server.byAddress !== undefined && error.message.includes(WRONG_NAME))
        return ServerConnection.open(server.byAddress);
      throw new SourceConnectionError(`${error.message}: ${adviceOn(error, server)}`);
    }
    connection.#silenceMs = SILENCE_MS;
    return connection;
  }

  write(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  send(...words: readonly CommandArgument[]): void {
    this.write(encodeRespCommand(words));
  }

  /** An error reply is returned. */
  attempt(...words: readonly CommandArgument[]): Promise<Reply> {
    this.send(...words);
    return this.reply();
  }

  /**
   * Like `attempt`, but may be called concurrently. Commands from the same tick are sent in one write. No other method
   * may read from the connection while these replies are pending.
   */
  pipelined(words: readonly CommandArgument[]): Promise<Reply> {
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.write(encodeRespCommand(words));
    const reply = this.#lastReply.then(() => this.reply());
    this.#lastReply = reply;
    return reply;
  }

  /** Sends nothing if the database is selected already, because a proxy may lack SELECT. */
  async attemptSelect(db: number): Promise<Reply> {
    const reply = db === this.#db ? 'OK' : await this.attempt('SELECT', String(db));
    if (!(reply instanceof ErrorReply)) this.#db = db;
    return reply;
  }

  /** Returns the keys of a command, or `undefined` if the source cannot name them. */
  async keysOf(command: readonly Uint8Array[]): Promise<readonly Uint8Array[] | undefined> {
    // A command may have more arguments than a function call can take.
    this.write(encodeRespCommand(['COMMAND', 'GETKEYS', ...command]));
    const reply = await this.reply();
    if (isBusy(reply)) this.require('COMMAND', reply);
    return Array.isArray(reply) ? (reply as Uint8Array[]) : undefined;
  }

  /** An error reply is thrown. */
  async ask(name: string, ...args: readonly CommandArgument[]): Promise<Reply> {
    return this.require(name, await this.attempt(name, ...args));
  }

  require(subject: string, reply: Reply): Reply {
    if (!(reply instanceof ErrorReply)) return reply;
    const isLogin = isAuthError(reply.text) && reply.code !== 'NOPERM';
    const advice = isLogin ? ': check the user in the URL, and --source-password-file or TORC_SOURCE_PASSWORD' : '';
    const text = stripControlCharacters(reply.text).replace(/\.$/, '');
    const message = `the source ${this.address} refused ${subject}: ${text}${advice}`;
    throw isBusy(reply) ? new SourceBusy(message) : new ImportError(message);
  }

  /** Reads a reply. A string above the size limit is skipped, and returned as `OVERSIZED_STRING_SENTINEL`. */
  async reply(): Promise<Reply> {
    let chunk = await this.chunk();
    // A server sends empty lines while it prepares its reply to PSYNC.
    while (chunk[0] === LF) chunk = chunk.length > 1 ? chunk.subarray(1) : await this.chunk();
    try {
      let read = this.#decoder.readFrom(chunk);
      while (read === undefined) read = this.#decoder.readFrom(await this.chunk());
      this.unread(read.rest);
      return read.reply;
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new ImportError(`${this.address} does not answer like Redis: check the port, and use rediss:// for TLS`);
    }
  }

  /** Reads only the header of a bulk string or an array, and returns its length, or -1 for null. */
  async length(): Promise<number | ErrorReply> {
    const line = await this.line();
    if (line.startsWith('-')) return new ErrorReply(line.slice(1));
    if (/^[*$]-?\d+$/.test(line)) return Number(line.slice(1));
    throw new ImportError(`${this.address} does not answer like Redis: check the port`);
  }

  /** Reads the next line that is not empty. A server sends empty ones while it prepares a snapshot. */
  async line(): Promise<string> {
    let line = '';
    while (line.length <= MAX_LINE_BYTES) {
      const chunk = await this.chunk();
      const end = chunk.indexOf(LF);
      line += latin1Text(chunk, 0, end < 0 ? chunk.length : end);
      if (end < 0) continue;
      this.unread(chunk.subarray(end + 1));
      if (line !== '') return line.replace(/\r$/, '');
    }
    throw new ImportError(`${this.address} does not answer like Redis: check the port`);
  }

  async bytes(sizeBytes: number): Promise<Uint8Array> {
    const unread = this.#unread;
    if (sizeBytes <= unread.length) {
      this.#unread = unread.subarray(sizeBytes);
      return unread.subarray(0, sizeBytes);
    }
    return Buffer.concat(await Array.fromAsync(this.chunks(sizeBytes)));
  }

  /** Reads exactly `sizeBytes`, as they arrive. */
  async *chunks(sizeBytes: number): AsyncGenerator<Uint8Array> {
    for (let left = sizeBytes; left > 0;) {
      const chunk = await this.chunk();
      this.unread(chunk.subarray(left));
      yield chunk.subarray(0, left);
      left -= chunk.length;
    }
  }

  /** Reads whatever has arrived, and at least one byte. */
  async chunk(): Promise<Uint8Array> {
    const unread = this.#unread;
    this.#unread = unread.subarray(unread.length);
    if (unread.length > 0) return unread;
    const timer = setTimeout(() => this.#socket.destroy(new Error('it does not respond')), this.#silenceMs);
    let why = 'it closed the connection';
    try {
      const next = await this.#chunks.next();
      if (next.done !== true) {
        this.receivedBytes += next.value.length;
        // A plain view has a faster `subarray` than a Buffer.
        return new Uint8Array(next.value.buffer, next.value.byteOffset, next.value.length);
      }
    } catch (error) {
      why = socketErrorText(error as Error);
    } finally {
      clearTimeout(timer);
    }
    throw new SourceConnectionError(
      `the connection to the source ${this.address} failed: ${stripControlCharacters(why)}`,
    );
  }

  /** Puts back the end of the latest chunk. */
  unread(rest: Uint8Array): void {
    this.#unread = rest;
  }

  closeOn(stop: AbortSignal): void {
    addAbortSignal(stop, this.#socket);
  }

  close(): void {
    this.#socket.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function isBusy(reply: Reply): boolean {
  return reply instanceof ErrorReply && (reply.code === 'BUSY' || reply.code === 'LOADING');
}

/** Guesses why a new connection has failed. */
function adviceOn({ message }: SourceConnectionError, { credentials: { tls } }: SourceServer): string {
  if (/ECONNREFUSED|ENOTFOUND|EAI_|UNREACH/.test(message)) return 'check the host and the port in its URL';
  if (tls === undefined) return 'check the port, and use rediss:// if it has TLS';
  if (/self.signed|unable to (verify|get)/.test(message)) return 'pass its CA certificate with --source-tls-ca';
  if (message.includes(WRONG_NAME)) return 'pass a name that is in its certificate with --source-tls-servername';
  if (/wrong version|packet length|does not respond/.test(message)) return 'use redis:// if that port has no TLS';
  return 'it may require a client certificate, so pass --source-tls-cert and --source-tls-key';
}
