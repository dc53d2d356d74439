/** Finds a command by the bytes of its name, without creating a string. */
import { latin1Bytes } from '@torc/base/bytes';
import type { Command } from '../command.ts';

const BUCKETS = 512;

export class CommandTable {
  readonly rows: readonly Command[];
  /** Caches the last command found, because a pipeline often repeats the same command. */
  #last: Command | undefined;
  /** The commands that `findByText` has found, by their names in lower and in upper case. */
  readonly #byText = new Map<string, Command>();
  readonly #buckets: Command[][] = Array.from({ length: BUCKETS }, () => []);

  constructor(rows: readonly Command[]) {
    this.rows = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    for (const row of this.rows) {
      let hash = 0;
      for (let i = 0; i < row.name.length; i += 1) hash = step(hash, row.name.charCodeAt(i));
      (this.#buckets[hash & (BUCKETS - 1)] as Command[]).push(row);
    }
  }

  /** Returns a table without the commands that have these lower-case names. */
  without(names: readonly string[]): CommandTable {
    return names.length === 0 ? this : new CommandTable(this.rows.filter(({ name }) => !names.includes(name)));
  }

  find(bytes: Uint8Array, start: number, end: number): Command | undefined {
    if (this.#last !== undefined && isName(this.#last.name, bytes, start, end)) return this.#last;
    let hash = 0;
    for (let i = start; i < end; i += 1) hash = step(hash, lower(bytes[i] as number));
    const rows = this.#buckets[hash & (BUCKETS - 1)] as Command[];
    for (let r = 0; r < rows.length; r += 1) {
      const row = rows[r] as Command;
      if (!isName(row.name, bytes, start, end)) continue;
      this.#last = row;
      return row;
    }
    return undefined;
  }

  /** Like `find`, for a byte string. A script's names are constants, whose hashes V8 keeps. */
  findByText(name: string): Command | undefined {
    const known = this.#byText.get(name);
    if (known !== undefined) return known;
    const row = this.find(latin1Bytes(name), 0, name.length);
    // `name` itself is not kept, because it may be a piece of a large string.
    if (row !== undefined) this.#byText.set(row.name, row).set(row.name.toUpperCase(), row);
    return row;
  }

  /** Looks up a command by its full name, which is `container|name` for a subcommand. */
  findByFullName(name: string): Command | undefined {
    const [container, subcommand] = name.toLowerCase().split('|', 2);
    const row = this.findByName(container ?? '');
    if (subcommand === undefined) return row;
    return row?.subcommands?.find((found) => found.name === `${row.name}|${subcommand}`);
  }

  findByName(name: string): Command | undefined {
    return this.rows.find((row) => row.name === name.toLowerCase());
  }
}

function step(hash: number, byte: number): number {
  return (Math.imul(hash, 31) + byte) | 0;
}

function lower(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

function isName(name: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (name.length !== end - start) return false;
  for (let i = 0; i < name.length; i += 1) if (name.charCodeAt(i) !== lower(bytes[start + i] as number)) return false;
  return true;
}
