/**
 * A minimal Redis client on a plain socket, for tests that inspect bytes, pipeline by hand, or misbehave. Callbacks
 * fire in the order in which the commands were sent, as the protocol guarantees.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { ReplyReader, type Reply } from './reply-reader.ts';

type Argument = string | Uint8Array;

const connectLimitMs = 60_000;
const replyLimitMs = 60_000;

export class RawRespClient implements Disposable {
  readonly socket: Socket;
  /** Resolves when the connection closes, with the error that closed it, if any. */
  readonly closed: Promise<Error | undefined>;
  readonly #reader = new ReplyReader();
  readonly #waiting: ((reply: Reply | Error) => void)[] = [];
  #answered = 0;
  #error: Error | undefined;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('error', (error) => (this.#error = error));
    this.closed = new Promise((resolve) => socket.on('close', () => resolve(this.#error)));
    void this.closed.then((error) => this.#abandon(error ?? new Error('the connection closed')));
  }

  static async connect(port: number, options: { halfOpen?: boolean } = {}): Promise<RawRespClient> {
    const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: options.halfOpen ?? false });
    const client = new RawRespClient(socket);
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectLimitMs) });
    return client;
  }

  static async connectTls(port: number, options: ConnectionOptions): Promise<RawRespClient> {
    const socket = connectTls({ host: '127.0.0.1', port, ...options });
    const client = new RawRespClient(socket);
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(connectLimitMs) });
    return client;
  }

  /** Sends one command and resolves to its reply, even an error reply. Rejects on a lost connection or a timeout. */
  command(...args: readonly Argument[]): Promise<Reply> {
    return this.send(encodeCommandAsResp(args));
  }

  /** Sends raw bytes, and resolves to the next reply that no earlier request is waiting for. */
  send(bytes: Argument): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no reply within ${replyLimitMs} ms`)), replyLimitMs);
      this.request(bytes, (reply) => {
        clearTimeout(timer);
        if (reply instanceof Error) reject(reply);
        else resolve(reply);
      });
    });
  }

  /** Sends the raw bytes of `count` commands, and resolves to their replies. There is no timeout. */
  sendMany(bytes: Argument, count: number): Promise<Reply[]> {
    return new Promise((resolve, reject) => {
      const replies: Reply[] = [];
      const take = (reply: Reply | Error): void => {
        if (reply instanceof Error) reject(reply);
        else if (replies.push(reply) === count) resolve(replies);
      };
      for (let n = 1; n < count; n++) this.#waiting.push(take);
      this.request(bytes, take);
    });
  }

  /**
   * Sends raw bytes and passes the reply to `onReply`. It is cheaper than `send`, and has no timeout. If the connection
   * is lost before the reply arrives, `onReply` gets an `Error`.
   */
  request(bytes: Argument, onReply: (reply: Reply | Error) => void): void {
    this.#waiting.push(onReply);
    this.socket.write(bytes);
  }

  /** The number of commands that are waiting for a reply. */
  get pending(): number {
    return this.#waiting.length - this.#answered;
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #take(chunk: Buffer): void {
    try {
      this.#reader.push(chunk);
      for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
        const waiter = this.#waiting[this.#answered];
        if (waiter === undefined) throw new Error(`unexpected reply: ${JSON.stringify(reply)}`);
        this.#answered += 1;
        if (this.#answered === this.#waiting.length) this.#answered = this.#waiting.length = 0;
        waiter(reply);
      }
    } catch (error) {
      this.socket.destroy(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #abandon(error: Error): void {
    for (const waiter of this.#waiting.splice(0).slice(this.#answered)) waiter(error);
    this.#answered = 0;
  }
}

/** Encodes a command as an array of bulk strings. */
export function encodeCommandAsResp(args: readonly Argument[]): Buffer {
  if (args.every((arg) => typeof arg === 'string')) {
    // One string is much faster than three buffers for each of many arguments.
    return Buffer.from(`*${args.length}\r\n${args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`).join('')}`);
  }
  const parts: Uint8Array[] = [Buffer.from(`*${args.length}\r\n`)];
  for (const arg of args) {
    const bytes: Uint8Array = typeof arg === 'string' ? Buffer.from(arg) : arg;
    parts.push(Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n'));
  }
  return Buffer.concat(parts);
}
