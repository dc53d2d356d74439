/** One table of a policy file. It gathers problems instead of throwing, so that one run names them all. */
import { InvalidArgumentError } from 'commander';
import { closestName } from '../closest-name.ts';
import { NOT_READ } from '../config-text.ts';

type Values = Readonly<Record<string, unknown>>;

export class PolicyTable {
  readonly #values: Values;
  readonly #path: string;
  readonly #problems: string[];
  readonly #known = new Set<string>();

  /** `path` stands before its names in messages: `grow.`. */
  constructor(values: Values, path: string, problems: string[]) {
    this.#values = values;
    this.#path = path;
    this.#problems = problems;
  }

  has(name: string): boolean {
    this.#known.add(name);
    return Object.hasOwn(this.#values, name);
  }

  /** `parse` throws an `InvalidArgumentError`. Undefined: it is not there, or wrong. */
  value<T>(name: string, parse: (text: string) => T): T | undefined {
    if (!this.has(name)) return undefined;
    const value = this.#values[name];
    try {
      if (typeof value === 'object') throw new InvalidArgumentError('it is one value.');
      const text = typeof value === 'string' ? value.trim() : JSON.stringify(value);
      if (text.includes(NOT_READ)) throw new InvalidArgumentError('it is not UTF-8: save the file as that.');
      return parse(text);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      return this.problem(name, error.message);
    }
  }

  /** As `value`, of one that has to be there. */
  needed<T>(name: string, parse: (text: string) => T): T | undefined {
    return this.has(name) ? this.value(name, parse) : this.problem(name, 'it is missing.');
  }

  words(name: string): readonly string[] {
    const value = this.has(name) ? this.#values[name] : [];
    if (Array.isArray(value) && value.every((word) => typeof word === 'string' && !word.includes('\0'))) {
      return value as string[];
    }
    return this.problem(name, 'it is an array of strings.') ?? [];
  }

  /** Reads the table of this name; one that is not there is empty. */
  table<T>(name: string, read: (table: PolicyTable) => T): T {
    const value = this.has(name) ? this.#values[name] : {};
    const isTable = typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);
    if (!isTable) this.problem(name, `it is a table: [${name}].`);
    const table = new PolicyTable(isTable ? (value as Values) : {}, `${name}.`, this.#problems);
    const result = read(table);
    table.end();
    return result;
  }

  problem(name: string, text: string): undefined {
    this.#problems.push(`${this.#path}${name}: ${text}`);
    return undefined;
  }

  /** Every name that was not asked for is a problem. */
  end(): void {
    for (const name of Object.keys(this.#values).filter((one) => !this.#known.has(one))) {
      const meant = closestName(name.toLowerCase().replaceAll('_', '-'), [...this.#known]);
      const next = meant === undefined ? `there are ${[...this.#known].join(', ')}.` : `did you mean ${meant}?`;
      this.problem(name, `there is no such setting; ${next}`);
    }
  }
}
