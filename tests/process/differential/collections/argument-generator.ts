/** Draws keys and arguments for the commands on collections. */
import type { SeededRandom } from '@torc/testkit/random-choices';

export const STRING_KEY = 'string';

const ODD_ELEMENTS = ['', ' ', '\0', '\xff', '\xff\xff', '\0\xff\r\n', 'a', 'a\0', 'ab', 'B', '-0', '01', '1.5', '1e3'];
const EXTREMES = ['9223372036854775807', '-9223372036854775808', '9007199254740993', '4294967296', '-2147483649'];
const INVALID_INTEGERS = ['', 'x', '1.5', '01', '+1', ' 1', '-0', '9223372036854775808'];
const DOUBLES = ['0', '-0', '1.5', '-2.25', '0.1', '3e2', '1e-17', '1e300', '-1e300', 'inf', '-inf', '+inf', '.5'];
const INVALID_DOUBLES = ['', 'x', 'nan', ' 1', '1x', '1e5000'];
/** Lengths around the limits for inline entries, leaves and heads, with both tiny and default pages. */
const LONG_LENGTHS = [30, 41, 70, 200, 520, 1100, 2500];

/** The keys that mostly hold the type of a group. Two share a slot, so commands run both within and across slots. */
export function keysOf(group: string): string[] {
  return [`{${group}}`, `{${group}}:2`, `${group}\0\xff`];
}

export class ArgumentGenerator {
  readonly random: SeededRandom;
  readonly #own: readonly string[];
  readonly #all: readonly string[];

  constructor(random: SeededRandom, own: readonly string[], all: readonly string[]) {
    this.random = random;
    this.#own = own;
    this.#all = all;
  }

  /** Mostly a key of the suite's type. */
  key(): string {
    return this.random.pick(this.random.chance(92) ? this.#own : this.#all);
  }

  /** A key that mostly holds the type of another group. */
  keyOf(group: string): string {
    return this.random.pick(keysOf(group));
  }

  /** An element, field or value. There are about 130, so that commands often name one that exists. */
  element(): string {
    const { random } = this;
    const kind = random.int(20);
    if (kind < 11) return `e${random.int(60)}`;
    if (kind < 16) return String(random.int(30) - 5);
    if (kind < 18) return random.pick(random.chance(80) ? ODD_ELEMENTS : EXTREMES);
    // Long elements differ only at their ends, so a comparison must read beyond any stored prefix.
    return 'long\xfe'.repeat(500).slice(0, random.pick(LONG_LENGTHS)) + random.pick(['', 'a', 'b']);
  }

  /** An index, count or increment. It is mostly small, and sometimes extreme or invalid. */
  integer(): string {
    const { random } = this;
    const kind = random.int(20);
    if (kind < 9) return String(random.int(8) - 2);
    if (kind < 18) return String(random.int(100) - 40);
    return random.pick(kind === 18 ? EXTREMES : INVALID_INTEGERS);
  }

  /** Like `integer`, but never extreme. For counts whose absolute value is the length of the reply. */
  smallInteger(): string {
    return this.random.chance(5) ? this.random.pick(INVALID_INTEGERS) : String(this.random.int(60) - 20);
  }

  double(): string {
    const { random } = this;
    if (random.chance(3)) return random.pick(INVALID_DOUBLES);
    return random.chance(75) ? String(random.int(24) - 4) : random.pick(DOUBLES);
  }

  /** Concatenates between 1 and `max` results of `make`. */
  several(max: number, make: () => string | readonly string[]): string[] {
    return Array.from({ length: 1 + this.random.int(max) }, make).flat();
  }

  /** Returns the words or nothing, with equal probability. */
  maybe(...words: readonly string[]): readonly string[] {
    return this.random.chance(50) ? words : [];
  }
}
