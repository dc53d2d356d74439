/**
 * The workload of the crash tests. Several connections each send a deep pipeline of SET, DEL and GET on their own keys,
 * concentrated on a few hot ones, and one more connection reads the keys of all writers. Every command and reply is
 * recorded in the ledger.
 *
 * Replies arrive in command order, and each key has one writer, so the ledger is exact. A reply that is wrong
 * regardless of crashes (an error, a wrong DEL count, a stale read) is added to `complaints` immediately.
 */
import type { Random } from '@torc/base/ports/random';
import { encodeCommandAsResp, RawRespClient } from '../clients/raw-client.ts';
import { replyToText } from '../clients/reply-reader.ts';
import { describeViolation, type ValueOrNull, type AcknowledgedWriteLedger } from './write-ledger.ts';

const writers = 4;
const keysPerWriter = 24;
const hotKeys = 3;
const writerDepth = 50;
const readerDepth = 10;

export class WriteLoad {
  /** Descriptions of the wrong replies received so far. Only replies that a server crash cannot explain are listed. */
  readonly complaints: string[] = [];
  readonly #ledger: AcknowledgedWriteLedger;
  readonly #round: number;
  readonly #clients: RawRespClient[] = [];
  #acknowledged = 0;
  #trigger: { readonly count: number; readonly run: () => void } | undefined;
  #running = true;

  private constructor(ledger: AcknowledgedWriteLedger, round: number) {
    this.#ledger = ledger;
    this.#round = round;
  }

  /**
   * Connects to the server and starts the load. `round` is a number that identifies this load. It makes the written
   * values differ from those of other loads.
   */
  static async start(port: number, ledger: AcknowledgedWriteLedger, random: Random, round: number): Promise<WriteLoad> {
    const load = new WriteLoad(ledger, round);
    for (let n = 0; n <= writers; n++) load.#clients.push(await RawRespClient.connect(port));
    for (const [n, client] of load.#clients.entries()) {
      const draw = random.fork(`connection ${n}`);
      const next = n < writers ? load.#writer(n, draw) : load.#reader(draw);
      load.#keepFull(client, n < writers ? writerDepth : readerDepth, next);
    }
    return load;
  }

  /** The number of this load's writes that were acknowledged. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Calls `run` once, synchronously, when acknowledgement number `count` is read. */
  atAcknowledgement(count: number, run: () => void): void {
    this.#trigger = { count, run };
  }

  /** Commands in flight. */
  get pending(): number {
    return this.#clients.reduce((sum, client) => sum + client.pending, 0);
  }

  /** Stops sending, and waits until all connections are closed. The server must have exited or be exiting. */
  async finish(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#clients.map((client) => client.closed));
  }

  /**
   * Keeps `depth` commands in flight. Each reply triggers a new command, and the commands of one event-loop turn are
   * sent in a single write.
   */
  #keepFull(client: RawRespClient, depth: number, next: (client: RawRespClient, answered: () => void) => void): void {
    let scheduled = false;
    const top = (): void => {
      scheduled = false;
      if (!this.#running || client.socket.destroyed) return;
      client.socket.cork();
      while (client.pending < depth) next(client, answered);
      client.socket.uncork();
    };
    const answered = (): void => {
      if (scheduled) return;
      scheduled = true;
      process.nextTick(top);
    };
    top();
  }

  #writer(writer: number, draw: Random): (client: RawRespClient, answered: () => void) => void {
    let sequence = 0;
    return (client, answered) => {
      const hot = draw.fraction() < 0.5;
      const key = `w${writer}:${draw.below(hot ? hotKeys : keysPerWriter)}`;
      const kind = draw.fraction();
      if (kind < 0.1) this.#get(client, key, this.#ledger.latestOf(key), answered);
      else if (kind < 0.3) this.#write(client, key, null, answered);
      else this.#write(client, key, `${key}=${this.#round}.${sequence++}${padding(draw)}`, answered);
    };
  }

  #reader(draw: Random): (client: RawRespClient, answered: () => void) => void {
    return (client, answered) => {
      const key = `w${draw.below(writers)}:${draw.below(hotKeys * 2)}`;
      this.#get(client, key, this.#ledger.floorOf(key), answered);
    };
  }

  #write(client: RawRespClient, key: string, value: ValueOrNull, answered: () => void): void {
    const expected = value !== null ? 'OK' : this.#ledger.latest(key) === null ? 0 : 1;
    const attempt = this.#ledger.attempt(key, value);
    client.request(encodeCommandAsResp(value === null ? ['DEL', key] : ['SET', key, value]), (reply) => {
      if (reply instanceof Error) return;
      answered();
      if (reply === expected) {
        this.#ledger.acknowledge(key, attempt);
        this.#acknowledged += 1;
        this.#fire();
      } else {
        this.complaints.push(
          `${value === null ? 'DEL' : 'SET'} ${key} answered ${replyToText(reply).slice(0, 80)}, not ${expected}`,
        );
      }
    });
  }

  #fire(): void {
    if (this.#trigger === undefined || this.#acknowledged < this.#trigger.count) return;
    const { run } = this.#trigger;
    this.#trigger = undefined;
    run();
  }

  #get(client: RawRespClient, key: string, from: number, answered: () => void): void {
    client.request(encodeCommandAsResp(['GET', key]), (reply) => {
      if (reply instanceof Error) return;
      answered();
      if (reply !== null && !Buffer.isBuffer(reply)) {
        this.complaints.push(`GET ${key} answered ${replyToText(reply).slice(0, 80)}`);
        return;
      }
      const wrong = this.#ledger.observe(key, reply === null ? null : reply.toString('latin1'), from);
      if (wrong !== undefined) this.complaints.push(`a read: ${describeViolation(wrong)}`);
    });
  }
}

/**
 * Returns filler text of random length for a value. It is usually short, sometimes a few KiB and rarely 64 KiB. The
 * long values make it possible for a crash to interrupt a commit log write in the middle of a value.
 */
function padding(draw: Random): string {
  const kind = draw.fraction();
  if (kind < 0.95) return '.'.repeat(draw.below(200));
  return '.'.repeat(kind < 0.995 ? draw.below(8 * 1024) : 64 * 1024);
}
