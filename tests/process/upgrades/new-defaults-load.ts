/**
 * Clients that set no level, on the nodes that have been upgraded. Whichever release leads their keys, they must never
 * see a part of an MSET across slots, nor a KEYS of an unsharded database that misses or repeats a renamed key.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply, replyToText } from '@torc/testkit/clients/reply-reader';

const SPREAD_KEYS = Array.from({ length: 6 }, (_, n) => `spread${n}`);
const UNSHARDED_DB = '14';
const THINK_MS = 20;

/** The errors that a restart of another node may cause. */
const TOLERATED = /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /;

type Counted = 'MSET' | 'MGET' | 'RENAME' | 'KEYS';

export class NewDefaultsLoad {
  /** The number of calls that have succeeded. */
  readonly counts: Record<Counted, number> = { MSET: 0, MGET: 0, RENAME: 0, KEYS: 0 };
  readonly violations: string[] = [];
  readonly #loops: Promise<void>[] = [];
  #isRunning = true;

  /** Adds a writer and a reader on a node, which must run until `finish`. */
  add(port: number): void {
    this.#loops.push(
      this.#loop(port, (client, round) => this.#write(client, `${port}:${round}`)),
      this.#loop(port, (client) => this.#read(client)),
    );
  }

  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  async #loop(port: number, step: (client: RawRespClient, round: number) => Promise<void>): Promise<void> {
    using client = await RawRespClient.connect(port);
    let round = 0;
    while (this.#isRunning) {
      await step(client, round++);
      await sleep(THINK_MS);
    }
  }

  /** The unsharded database has one key, which the script gives a new name. */
  async #write(client: RawRespClient, value: string): Promise<void> {
    await this.#call(client, '0', 'MSET', ['MSET', ...SPREAD_KEYS.flatMap((key) => [key, value])]);
    const script =
      "redis.call('SET', 'first', 1) redis.call('RENAME', redis.call('KEYS', 'k:*')[1] or 'first', ARGV[1])";
    await this.#call(client, UNSHARDED_DB, 'RENAME', ['EVAL', script, '0', `k:${value}`]);
  }

  async #read(client: RawRespClient): Promise<void> {
    const values = await this.#call(client, '0', 'MGET', ['MGET', ...SPREAD_KEYS]);
    if (Array.isArray(values) && new Set(values.map(replyToText)).size !== 1)
      this.violations.push(`MGET saw a part of an MSET: ${replyToText(values)}`);
    const hasKey = this.counts.RENAME > 0;
    const keys = await this.#call(client, UNSHARDED_DB, 'KEYS', ['KEYS', 'k:*']);
    if (hasKey && Array.isArray(keys) && keys.length !== 1) this.violations.push(`KEYS returned ${replyToText(keys)}`);
  }

  /** Resolves to `undefined` after an error. */
  async #call(client: RawRespClient, db: string, name: Counted, words: string[]): Promise<Reply | undefined> {
    const [, reply] = await Promise.all([client.command('SELECT', db), client.command(...words)]);
    if (!(reply instanceof ErrorReply)) {
      this.counts[name] += 1;
      return reply;
    }
    if (!TOLERATED.test(reply.message)) this.violations.push(`${name}: ${reply.message}`);
    return undefined;
  }
}
