/** The words that a shell can complete, derived from the definitions of the commands. */
import type { Command, Option } from 'commander';

/** The kind of value that an option or argument takes. */
export type ArgumentKind =
  | { readonly kind: 'nothing' | 'text' | 'file' | 'directory' }
  | { readonly kind: 'choice'; readonly choices: readonly string[] };

export interface OptionCompletion {
  /** The option's name with its leading dashes, such as `--port`. */
  readonly flag: string;
  readonly about: string;
  readonly accepts: ArgumentKind;
}

export interface CommandCompletion {
  readonly name: string;
  readonly about: string;
  readonly options: readonly OptionCompletion[];
  readonly argument: ArgumentKind;
}

export function completionsOf(program: Command): readonly CommandCompletion[] {
  return program.commands.map((command) => {
    const options = command.createHelp().visibleOptions(command);
    const [argument] = command.registeredArguments;
    return {
      name: command.name(),
      about: shortened(command.description()),
      options: options.flatMap(optionOf),
      argument: argument === undefined ? { kind: 'nothing' } : argumentKindOf(argument.name(), argument.argChoices),
    };
  });
}

function optionOf({ long, flags, description, argChoices }: Option): readonly OptionCompletion[] {
  if (long === undefined || long === null) return [];
  const takes = /[<[]([^>\]]+)/.exec(flags)?.[1];
  const accepts: ArgumentKind = takes === undefined ? { kind: 'nothing' } : argumentKindOf(takes, argChoices);
  return [{ flag: long, about: shortened(description), accepts }];
}

function argumentKindOf(name: string, choices: readonly string[] | undefined): ArgumentKind {
  if (choices !== undefined) return { kind: 'choice', choices };
  return { kind: name === 'directory' || name === 'file' ? name : 'text' };
}

/** Returns the first clause of a description. */
function shortened(text: string): string {
  return /^[^.:;]*/.exec(text)?.[0] ?? '';
}
