/** The commands and categories that ACL rules can refer to. */

export interface CommandCatalogEntry {
  /** The command's name in lower case. A subcommand is prefixed with its parent command, as in `config|get`. */
  readonly name: string;
  readonly categories: readonly string[];
  readonly isContainer: boolean;
}

export interface CommandCatalog {
  /** Torc's commands and subcommands, by name. */
  readonly commands: ReadonlyMap<string, CommandCatalogEntry>;
  /** Whether Redis has this command or subcommand, and Torc does not. */
  lacks(name: string): boolean;
}

/** Returns `config` for `config|get`. A name without a subcommand is returned unchanged. */
export function parentCommandOf(name: string): string {
  return name.split('|', 1)[0] as string;
}

/** Converts only ASCII letters to lower case. */
export function asciiLowerCase(text: string): string {
  return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
