/** Tracks how often each command was compared, and how often its reply was not an error. */
import { COMMANDS } from '@torc/server/admin/server-commands';
import { suiteOf } from './collections/suites.ts';

export class Coverage {
  readonly #compared = new Map<string, number>();
  readonly #answered = new Set<string>();

  compared(name: string, isError: boolean): void {
    this.#compared.set(name, (this.#compared.get(name) ?? 0) + 1);
    if (!isError) this.#answered.add(name);
  }

  get total(): number {
    let total = 0;
    for (const count of this.#compared.values()) total += count;
    return total;
  }

  /** Returns the names of all commands and subcommands in the command table, except those of a `Suite`. */
  static rows(): string[] {
    return COMMANDS.rows
      .flatMap(({ name, subcommands }) => [name, ...(subcommands ?? []).map((row) => row.name)])
      .filter((name) => suiteOf(name) === undefined);
  }

  /** Returns the commands that were never compared, and those that only returned errors and are not in `onlyErrors`. */
  missing(onlyErrors: ReadonlySet<string>, names: readonly string[] = Coverage.rows()): string[] {
    return names.filter((name) => !this.#compared.has(name) || !(this.#answered.has(name) || onlyErrors.has(name)));
  }
}
