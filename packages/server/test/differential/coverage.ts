/** Which rows of the table were compared, how often, and how often with an answer that was no error. */
import { COMMANDS } from '../../src/admin/server-commands.ts';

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

  /** Every row that can be run: subcommands, where there are some. */
  static rows(): string[] {
    return COMMANDS.rows.flatMap(({ name, subcommands }) => [name, ...(subcommands ?? []).map((row) => row.name)]);
  }

  /** Rows that nobody compared, or only ever with an error. */
  missing(onlyErrors: ReadonlySet<string>): string[] {
    return Coverage.rows().filter(
      (name) => !this.#compared.has(name) || !(this.#answered.has(name) || onlyErrors.has(name)),
    );
  }
}
