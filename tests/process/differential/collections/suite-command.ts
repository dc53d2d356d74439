/** Generates a call of a command on collections from its syntax, with the values that its suite chooses. */
import type { Command } from '@torc/commands/command';
import { parseSyntax, type SyntaxArgument } from '@torc/commands/table/syntax';
import type { SeededRandom } from '@torc/testkit/random-choices';
import { ArgumentGenerator, STRING_KEY } from './argument-generator.ts';
import type { Suite } from './suite.ts';
import { allowedKeys, ARITY_CHANGED_SINCE_7_0, ownKeys } from './suites.ts';

const PATTERNS = ['*', 'e*', 'e?', '*1', '[0-9]*', 'long*a', '', '\xff*'];
/** A blocking command must end by itself, and soon. */
const TIMEOUTS = ['0.002', '0.002', '0.002', '2e-3', '-1', 'x'];

export function argumentGeneratorFor(suite: Suite, random: SeededRandom): ArgumentGenerator {
  return new ArgumentGenerator(random, ownKeys(suite), allowedKeys(suite));
}

export function randomSuiteCommand(row: Command, suite: Suite, random: SeededRandom): string[] {
  const draw = argumentGeneratorFor(suite, random);
  const args = [...(suite.calls?.[row.name]?.(draw) ?? new Generator(row, suite, draw).all(parseSyntax(row.syntax)))];
  // A mistake could move another number into the place of a timeout.
  const mistake = row.flags.includes('blocking') ? -1 : random.int(40);
  if (mistake === 0) args.pop();
  else if (mistake === 1 && !ARITY_CHANGED_SINCE_7_0.has(row.name)) args.push(STRING_KEY);
  return [...row.name.split('|'), ...args];
}

class Generator {
  readonly #row: Command;
  readonly #suite: Suite;
  readonly #draw: ArgumentGenerator;
  /** The value of an earlier argument such as `numkeys`, which later repeated arguments follow. */
  #announced: number | undefined;

  constructor(row: Command, suite: Suite, draw: ArgumentGenerator) {
    this.#row = row;
    this.#suite = suite;
    this.#draw = draw;
  }

  all(parts: readonly SyntaxArgument[]): string[] {
    return parts.flatMap((part) => this.#words(part));
  }

  #words(argument: SyntaxArgument): string[] {
    const { random } = this.#draw;
    const { isOptional, isMultiple, token } = argument;
    if (isOptional && random.chance(55)) return [];
    const times = isMultiple ? (this.#announced ?? 1 + random.int(4)) : 1;
    const words = token === undefined ? [] : [random.chance(80) ? token : token.toLowerCase()];
    for (let n = 0; n < times; n += 1) words.push(...this.#once(argument));
    return words;
  }

  #once(argument: SyntaxArgument): string[] {
    if (argument.type === 'pure-token') return [];
    if (argument.type === 'oneof') return this.#words(this.#draw.random.pick(argument.arguments));
    if (argument.type === 'block') return this.all(argument.arguments);
    return [this.#suite.value?.(argument, this.#draw, this.#row) ?? this.#value(argument)];
  }

  #value({ name, type, token }: SyntaxArgument): string {
    const draw = this.#draw;
    const { random } = draw;
    if (name === 'numkeys' || name === 'numfields') {
      this.#announced = 1 + random.int(3);
      return random.chance(95) ? String(this.#announced) : random.pick(['0', '-1', '99', 'x']);
    }
    if (name === 'timeout') return random.pick(TIMEOUTS);
    if (token === 'BLOCK') return random.pick(['1', '1', '1', '-1', 'x']);
    if (name === 'cursor') return random.chance(95) ? '0' : 'x';
    // A negative count repeats elements, so an extreme one would keep Redis busy.
    if (name === 'count' && this.#row.name.includes('rand')) return draw.smallInteger();
    if (type === 'key') return draw.key();
    if (type === 'pattern') return random.pick(PATTERNS);
    if (type === 'integer' || type === 'unix-time') return draw.integer();
    return type === 'double' ? draw.double() : draw.element();
  }
}
