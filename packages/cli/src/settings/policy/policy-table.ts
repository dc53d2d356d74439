/** Reads one table of a policy file. It collects problems instead of throwing, so that one run reports them all. */
import { InvalidArgumentError } from 'commander';
import { closestName } from '../closest-name.ts';
import { REPLACEMENT_CHARACTER } from '../config-text.ts';

type Values = Readonly<Record<string, unknown>>;

export class PolicyTableReader {
  readonly #values: Values;
  readonly #path: string;
  readonly #problems: string[];
  readonly #known = new Set<string>();

  /** `path` prefixes setting names in messages, such as `grow.`. */
  constructor(values: Values, path: string, problems: string[]) {
    this.#values = values;
    this.#path = path;
    this.#problems = problems;
  }

  has(name: string): boolean {
    this.#known.add(name);
    return Object.hasOwn(this.#values, name);
  }

  /**
   * Returns `undefined` if the setting is absent or invalid. `parse` signals the latter with an `InvalidArgumentError`.
   */
  value<T>(name: string, parse: (text: string) => T): T | undefined {
    if (!this.has(name)) return undefined;
    const value = this.#values[name];
    try {
      if (typeof value === 'object') throw new InvalidArgumentError('expected a single value.');
      const text = typeof value === 'string' ? value.trim() : JSON.stringify(value);
      if (text.includes(REPLACEMENT_CHARACTER))
        throw new InvalidArgumentError('contains invalid UTF-8: save the file as UTF-8.');
      return parse(text);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      return this.problem(name, error.message);
    }
  }

  /** Reads a required setting. If it is missing or invalid, records an error and returns `undefined`. */
  required<T>(name: string, parse: (text: string) => T): T | undefined {
    return this.has(name) ? this.value(name, parse) : this.problem(name, 'this setting is required.');
  }

  stringArray(name: string): readonly string[] {
    const value = this.has(name) ? this.#values[name] : [];
    if (Array.isArray(value) && value.every((word) => typeof word === 'string' && !word.includes('\0'))) {
      return value as string[];
    }
    return this.problem(name, 'expected an array of strings.') ?? [];
  }

  /** Reads a nested table. A missing table is treated as empty. */
  table<T>(name: string, read: (table: PolicyTableReader) => T): T {
    const value = this.has(name) ? this.#values[name] : {};
    const isTable = typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);
    if (!isTable) this.problem(name, `expected a table: [${name}].`);
    const table = new PolicyTableReader(isTable ? (value as Values) : {}, `${name}.`, this.#problems);
    const result = read(table);
    table.end();
    return result;
  }

  problem(name: string, text: string): undefined {
    this.#problems.push(`${this.#path}${name}: ${text}`);
    return undefined;
  }

  /** Reports every setting that was never read as unknown. */
  end(): void {
    for (const name of Object.keys(this.#values).filter((one) => !this.#known.has(one))) {
      const meant = closestName(name.toLowerCase().replaceAll('_', '-'), [...this.#known]);
      const next = meant === undefined ? `the settings are ${[...this.#known].join(', ')}.` : `did you mean ${meant}?`;
      this.problem(name, `unknown setting; ${next}`);
    }
  }
}
