/** Clients that contend for the keys of a few hash slots, with commands whose histories must be linearizable. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { until } from '../until.ts';
import {
  KeyPairLinearizabilityHistory,
  type TransactionClient,
  type LinearizabilityViolation,
} from './slot-history.ts';
import { isReadOnly, type Transaction } from './string-model.ts';

const LIVE_SLOTS = 9;
/**
 * Limits on the number of calls recorded for the keys of one hash slot, which keep the linearizability check fast. The
 * clients move on to keys in a new slot after `MAX_CALLS` calls. They also move on when `MAX_OPEN` calls are in flight
 * or have an unknown outcome.
 */
const MAX_CALLS = 200;
const MAX_OPEN = 5;
const REST_MS = 100;
const HEAL_MS = 60_000;

/**
 * A function that returns the transactions from which a client picks its next one.
 * - `keys` are two keys in the same hash slot.
 * - `value` is a unique value to write.
 * - `lane` is a number that is fixed for each hash slot. The function can use it to give different slots different
 *   commands.
 */
export type CommandMix = (keys: readonly [string, string], value: string, lane: number) => readonly Transaction[];

export class LinearizabilityLoad {
  readonly histories: KeyPairLinearizabilityHistory[] = [];
  /** Maps each command to the number of its calls that got a reply. */
  readonly answered = new Map<string, number>();
  unknown = 0;
  readonly #live: KeyPairLinearizabilityHistory[] = Array.from({ length: LIVE_SLOTS }, () => this.#newSlot());
  readonly #loops: Promise<void>[] = [];
  #values = 0;
  #writes = 0;
  #isRunning = true;

  get answeredCalls(): number {
    return [...this.answered.values()].reduce((sum, count) => sum + count, 0);
  }

  get acknowledgedWrites(): number {
    return this.#writes;
  }

  /** Starts another client, which pauses for `thinkMs` between calls on average. */
  add(caller: TransactionClient, mix: CommandMix, random: Random, thinkMs: number): void {
    this.#loops.push(this.#loop(caller, mix, random, thinkMs));
  }

  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  async #loop(caller: TransactionClient, mix: CommandMix, random: Random, thinkMs: number): Promise<void> {
    while (this.#isRunning) {
      const lane = random.below(LIVE_SLOTS);
      let history = this.#live[lane] as KeyPairLinearizabilityHistory;
      if (history.length >= MAX_CALLS || history.open >= MAX_OPEN) history = this.#live[lane] = this.#newSlot();
      const choices = mix(history.keys, `v${++this.#values}`, lane);
      const commands = choices[random.below(choices.length)] as Transaction;
      const { kind } = await history.call(caller, commands);
      const name = nameOf(commands);
      if (kind === 'answered') this.answered.set(name, (this.answered.get(name) ?? 0) + 1);
      if (kind === 'answered' && !isReadOnly(commands)) this.#writes += 1;
      if (kind === 'unknown') this.unknown += 1;
      await sleep(kind === 'answered' ? random.fraction() * thinkMs * 2 : REST_MS);
    }
  }

  #newSlot(): KeyPairLinearizabilityHistory {
    const history = new KeyPairLinearizabilityHistory(`slot${this.histories.length}`);
    this.histories.push(history);
    return history;
  }
}

/**
 * Checks each history for linearizability, and returns the problems found. Call it after all faults have healed. It
 * first reads each history's keys once more and adds those reads to the history, so that the loss of the last write is
 * detected too.
 */
export async function checkLinearizability(
  histories: readonly KeyPairLinearizabilityHistory[],
  ...readers: readonly TransactionClient[]
): Promise<LinearizabilityViolation[]> {
  const unread = histories.values();
  await Promise.all(
    readers.map(async (reader) => {
      for (const history of unread) await readKeys(history, reader);
    }),
  );
  return histories.flatMap((history) => history.judge() ?? []);
}

async function readKeys(history: KeyPairLinearizabilityHistory, reader: TransactionClient): Promise<void> {
  for (const key of history.keys) {
    await until(`the healed ring answers GET ${key}`, HEAL_MS, async () => {
      const { kind } = await history.call(reader, [['GET', key]]);
      return kind === 'answered' || kind === 'wrong';
    });
  }
}

function nameOf([words = [], ...more]: Transaction): string {
  if (more.length > 0) return 'MULTI';
  return words.at(-1) === 'NX' ? 'SET NX' : (words[0] ?? '');
}
