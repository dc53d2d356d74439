/**
 * Declares the command lines of the tools with `commander`. A command's flags are a table from field name to flag, so
 * that the compiler derives the type of the parsed options. An invalid command line exits with code 2.
 */
import { Command, CommanderError, Option } from 'commander';
import type { Parser } from './flag-parsers.ts';

/** A commander option whose value has the type `T`. */
export class Flag<T> extends Option {
  declare readonly valueType: T;
}

type Flags = Readonly<Record<string, Flag<unknown>>>;

export type Values<F extends Flags> = { readonly [Name in keyof F]: F[Name]['valueType'] };

interface CommandSpec<F extends Flags, Derived> {
  readonly name: string;
  /** One line for the list of subcommands. */
  readonly summary?: string;
  readonly description: string;
  readonly flags: F;
  /** Computes the options that depend on several flags. */
  readonly derive?: (values: Values<F>) => Derived;
  /** Text that follows the flags in the help. */
  readonly footer?: string;
}

export interface CommandDefinition<Options> {
  /** Returns a command that passes its options to `run`. Its `parse` throws `CommanderError` instead of exiting. */
  create(run: (options: Options) => void | Promise<void>): Command;
}

export type OptionsOf<Definition> = Definition extends CommandDefinition<infer Options> ? Options : never;

/** A flag with a default, which is written as on the command line. */
export function flag<T>(syntax: string, help: string, parse: Parser<T>, defaultText: string): Flag<T> {
  return new Flag<T>(syntax, help).argParser(parse).default(parse(defaultText), defaultText);
}

export function optionalFlag<T>(syntax: string, help: string, parse: Parser<T>): Flag<T | undefined> {
  return new Flag<T | undefined>(syntax, help).argParser(parse);
}

export function booleanFlag(syntax: string, help: string): Flag<boolean> {
  return new Flag<boolean>(syntax, help);
}

export function defineCommand<F extends Flags, Derived = unknown>(
  spec: CommandSpec<F, Derived>,
): CommandDefinition<Values<F> & Derived> {
  const { name, summary = '', description, flags, derive, footer } = spec;
  return {
    create(run): Command {
      const command = createProgram(name, description).summary(summary);
      for (const option of Object.values(flags)) command.addOption(option);
      if (footer !== undefined) command.addHelpText('after', `\n${footer}`);
      const valueOf = (option: Option): unknown =>
        (command.getOptionValue(option.attributeName()) as unknown) ?? (option.isBoolean() ? false : undefined);
      return command.action(() => {
        const entries = Object.entries(flags).map(([field, option]) => [field, valueOf(option)]);
        const values = Object.fromEntries(entries) as Values<F>;
        return run({ ...values, ...derive?.(values) } as Values<F> & Derived);
      });
    },
  };
}

export function createProgram(name: string, description: string): Command {
  return new Command(name).description(description).configureHelp({ helpWidth: 120 }).exitOverride();
}

/** Runs a program on the arguments of this process. Exits after `--help` or an invalid argument. */
export async function runProgram(program: Command): Promise<void> {
  try {
    await program.parseAsync();
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    process.exit(error.exitCode === 0 ? 0 : 2);
  }
}

/** Parses the arguments of a tool without subcommands. Exits after `--help` or an invalid argument. */
export function parseCommandLine<F extends Flags>(spec: CommandSpec<F, unknown>): Promise<Values<F>> {
  return new Promise((resolve, reject) => void runProgram(defineCommand(spec).create(resolve)).catch(reject));
}

/** Formats a titled list of names and their descriptions, for the footer of a help text. */
export function helpList<Name extends string>(
  title: string,
  names: readonly Name[],
  describe: (name: Name) => string,
): string {
  const width = Math.max(...names.map((name) => name.length));
  return [`${title}:`, ...names.map((name) => `  ${name.padEnd(width)}  ${describe(name)}`)].join('\n');
}
