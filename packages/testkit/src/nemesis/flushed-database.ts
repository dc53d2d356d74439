/**
 * Fills a database, flushes it, and then writes a large value. After an acknowledged flush, no key that was
 * acknowledged before it may exist, and a value that is written after it must survive. Use it with strict clients.
 */
import { replyToText } from '../clients/reply-reader.ts';
import type { CommandCallOutcome, NemesisClient } from './client.ts';

export const FLUSHED_DB_NUMBER = 9;

/** It exceeds the number of keys up to which a flush writes tombstones. */
const KEY_COUNT = 1200;

/** A reply of this size is offered to its coordinator before it is sent. */
const VALUE_BYTES = 300_000;

/** A flush whose outcome is unknown can take effect until its deadline. */
const FLUSH_DEADLINE_MS = 70_000;

export class FlushedDatabaseChecker {
  readonly violations: string[] = [];
  #round = 0;
  /** The rounds whose keys were acknowledged, and have not been followed by an acknowledged flush. */
  #filledRounds: number[] = [];
  readonly #flushedRounds: number[] = [];
  /** The round whose large value must exist, if any. */
  #survivor: number | undefined;
  #mayBeFlushedUntilMs = 0;

  /** Runs one round, and returns the outcome of its flush. */
  async call(client: NemesisClient): Promise<CommandCallOutcome['kind']> {
    const round = (this.#round += 1);
    const pairs = keysOf(round, 1).flatMap((key) => [key, 'v']);
    if (await this.#isAnswered(client, ['MSET', ...pairs])) this.#filledRounds.push(round);
    this.#survivor = undefined;
    const flush = await client.ask(['FLUSHDB']);
    if (flush.kind === 'wrong') this.violations.push(flush.text);
    if (flush.kind !== 'answered') {
      // A rejected flush of a sharded database may also have reached some of its partitions.
      if (flush.kind !== 'unreachable') this.#mayBeFlushedUntilMs = performance.now() + FLUSH_DEADLINE_MS;
      return flush.kind;
    }
    this.#flushedRounds.push(...this.#filledRounds);
    this.#filledRounds = [];
    const isSafe = performance.now() > this.#mayBeFlushedUntilMs;
    if ((await this.#isAnswered(client, ['SET', `after:${round}`, valueOf(round)])) && isSafe) this.#survivor = round;
    return flush.kind;
  }

  /** Checks a sample of the keys of the last `roundCount` flushed rounds, and the last large value. */
  async observe(client: NemesisClient, roundCount: number): Promise<void> {
    for (const round of this.#flushedRounds.slice(-roundCount)) {
      const count = await client.ask(['EXISTS', ...keysOf(round, 40)]);
      if (count.kind === 'answered' && count.reply !== 0)
        this.violations.push(`${replyToText(count.reply)} sampled keys of round ${round} exist after their flush`);
    }
    const round = this.#survivor;
    const value = round === undefined ? undefined : await client.ask(['GET', `after:${round}`]);
    if (round !== undefined && value?.kind === 'answered' && replyToText(value.reply) !== valueOf(round))
      this.violations.push(`the value that was written after flush ${round} is missing or wrong`);
  }

  async #isAnswered(client: NemesisClient, command: readonly string[]): Promise<boolean> {
    const outcome = await client.ask(command);
    if (outcome.kind === 'wrong') this.violations.push(outcome.text);
    return outcome.kind === 'answered';
  }
}

function keysOf(round: number, step: number): string[] {
  return Array.from({ length: KEY_COUNT / step }, (_, n) => `${round}:${n * step}`);
}

function valueOf(round: number): string {
  return ''.padEnd(VALUE_BYTES, `${round} `);
}
