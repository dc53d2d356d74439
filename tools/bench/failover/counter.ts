/** A client that sends INCRs sequentially on its own connection. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

export class IncrementingClient {
  readonly key: string;
  acknowledged = 0;
  /** Number of increments with an unknown outcome. */
  unknown = 0;
  refused = 0;
  /** The longest reply latency since the caller last reset this field to 0. */
  longestMs = 0;
  #isOver = false;

  constructor(key: string) {
    this.key = key;
  }

  /** Increments the counter until `stop` is called. */
  async count(port: number): Promise<void> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    for (this.#isOver = false; !this.#isOver; ) {
      const beganMs = performance.now();
      const reply = await this.#ask(socket, 1);
      this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      if (reply.startsWith('-')) process.stderr.write(`${this.key}: ${reply.slice(1)}\n`);
      if (reply.startsWith(':')) this.acknowledged += 1;
      else if (reply.startsWith('-UNKNOWN')) this.unknown += 1;
      else this.refused += 1;
    }
    socket.destroy();
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Returns the counter's value, or NaN on an error reply. */
  async value(port: number): Promise<number> {
    const socket = connect({ port, host: '127.0.0.1' });
    const reply = await this.#ask(socket, 0).finally(() => socket.destroy());
    return Number(reply.slice(1));
  }

  /** Sends INCRBY, and returns the one-line reply: a number or an error. */
  async #ask(socket: Socket, more: number): Promise<string> {
    socket.write(`INCRBY ${this.key} ${more}\r\n`);
    let reply = '';
    while (!reply.endsWith('\r\n')) {
      const [chunk] = (await once(socket, 'data')) as [Buffer];
      reply += chunk.toString('latin1');
    }
    return reply.trim();
  }
}
