/** Generates batches of a suite's commands: alone, inside MULTI, and called by a script. */
import type { Command } from '@torc/commands/command';
import type { SeededRandom } from '@torc/testkit/random-choices';
import { IN_SCRIPTS_SINCE_7_2 } from '../rules.ts';
import type { Suite, CommandWords } from './suite.ts';
import { argumentGeneratorFor, randomSuiteCommand } from './suite-command.ts';
import { ALL_KEYS, ownKeys, rowOf, rowsOf, TYPED_SUITES } from './suites.ts';
import { keysOf, STRING_KEY } from './argument-generator.ts';

/** Commands that are sent in one way. In MULTI and in a script they share one write set. */
export interface BatchStep {
  readonly way: 'alone' | 'multi' | 'script';
  readonly calls: readonly CommandWords[];
}

/** Runs the commands in ARGV, each of which is preceded by its number of words, and returns their replies. */
const RUN_ALL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

const STEPS = 12;

/** Returns the commands to send for a step. The last one's reply has the results. */
export function commandsOf({ way, calls }: BatchStep): readonly CommandWords[] {
  if (way === 'alone') return calls;
  if (way === 'multi') return [['MULTI'], ...calls, ['EXEC']];
  return [['EVAL', RUN_ALL, '1', STRING_KEY, ...calls.flatMap((call) => [String(call.length), ...call])]];
}

export function directStep(call: CommandWords): BatchStep {
  return { way: 'alone', calls: [call] };
}

export class BatchGenerator {
  readonly #suite: Suite;
  readonly #random: SeededRandom;
  readonly #rows: readonly Command[];

  constructor(suite: Suite, random: SeededRandom) {
    this.#suite = suite;
    this.#random = random;
    this.#rows = rowsOf(suite);
  }

  /** Gives every key a value of its type. */
  first(): BatchStep[] {
    return [['SET', STRING_KEY, 'text'], ...ALL_KEYS.flatMap((key) => this.#grow(key))].map(directStep);
  }

  /** `types` has the present type of each key. Keys that have lost their type are soon deleted. */
  next(types: ReadonlyMap<string, string>): BatchStep[] {
    const random = this.#random;
    const steps: BatchStep[] = [];
    for (const { group, type } of TYPED_SUITES) {
      const strays = keysOf(group).filter((key) => ![type, 'none'].includes(types.get(key) ?? 'none'));
      for (const key of strays)
        if (random.chance(50)) steps.push(...[['DEL', key], ...this.#grow(key)].map(directStep));
    }
    while (steps.length < STEPS) {
      if (random.chance(20)) {
        const calls = Array.from({ length: 2 + random.int(6) }, () => this.#calls()).flat();
        const way = random.pick(['multi', 'script'] as const);
        const isComparable = (call: CommandWords): boolean =>
          !this.#isRandom(call) && !(way === 'script' && IN_SCRIPTS_SINCE_7_2.has(rowOf(call)?.name ?? ''));
        steps.push({ way, calls: calls.filter(isComparable) });
        continue;
      }
      const calls = this.#calls();
      steps.push(...calls.map(directStep));
      if (calls.some((call) => this.#isRandom(call))) break;
    }
    return steps;
  }

  #calls(): CommandWords[] {
    const random = this.#random;
    const key = random.pick(ownKeys(this.#suite));
    const kind = random.int(100);
    if (kind < 1) return [['DEL', key]];
    if (kind < 2) return [['PEXPIREAT', key, String(4102444800000 + random.int(1000))]];
    if (kind < 18) return this.#grow(key);
    return [randomSuiteCommand(random.pick(this.#rows), this.#suite, random)];
  }

  #grow(key: string): CommandWords[] {
    const suite = TYPED_SUITES.find(({ group }) => keysOf(group).includes(key));
    const call = suite?.grow(key, argumentGeneratorFor(suite, this.#random));
    return call === undefined || rowOf(call) === undefined ? [] : [call];
  }

  #isRandom(call: CommandWords): boolean {
    return this.#suite.reconcile?.[rowOf(call)?.name ?? ''] !== undefined;
  }
}
