/**
 * An open-loop load: SETs are sent at a fixed rate, without waiting for replies. Latency is measured from each
 * command's scheduled send time, so it includes time in the client's own buffers. A command is counted in the second
 * for which it was scheduled.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyNameOf, valueForKey } from '../cluster/load-connection.ts';
import { VALUE_BYTES } from '../cluster/load.ts';

const [PLUS, LF, LETTER_V] = [0x2b, 0x0a, 0x56];
const SET_BYTES = setOf(0).length;
const READ = Buffer.alloc(256 * 1024);

/** Latencies are counted in 1 ms buckets, rounded up. The last bucket holds everything slower. */
const MAX_MS = 10_000;

export class PerSecondStats {
  offered = 0;
  /** Errors other than `OVERLOADED`. */
  failed = 0;
  readonly okByMs: Uint32Array = new Uint32Array(MAX_MS + 1);
  readonly refusedByMs: Uint32Array = new Uint32Array(MAX_MS + 1);
}

/** Commands of one connection that have the same scheduled send time. */
interface Burst {
  left: number;
  readonly dueMs: number;
  readonly tally: PerSecondStats;
}

class Line {
  readonly socket: Socket;
  readonly #bursts: Burst[] = [];
  #first = 0;
  /**
   * Up to three leading bytes of a reply whose remainder has not arrived yet. They are enough to classify the reply.
   */
  #cut: number[] = [];
  /** One encoded SET for each of this connection's keys, all of the same length. */
  readonly #commands: Buffer;
  #nextByte = 0;

  constructor(port: number, keys: readonly number[]) {
    this.#commands = Buffer.from(keys.map(setOf).join(''));
    const onread = { buffer: READ, callback: (length: number): boolean => this.#read(length) };
    this.socket = connect({ host: '127.0.0.1', port, onread }).setNoDelay(true);
  }

  get isAnswered(): boolean {
    return this.#first === this.#bursts.length;
  }

  /** Sends up to `wanted` SETs that were scheduled for `dueMs`, and returns how many it sent. */
  send(wanted: number, dueMs: number, tally: PerSecondStats): number {
    const commands = this.#commands.subarray(this.#nextByte, this.#nextByte + wanted * SET_BYTES);
    const count = commands.length / SET_BYTES;
    this.#nextByte = (this.#nextByte + commands.length) % this.#commands.length;
    if (this.isAnswered) this.#first = this.#bursts.length = 0;
    this.#bursts.push({ left: count, dueMs, tally });
    this.socket.write(commands);
    tally.offered += count;
    return count;
  }

  /**
   * Parses the received replies, each of which is one line. The first byte tells success from error. The third byte
   * identifies `-OVERLOADED`, the only error with a `V` in that position.
   */
  #read(length: number): true {
    const nowMs = performance.now();
    for (let at = 0; at < length; ) {
      const isOk = this.#cut.length === 0 && READ[at] === PLUS;
      const end = isOk ? at + 4 : READ.indexOf(LF, at);
      if (end < 0 || end >= length) {
        this.#cut = [...this.#cut, ...READ.subarray(at, length)].slice(0, 3);
        break;
      }
      if (this.#cut.length === 0) this.#count(READ[at], READ[at + 2], nowMs);
      else {
        this.#count(this.#cut[0], this.#cut[2] ?? READ[at + 2 - this.#cut.length], nowMs);
        this.#cut = [];
      }
      at = end + 1;
    }
    return true;
  }

  #count(first: number | undefined, third: number | undefined, nowMs: number): void {
    const burst = this.#bursts[this.#first] as Burst;
    const { tally } = burst;
    const ms = Math.min(Math.ceil(nowMs - burst.dueMs), MAX_MS);
    const byMs = first === PLUS ? tally.okByMs : third === LETTER_V ? tally.refusedByMs : undefined;
    if (byMs === undefined) tally.failed += 1;
    else byMs[ms] = (byMs[ms] as number) + 1;
    burst.left -= 1;
    if (burst.left === 0) this.#first += 1;
  }
}

export class OpenLoopLoad {
  readonly #lines: readonly Line[];
  #nextLine = 0;

  private constructor(lines: readonly Line[]) {
    this.#lines = lines;
  }

  /** `keys` lists the keys for each port. They are divided among that port's connections. */
  static async open(
    ports: readonly number[],
    keys: readonly (readonly number[])[],
    connections: number,
  ): Promise<OpenLoopLoad> {
    const lines = Array.from({ length: connections }, (_, n) => {
      const [node, each] = [n % ports.length, Math.ceil(connections / ports.length)];
      const own = (keys[node] ?? []).filter((_key, at) => at % each === Math.floor(n / ports.length));
      if (own.length === 0) throw new Error(`the node at port ${ports[node]} leads no keys`);
      return new Line(ports[node] as number, own);
    });
    await Promise.all(lines.map(({ socket }) => once(socket, 'connect')));
    return new OpenLoopLoad(lines);
  }

  /**
   * Sends `rate` SETs per second for `seconds`, and returns one statistics object per second. Replies that arrive after
   * this method has returned still update those objects.
   */
  async offer(rate: number, seconds: number): Promise<PerSecondStats[]> {
    const tallies = Array.from({ length: seconds }, () => new PerSecondStats());
    const beganMs = performance.now();
    for (let sent = 0; sent < rate * seconds; ) {
      await sleep(1);
      const due = Math.min(Math.floor(((performance.now() - beganMs) * rate) / 1000), rate * seconds);
      const each = Math.ceil((due - sent) / this.#lines.length);
      const dueMs = beganMs + (1000 * sent) / rate;
      while (sent < due)
        sent += this.#send(Math.min(each, due - sent), dueMs, tallies[Math.floor(sent / rate)] as PerSecondStats);
    }
    return tallies;
  }

  /** Waits until everything is answered, or the time is up. */
  async drain(withinMs: number): Promise<void> {
    const untilMs = performance.now() + withinMs;
    while (performance.now() < untilMs && !this.#lines.every((line) => line.isAnswered)) await sleep(10);
  }

  close(): void {
    for (const { socket } of this.#lines) socket.destroy();
  }

  /** Sends up to `wanted` SETs on the next connection in round-robin order, and returns how many it sent. */
  #send(wanted: number, dueMs: number, tally: PerSecondStats): number {
    this.#nextLine = (this.#nextLine + 1) % this.#lines.length;
    return (this.#lines[this.#nextLine] as Line).send(wanted, dueMs, tally);
  }
}

function setOf(key: number): string {
  return `*3\r\n$3\r\nSET\r\n$16\r\n${keyNameOf(key)}\r\n$${VALUE_BYTES}\r\n${valueForKey(key, VALUE_BYTES)}\r\n`;
}
