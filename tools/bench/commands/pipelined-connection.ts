/** A connection that sends encoded commands and counts their replies. It decodes none, to leave the CPU to servers. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { REPLY_TIMEOUT_MS } from '../load/load-connection.ts';

const READ = Buffer.alloc(256 * 1024);
const [ARRAY, BULK, ERROR, MINUS, CR, LF, ZERO] = Buffer.from('*$--\r\n0');

/** A server has replied with an error. */
export class ErrorReplyReceived extends Error {}

export class PipelinedConnection implements Disposable {
  readonly #socket: Socket;
  #exchange = Promise.withResolvers<void>();
  /** The replies and array elements that are still expected. */
  #missing = 0;
  /** The bytes that remain of a bulk string. */
  #skipBytes = 0;
  /** The first byte of the current line, or 0 between lines, and the number on that line so far. */
  #type = 0;
  #number = 0;

  private constructor(port: number) {
    const onread = { buffer: READ, callback: (length: number): boolean => this.#read(length) };
    this.#socket = connect({ host: '127.0.0.1', port, onread }).setNoDelay(true);
    this.#socket.on('error', (error) => this.#exchange.reject(error));
    this.#socket.on('end', () => this.#exchange.reject(new Error('the server closed the connection')));
    this.#socket.setTimeout(REPLY_TIMEOUT_MS, () => this.#exchange.reject(new Error('the server does not answer')));
  }

  static async open(port: number): Promise<PipelinedConnection> {
    const connection = new PipelinedConnection(port);
    await once(connection.#socket, 'connect');
    return connection;
  }

  /** Rejects with an `ErrorReplyReceived` at the first error, after which the connection is unusable. */
  exchange(bytes: Buffer, commandCount: number): Promise<void> {
    this.#exchange = Promise.withResolvers();
    this.#missing = commandCount;
    this.#socket.write(bytes);
    return this.#exchange.promise;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #read(length: number): boolean {
    let at = this.#skipBytes;
    while (at < length) {
      const byte = READ[at++] as number;
      if (this.#type === 0) {
        if (byte === ERROR) {
          this.#exchange.reject(new ErrorReplyReceived(READ.toString('latin1', at, length).split('\r', 1)[0]));
          return false;
        }
        this.#type = byte;
        this.#number = 0;
      } else if (byte === LF) {
        this.#missing += this.#type === ARRAY && this.#number > 0 ? this.#number - 1 : -1;
        if (this.#type === BULK && this.#number >= 0) at += this.#number + 2;
        this.#type = 0;
      } else if (byte === MINUS) this.#number = -Infinity;
      else if (byte !== CR) this.#number = 10 * this.#number + byte - (ZERO as number);
    }
    this.#skipBytes = at - length;
    if (this.#missing === 0 && this.#skipBytes === 0) this.#exchange.resolve();
    return true;
  }
}
