/**
 * Sends SETs and GETs of random keys at a fixed rate, as an application with a connection pool does. A connection has
 * at most one request in flight. A request takes the connection that has been idle longest, or waits for one.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { REPLY_TIMEOUT_MS } from '../load/load-connection.ts';
import type { Dataset } from '../load/dataset.ts';
import { Exchange } from './exchange.ts';
import { type Latencies, Schedule, TICK_MS } from './schedule.ts';

const READ = Buffer.alloc(64 * 1024);

export interface LoadShape {
  readonly dataset: Dataset;
  readonly connections: number;
  /** Requests per second. */
  readonly rate: number;
  /** By default, half of the requests are SETs. */
  readonly isSet?: Schedule['isSet'];
}

export interface LoadOutcome extends Latencies {
  /** Error replies, missing keys and wrong values. */
  readonly errors: number;
  readonly firstError: string | undefined;
}

interface Connection {
  readonly socket: Socket;
  readonly exchange: Exchange;
  request: number;
}

export class FixedRateLoad {
  readonly #shape: LoadShape;
  readonly #connections: readonly Connection[];
  readonly #idle: Connection[];
  #schedule = new Schedule(1, 0, 0);
  #errors = 0;
  #firstError: string | undefined;
  /** Set once the connections cannot be used for another run. */
  #failure: Error | undefined;

  private constructor(ports: readonly number[], waits: boolean, shape: LoadShape) {
    this.#shape = shape;
    this.#connections = Array.from({ length: shape.connections }, (_, n) =>
      this.#connect(ports[n % ports.length] as number, waits),
    );
    this.#idle = [...this.#connections];
  }

  /** Spreads the connections over `ports`. With `waits`, each SET is followed by `WAIT 1 0`. */
  static async open(ports: readonly number[], waits: boolean, shape: LoadShape): Promise<FixedRateLoad> {
    const load = new FixedRateLoad(ports, waits, shape);
    await Promise.all(load.#connections.map(({ socket }) => once(socket, 'connect')));
    return load;
  }

  /**
   * Offers the load for `seconds`, or until `until` settles, and then waits for the outstanding replies. Rejects if a
   * connection is lost.
   */
  async run(seconds: number, until?: Promise<unknown>): Promise<LoadOutcome> {
    const schedule = new Schedule(this.#shape.rate, seconds, performance.now(), this.#shape.isSet);
    [this.#schedule, this.#errors, this.#firstError] = [schedule, 0, undefined];
    const endEarly = (): void => schedule.endEarly();
    void until?.then(endEarly, endEarly);
    await new Promise<void>((resolve) => {
      const timer = setInterval(() => {
        if (this.#tick()) return;
        clearInterval(timer);
        resolve();
      }, TICK_MS);
    });
    if (this.#failure !== undefined) throw this.#failure;
    if (!schedule.isComplete) this.#failure = new Error(`requests got no reply within ${REPLY_TIMEOUT_MS} ms`);
    return { ...schedule.latencies(performance.now()), errors: this.#errors, firstError: this.#firstError };
  }

  close(): void {
    for (const { socket } of this.#connections) socket.destroy();
  }

  #connect(port: number, waits: boolean): Connection {
    const onread = { buffer: READ, callback: (length: number): boolean => this.#read(connection, length) };
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
    socket.on('error', (error) => (this.#failure ??= error));
    socket.on('end', () => (this.#failure ??= new Error(`the server at port ${port} closed a connection`)));
    const connection = { socket, exchange: new Exchange(this.#shape.dataset, waits), request: 0 };
    return connection;
  }

  /** Returns false when the run is over. */
  #tick(): boolean {
    const [schedule, nowMs] = [this.#schedule, performance.now()];
    if (this.#failure !== undefined || schedule.isComplete || nowMs > schedule.endMs + REPLY_TIMEOUT_MS) return false;
    schedule.tick(nowMs);
    this.#sendWaiting();
    return true;
  }

  #sendWaiting(): void {
    while (this.#schedule.hasWaiting && this.#idle.length > 0) {
      const connection = this.#idle.shift() as Connection;
      const key = Math.floor(Math.random() * this.#shape.dataset.keys);
      connection.request = this.#schedule.take();
      connection.socket.write(connection.exchange.begin(this.#schedule.isSet(connection.request), key));
    }
  }

  #read(connection: Connection, length: number): true {
    const state = connection.exchange.receive(READ, length);
    if (state === 'incomplete') return true;
    this.#schedule.answer(connection.request, performance.now());
    if (state === 'failed') {
      this.#errors += 1;
      this.#firstError ??= connection.exchange.failureText;
    }
    this.#idle.push(connection);
    this.#sendWaiting();
    return true;
  }
}
