/**
 * Generates the command-line reference from the help of every command. Options that several commands share, settings
 * and exit codes are described once, and each command links to them.
 */
import assert from 'node:assert/strict';
import type { Command, Option } from 'commander';
import { HELP_STYLE, wrapText } from '../../src/command-help.ts';
import { EXIT_CODES, exitCodeHelp } from '../../src/exit-codes.ts';
import { optionsOf } from '../../src/settings/setting-flags.ts';
import { ALL_SETTINGS } from '../../src/settings/start-settings.ts';

const BEGIN = `# The command line

This page is generated from the commands' help. Every command accepts \`-h\` or \`--help\`, which also prints its
[shared options](#shared-options) and [exit codes](#exit-codes). In a checkout, run \`torc\` through npm:
\`npm run torc -- get greeting\`.

Commands connect to port 7379 on this machine unless you set \`--host\`, \`--port\` or \`TORC_PORT\`. You can connect to any
node of a ring: requests are routed to the leader of each key.

**Binary data.** Keys and values are arbitrary bytes. A pipe receives a value byte for byte. On a terminal, binary data
is quoted, with \`\\xNN\` escapes. In JSON, valid UTF-8 is a string, and other bytes appear as \`{"hex": "00ff"}\`. Use
\`--hex\` to enter or list keys that cannot be typed in a shell. \`torc get\` writes at most one value to a pipe, because
concatenated values could not be separated again.

**Mistakes.** An unknown flag, a surplus argument, and a flag that does not apply to the chosen action are usage errors.
So is a flag that is repeated with another value, so give a list in one flag: \`--databases 0,1\`. Only \`torc start\` and
\`torc dev\` use the last value, as \`redis-server\` does, and warn. These flags add up: \`--disable-commands\`,
\`--rename-command\`, \`--user\` and \`--include\` of \`torc start\`, \`torc import --map\`, and \`torc cert --host\`.

**Colours** are only used on terminals. Set \`NO_COLOR\` to turn them off.

**Other spellings.** \`torc --version\` prints the release, and so do \`-v\`, \`-V\` and \`torc version\`. \`torc help get\` is
\`torc get --help\`, \`set\` is \`put\`, and \`delete\` is \`del\`. A command's name may be in capitals.

**JSON.** [JSON output](json.md) lists the fields that \`--json\` prints.

**Shell completion** is available for bash, zsh and fish: see \`torc completion --help\`.
`;

const USUAL_EXIT_2 = 'invalid usage, or no node was reachable';

/** Sets of shared options, each named by a command that has it. A command links to a set only if it has all of it. */
const SHARED_OPTIONS = [
  {
    title: 'Connection options',
    command: 'status',
    flags: '--host --port --url --user --password-file --tls --tls-ca --tls-cert --tls-key --tls-server-name',
  },
  { title: 'Data options', command: 'get', flags: '--db --json' },
  { title: 'Level option', command: 'get', flags: '--level' },
  { title: 'Change options', command: 'add', flags: '--yes --dry-run --no-wait --json' },
];

const SETTING_OPTIONS = ALL_SETTINGS.flatMap(optionsOf);

interface OptionSet {
  readonly title: string;
  readonly options: readonly Option[];
}

export function commandLinePage(program: Command): string {
  const sets = SHARED_OPTIONS.map(({ title, command, flags }): OptionSet => {
    const { options } = program.commands.find((one) => one.name() === command) ?? assert.fail(`no command ${command}`);
    const find = (flag: string): Option =>
      options.find(({ long }) => long === flag) ?? assert.fail(`torc ${command} has no ${flag}`);
    return { title, options: flags.split(' ').map(find) };
  });
  const commands = program.commands.map((command) => commandSection(command, sets));
  return [BEGIN, exitCodeSection(), '## Shared options\n', ...sets.map(optionSetSection), ...commands].join('\n');
}

function exitCodeSection(): string {
  const rows = EXIT_CODES.map(({ commands, means: [done, failed, notTried] }) => {
    const names = commands.map((name) => `\`${name}\``).join(', ');
    return `| ${names} | ${done} | ${failed} |${notTried === USUAL_EXIT_2 ? '' : ` ${notTried} `}|\n`;
  });
  const table = `| command | 0 | 1 | 2 |\n|---|---|---|---|\n${rows.join('')}`;
  return `## Exit codes\n\nWhere the last column is empty, 2 means: ${USUAL_EXIT_2}.\n\n${table}`;
}

function optionSetSection({ title, options }: OptionSet): string {
  const rows = options.map((option) => `| \`${option.flags}\` | ${descriptionOf(option)} |\n`);
  return `### ${title}\n\n| option | description |\n|---|---|\n${rows.join('')}`;
}

function commandSection(command: Command, sets: readonly OptionSet[]): string {
  const all = command.options.filter(({ hidden }) => !hidden);
  const used = sets.filter(({ options }) => options.every((option) => isAmong(option, all)));
  const settings = all.filter((option) => isAmong(option, SETTING_OPTIONS));
  const linked = [...used.flatMap(({ options }) => options), ...settings];
  const own = all.filter((option) => !isAmong(option, linked));

  const parts = [`## torc ${command.name()}`, `\`\`\`text\n${helpOf(command, own)}\n\`\`\``];
  const links = used.map(({ title }) => title.toLowerCase()).map((name) => `[${name}](#${name.replace(' ', '-')})`);
  if (links.length > 0) parts.push(`Also: ${links.join(', ')}.`);
  const flags = settings.map((option) => `\`${option.flags}\``);
  if (flags.length > 0) parts.push(`[Configuration](configuration.md) describes its other flags: ${flags.join(', ')}.`);
  return `${parts.join('\n\n')}\n`;
}

/** An option with the same flag but another description or default is a different one. */
function isAmong(option: Option, others: readonly Option[]): boolean {
  return others.some((other) => other.flags === option.flags && descriptionOf(other) === descriptionOf(option));
}

function descriptionOf(option: Option): string {
  return HELP_STYLE.optionDescription?.(option) ?? option.description;
}

/** Renders the help at 80 columns, without colours and exit codes, and with only these options. */
function helpOf(command: Command, options: readonly Option[]): string {
  let help = '';
  command
    .configureHelp({ ...HELP_STYLE, visibleOptions: () => [...options] })
    .configureOutput({ writeOut: (text) => (help += text), getOutHelpWidth: () => 80, getOutHasColors: () => false })
    .outputHelp();
  return help.replace(wrapText(exitCodeHelp(command.name())), '').trimEnd();
}
