/**
 * A test workload that verifies its reads. Each client writes and reads its own keys at the consistency level `strict`,
 * and retries a failed request once on another node.
 *
 * The values written to a key are increasing numbers. A read must return either the last acknowledged value, or the
 * value of a failed write whose outcome is unknown. `check` reads every key again at the end.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '@torc/sim/random';
import { RawRespClient } from '../clients/raw-client.ts';
import { ErrorReply, type Reply, replyToText } from '../clients/reply-reader.ts';
import { SEED } from '../seed.ts';

export interface LoadOptions {
  /** Returns the ports of the nodes that are currently serving. */
  readonly ports: () => readonly number[];
  readonly clients: number;
  /** The pause between a client's requests. */
  readonly thinkMs: number;
  readonly valueBytes: number;
}

interface KeyState {
  readonly key: string;
  acknowledged: number;
  /** Values whose writes were sent but not acknowledged, so the key may or may not hold them. */
  readonly open: Set<number>;
}

/** A client switches nodes after this many requests, so that new nodes get their share. */
const REQUESTS_A_CONNECTION = 200;
const NEW_KEY_SHARE = 0.1;
const MAX_KEYS_A_CLIENT = 2000;

export class ReadVerifyingWorkload {
  /** Wrong replies, and requests that failed twice. */
  readonly violations: string[] = [];
  /** Counts of retried requests, by error message. */
  readonly retried: Map<string, number> = new Map();
  /**
   * `seconds[i]` lists the latencies of the requests that finished in second `i` of the load. Latencies are in ms, and
   * include retries.
   */
  readonly seconds: number[][] = [];
  readonly beganMs: number = performance.now();
  readonly #options: LoadOptions;
  readonly #keys: KeyState[][];
  readonly #running: Promise<unknown>;
  #isStopped = false;
  #lastValue = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#keys = Array.from({ length: options.clients }, () => []);
    this.#running = Promise.all(this.#keys.map((keys, client) => this.#work(client, keys)));
  }

  get keys(): number {
    return this.#keys.reduce((sum, keys) => sum + keys.length, 0);
  }

  get keyNames(): string[] {
    return this.#keys.flat().map(({ key }) => key);
  }

  get requests(): number {
    return this.seconds.reduce((sum, { length }) => sum + length, 0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Stops the load, and checks every key. */
  async check(): Promise<void> {
    await this.stop();
    const readAll = async (keys: readonly KeyState[], client: number): Promise<void> => {
      using line = new RetryConnection(this.#options.ports, new SimRandom(`${SEED} check ${client}`));
      for (const state of keys) await this.#read(line, state);
    };
    await Promise.all(this.#keys.map(readAll));
  }

  async #work(client: number, keys: KeyState[]): Promise<void> {
    const { ports, thinkMs } = this.#options;
    const random = new SimRandom(`${SEED} client ${client}`);
    using line = new RetryConnection(ports, random.fork('nodes'));
    for (let count = 1; !this.#isStopped; count += 1) {
      const isNew = keys.length === 0 || (keys.length < MAX_KEYS_A_CLIENT && random.chance(NEW_KEY_SHARE));
      if (isNew) keys.push({ key: `load:${client}:${keys.length}`, acknowledged: 0, open: new Set() });
      const state = keys.at(isNew ? -1 : random.below(keys.length)) as KeyState;
      const sentMs = performance.now();
      await (isNew || count % 2 === 0 ? this.#write(line, state) : this.#read(line, state));
      const nowMs = performance.now();
      const second = Math.floor((nowMs - this.beganMs) / 1000);
      while (this.seconds.length <= second) this.seconds.push([]);
      this.seconds[second]?.push(nowMs - sentMs);
      if (count % REQUESTS_A_CONNECTION === 0) line.hangUp();
      if (thinkMs > 0) await sleep(thinkMs);
    }
  }

  async #write(line: RetryConnection, state: KeyState): Promise<void> {
    this.#lastValue += 1;
    const value = this.#lastValue;
    const words = ['SET', state.key, String(value).padEnd(this.#options.valueBytes)];
    const reply = await this.#sendWithRetry(line, words, () => state.open.add(value));
    if (reply === 'OK') state.acknowledged = value;
  }

  async #read(line: RetryConnection, { key, acknowledged, open }: KeyState): Promise<void> {
    const reply = await this.#sendWithRetry(line, ['GET', key]);
    const value = reply === null ? 0 : Number(reply && replyToText(reply));
    if (reply === undefined || value === acknowledged || open.has(value)) return;
    this.violations.push(`${key} is ${value}, and ${acknowledged} was acknowledged`);
  }

  /** Sends a command and retries it once. Resolves to `undefined` if both attempts fail. */
  async #sendWithRetry(
    line: RetryConnection,
    words: readonly string[],
    failed?: () => void,
  ): Promise<Reply | undefined> {
    const first = await line.ask(words);
    if (!(first instanceof Error)) return first;
    failed?.();
    this.retried.set(first.message, (this.retried.get(first.message) ?? 0) + 1);
    const second = await line.ask(words);
    if (!(second instanceof Error)) return second;
    const atSecond = ((performance.now() - this.beganMs) / 1000).toFixed(1);
    this.violations.push(`${atSecond} s: ${words[0]} ${words[1]} failed twice: ${first.message}; ${second.message}`);
    return undefined;
  }
}

/** A client connection to a randomly chosen node. After a failed request, it reconnects to another node. */
class RetryConnection implements Disposable {
  readonly #ports: () => readonly number[];
  readonly #random: SimRandom;
  #client: RawRespClient | undefined;
  #port = 0;

  constructor(ports: () => readonly number[], random: SimRandom) {
    this.#ports = ports;
    this.#random = random;
  }

  async ask(words: readonly string[]): Promise<Reply | Error> {
    const reply = await this.#send(words).catch((error: unknown) => new Error(`connection ${String(error)}`));
    if (!(reply instanceof Error || reply instanceof ErrorReply)) return reply;
    this.hangUp();
    return new Error(`${reply.message} (port ${this.#port})`);
  }

  hangUp(): void {
    this.#client?.socket.destroy();
    this.#client = undefined;
  }

  [Symbol.dispose](): void {
    this.hangUp();
  }

  async #send(words: readonly string[]): Promise<Reply> {
    if (this.#client === undefined) {
      const others = this.#ports().filter((port) => port !== this.#port);
      if (others.length > 0) this.#port = this.#random.pick(others);
      this.#client = await RawRespClient.connect(this.#port);
      await this.#client.command('TORC.LEVEL', 'READ', 'strict', 'WRITE', 'strict');
    }
    if (this.#client.socket.destroyed) throw new Error('closed');
    return this.#client.command(...words);
  }
}
