/**
 * `torc start`: runs one node in the foreground, standalone or as a member of a ring, until SIGTERM, SIGINT or SIGHUP.
 * Its settings are defined in `../settings/start-settings.ts`.
 */
import process from 'node:process';
import { Command, Option } from 'commander';
import { checkStartConfig } from '../settings/config-check.ts';
import { readConfigFile } from '../settings/config-file.ts';
import { readPolicyFile } from '../settings/policy/policy-file.ts';
import { formatEffectiveConfig } from '../settings/effective-config.ts';
import { trimAndUnquote, type Setting } from '../settings/setting.ts';
import { resolveSettings } from '../settings/resolve-settings.ts';
import { SettingsError } from '../settings/settings-error.ts';
import { planStart, type StartPlan } from '../settings/start-plan.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../settings/start-settings.ts';
import { addExamples } from '../command-help.ts';
import { packageVersion } from '../version.ts';
import { startNode } from './start-node.ts';

interface ConfigFlags {
  readonly config?: string;
  readonly configCheck: boolean;
  readonly printConfig: boolean;
}

export function startCommand(): Command {
  const command = new Command('start')
    .summary('run one node')
    .description(
      'Run one node in the foreground. It prints a line starting with "torc ready" once it accepts clients. Ctrl-C stops it cleanly.',
    );
  for (const { title, settings } of START_SETTINGS) {
    for (const option of settings.flatMap(optionsOf)) command.addOption(option.helpGroup(`${title}:`));
  }
  command
    .optionsGroup('Configuration:')
    .addOption(new Option('--config <file>', 'read settings from a TOML file').env('TORC_CONFIG'))
    .option(
      '--config-check',
      'check the settings and data directory without starting; the exit code is 0 if the node would start, and 2 otherwise',
      false,
    )
    .option('--print-config', 'print the effective settings as a TOML file, with the source of each value', false);
  addExamples(command, {
    examples: [
      ['torc start', 'port 7379, data in ./data/node-1'],
      ['torc start --port 0 --data /tmp/try', 'pick a free port and print it'],
      ['torc start --memory 2gb --print-config', 'show the effective settings'],
      ['TORC_MEMORY=2gb torc start --config-check', 'check without starting'],
    ],
    notes: [
      'Every setting can be given as a flag (--max-connections 500), an environment variable (TORC_MAX_CONNECTIONS=500), or a line in the --config file (max-connections = 500). Flags override the environment, which overrides the file. To turn a switch off, use its --no- form, such as --no-salvage.',
    ],
  });
  return command.action(async (flags: ConfigFlags) => {
    try {
      const plan = planOf(command, flags);
      if (flags.printConfig) process.stdout.write(formatEffectiveConfig(START_SETTINGS, plan.resolved));
      // If `--print-config` is also given, print the result of `--config-check` as a comment, so that the output
      // remains valid TOML.
      if (flags.configCheck)
        process.stdout.write(`${flags.printConfig ? '\n# ' : ''}${await checkStartConfig(plan)}\n`);
      if (flags.printConfig || flags.configCheck) return;
      await startNode(plan.start.options, plan.start.forming);
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      command.error(error.problems.map((problem) => `error: ${problem}`).join('\n'));
    }
  });
}

function planOf(command: Command, { config }: ConfigFlags): StartPlan {
  // An empty TORC_CONFIG means that there is no file.
  const path = trimAndUnquote(config ?? '');
  const file = path === '' ? new Map<string, never>() : readConfigFile(path, ALL_SETTINGS);
  const flags = new Map(ALL_SETTINGS.flatMap((setting) => flagGiven(command, setting)));
  const { resolved: settled, options } = resolveSettings(ALL_SETTINGS, { flags, environment: process.env, file });
  const scaled = options.policyFile === undefined ? {} : { autoscale: readPolicyFile(options.policyFile) };
  return planStart(settled, { ...options, ...scaled }, packageVersion());
}

/**
 * Builds the command-line options for a setting. The default value given here is only displayed in `--help`; the
 * effective value is resolved later from flags, environment and file.
 */
function optionsOf({ name, valueName, about, defaultValue, choices, normalize, read }: Setting): readonly Option[] {
  if (valueName === undefined) return [new Option(`--${name}`, about), new Option(`--no-${name}`).hideHelp()];
  const says = typeof defaultValue === 'object' ? defaultValue.description : defaultValue;
  const option = new Option(`--${name} <${valueName}>`, about).default(says, says);
  if (choices !== undefined) option.choices(choices);
  return [
    option.argParser((text) => {
      read(normalize(text));
      return text;
    }),
  ];
}

function flagGiven(command: Command, { name }: Setting): readonly (readonly [string, string])[] {
  const attribute = new Option(`--${name}`).attributeName();
  if (command.getOptionValueSource(attribute) !== 'cli') return [];
  return [[name, String(command.getOptionValue(attribute))]];
}
