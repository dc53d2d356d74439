/** Remembers the names of the latest commands that clients have sent and Torc does not have. */
import type { Call } from '../../call.ts';

/** Published in `docs/reference/limits.md`. */
export const MAX_UNKNOWN_COMMANDS = 8;

/** A first word of another form is more likely a stray value or password than a command. */
const COMMAND_NAME = /^[A-Z][A-Z._-]{0,31}( [A-Z][A-Z_-]{0,31})?$/;

export interface UnknownCommand {
  /** In upper case. An unknown subcommand follows the name of its container. */
  readonly name: string;
  /** The wall-clock time of the latest call. */
  readonly timeMs: number;
}

export class UnknownCommands {
  /** Newest first. */
  entries: readonly UnknownCommand[] = [];

  add(call: Call, timeMs: number): void {
    const first = call.text(0);
    const isSubcommand = call.args.count > 1 && call.server.table.findByText(first) !== undefined;
    const name = (isSubcommand ? `${first} ${call.text(1)}` : first).toUpperCase();
    if (!COMMAND_NAME.test(name)) return;
    const others = this.entries.filter((entry) => entry.name !== name);
    this.entries = [{ name, timeMs }, ...others].slice(0, MAX_UNKNOWN_COMMANDS);
  }
}
