/** Refuses the flags that a command has, but would ignore for the action or in the mode that was chosen. */
import type { Command } from 'commander';

/**
 * Ends the command with a usage error if `applies` is false and one of `flags` was typed. `mode` completes the sentence
 * "--flag applies only to". A variable of the environment is no mistake, because it is shared by all commands.
 */
export function restrictFlags(command: Command, flags: readonly string[], applies: boolean, mode: string): void {
  if (applies) return;
  for (const option of command.options) {
    if (flags.includes(option.long ?? '') && command.getOptionValueSource(option.attributeName()) === 'cli')
      command.error(`error: ${option.long} applies only to ${mode}`);
  }
}

/** Returns the flags under these headings of the command's help. */
export function flagsOfGroups(command: Command, ...headings: readonly string[]): string[] {
  return command.options.flatMap(({ helpGroupHeading = '', long }) =>
    headings.includes(helpGroupHeading) ? (long ?? []) : [],
  );
}
