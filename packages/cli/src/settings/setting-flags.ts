/** The command-line flags of settings, for `torc start` and `torc dev`. */
import { type Command, Option } from 'commander';
import { CumulativeOption } from '../flags/repeated-flags.ts';
import type { Setting } from './setting.ts';
import { SettingsError } from './settings-error.ts';

/**
 * Builds the command-line options for a setting. The default value given here is only displayed in `--help`; the
 * effective value is resolved later from flags, environment and file.
 */
export function optionsOf({
  name,
  valueName,
  about,
  defaultValue,
  choices,
  isCumulative,
  normalize,
  read,
}: Setting): readonly Option[] {
  if (valueName === undefined) return [new Option(`--${name}`, about), new Option(`--no-${name}`).hideHelp()];
  const says = typeof defaultValue === 'object' ? defaultValue.description : defaultValue;
  const FlagOption = isCumulative === true ? CumulativeOption : Option;
  const option = new FlagOption(`--${name} <${valueName}>`, about).default(says, says);
  if (choices !== undefined) option.choices(choices);
  return [
    option.argParser((text, earlier: string | undefined) => {
      read(normalize(text));
      return isCumulative === true && earlier !== undefined ? `${normalize(earlier)},${normalize(text)}` : text;
    }),
  ];
}

export function configFileOption(): Option {
  return new Option('--config <file>', 'read settings from a TOML file').env('TORC_CONFIG');
}

/** Returns the values that were given on the command line, by the name of the setting. */
export function givenFlags(command: Command, settings: readonly Setting[]): ReadonlyMap<string, string> {
  const flags = new Map<string, string>();
  for (const { name } of settings) {
    const attribute = new Option(`--${name}`).attributeName();
    if (command.getOptionValueSource(attribute) === 'cli') flags.set(name, String(command.getOptionValue(attribute)));
  }
  return flags;
}

/** Runs `action`, and reports a `SettingsError` as a usage error of `command`. */
export async function reportSettingsErrors(command: Command, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    command.error(error.problems.map((problem) => `error: ${problem}`).join('\n'));
  }
}
