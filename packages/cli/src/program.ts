/**
 * Builds the command tree, which is used to run commands and to generate shell completion and the reference page.
 * Commands are loaded on demand, so `torc get` does not load the storage engine.
 */
import process from 'node:process';
import { Command } from 'commander';
import { EXIT_CODE_SUMMARY } from './exit-codes.ts';
import { HELP_STYLE, boldHeading, wrapText } from './command-help.ts';
import { watchRepeatedFlags } from './flags/repeated-flags.ts';
import { adviceForGuessedCommand, adviseOnUnknownWords } from './unknown-words.ts';
import { packageVersion } from './version.ts';

/** `main` is the path of the CLI's entry script. */
type Loader = (program: Command, main: string) => Promise<Command>;

/** The commands by name, below their headings in the help. */
const COMMANDS: Readonly<Record<string, Readonly<Record<string, Loader>>>> = {
  'Nodes:': {
    start: async () => (await import('./commands/start.ts')).startCommand(),
    dev: async (_, main) => (await import('./commands/dev.ts')).devCommand(main),
    status: async () => (await import('./commands/status.ts')).statusCommand(),
    converge: async () => (await import('./commands/converge.ts')).convergeReplicasCommand(),
    verify: async () => (await import('./commands/compare.ts')).verifyCommand(),
    repair: async () => (await import('./commands/compare.ts')).repairCommand(),
    compact: async () => (await import('./commands/compact.ts')).compactCommand(),
    hints: async () => (await import('./commands/hints.ts')).hintsCommand(),
    hot: async () => (await import('./commands/hot.ts')).hotSpotsCommand(),
    autoscale: async (_, main) => (await import('./commands/autoscale.ts')).autoscaleCommand(main),
    recover: async () => (await import('./commands/recover.ts')).recoverCommand(),
    topology: async () => (await import('./commands/topology.ts')).topologyCommand(),
    ring: async () => (await import('./commands/ring.ts')).ringCommand(),
    info: async () => (await import('./commands/info.ts')).infoCommand(),
  },
  'Members:': {
    add: async () => (await import('./commands/change.ts')).addMemberCommand(),
    remove: async () => (await import('./commands/change.ts')).removeMemberCommand(),
    replace: async () => (await import('./commands/change.ts')).replaceMemberCommand(),
    weight: async () => (await import('./commands/change.ts')).setMemberWeightCommand(),
    rebalance: async () => (await import('./commands/change.ts')).rebalanceCommand(),
    replicas: async () => (await import('./commands/replicas.ts')).replicasCommand(),
    moves: async () => (await import('./commands/moves.ts')).replicaMovesCommand(),
    quiesce: async () => (await import('./commands/quiesce.ts')).quiesceCommand(),
    dc: async () => (await import('./commands/dc.ts')).dcCommand(),
  },
  'Keys:': {
    db: async () => (await import('./commands/db.ts')).dbCommand(),
    get: async () => (await import('./commands/get.ts')).getCommand(),
    put: async () => (await import('./commands/put.ts')).putCommand(),
    del: async () => (await import('./commands/del.ts')).delCommand(),
    scan: async () => (await import('./commands/scan.ts')).scanCommand(),
    changes: async () => (await import('./commands/changes.ts')).changesCommand(),
    explain: async () => (await import('./commands/explain.ts')).explainCommand(),
  },
  'Backup and migration:': {
    export: async () => (await import('./commands/export.ts')).exportCommand(),
    backup: async () => (await import('./commands/backup.ts')).backupCommand(),
    import: async () => (await import('./commands/import.ts')).importCommand(),
  },
  'Directories of stopped nodes:': {
    inspect: async () => (await import('./commands/inspect.ts')).inspectCommand(),
    fsck: async () => (await import('./commands/fsck.ts')).fsckCommand(),
  },
  'Tools:': {
    bench: async () => (await import('./commands/bench.ts')).benchCommand(),
    cert: async () => (await import('./commands/cert.ts')).certCommand(),
    completion: async (program) => (await import('./commands/completion.ts')).completionCommand(program),
  },
};

const ENTRIES = Object.entries(COMMANDS).flatMap(([group, loaders]) =>
  Object.entries(loaders).map(([name, load]) => ({ name, group, load })),
);

/**
 * The name of the command that generates shell completion scripts. Commands are normally loaded on demand, but this one
 * needs all of them loaded in order to list them.
 */
const COMPLETION_COMMAND = 'completion';

const BEGIN = `
${boldHeading('Getting started:')}
  torc dev                   run three local nodes in the foreground
  torc put greeting hello    store a value, from another terminal
  torc get greeting          read it back
  torc status                check the health of the nodes

${wrapText('Each command has help with examples: torc get --help. Commands connect to port 7379 unless --port or TORC_PORT is set.')}

${wrapText(EXIT_CODE_SUMMARY)}`;

/** Builds the program with only the command `asked`, or with all commands if none has that name. */
export async function torcProgram(main: string, asked?: string): Promise<Command> {
  const program = new Command('torc')
    .description('Torc: a durable, replicated key-value store that speaks the Redis protocol.')
    .version(packageVersion(), '--version', 'print the version')
    .addHelpText('after', BEGIN)
    .helpCommand(false);
  const found = ENTRIES.filter(({ name }) => name === asked && name !== COMPLETION_COMMAND);
  const wanted = found.length > 0 || asked === '--version' ? found : ENTRIES;
  for (const { group, load } of wanted) {
    program.addCommand((await load(program, main)).helpGroup(group));
  }
  // `torc help restore` prints the general help.
  const advice = adviceForGuessedCommand(asked ?? '');
  if (advice !== undefined) program.addHelpText('after', `\n${wrapText(`There is no command ${asked}. ${advice}`)}`);
  for (const command of [program, ...program.commands]) {
    adviseOnUnknownWords(command);
    command
      .configureHelp(HELP_STYLE)
      .exitOverride()
      .showHelpAfterError(`(${command === program ? 'torc' : `torc ${command.name()}`} --help lists the options)`);
  }
  // `torc start` writes its warnings to the node's log.
  for (const command of program.commands) if (command.name() !== 'start') checkRepeatedFlags(command);
  return program;
}

/** As with `torc start` and `redis-server`, a later flag of `torc dev` overrides one that a script has given. */
function checkRepeatedFlags(command: Command): void {
  const repetitions = watchRepeatedFlags(command);
  command.hook('preAction', () => {
    for (const { flag, warning } of repetitions()) {
      if (command.name() === 'dev') process.stderr.write(`warning: ${warning}\n`);
      else command.error(`error: ${flag} is repeated: give it once, with all items if it takes a list`);
    }
  });
}

const ALIASES: ReadonlyMap<string, string> = new Map([
  ['-v', '--version'],
  ['-V', '--version'],
  ['version', '--version'],
  ['set', 'put'],
  ['delete', 'del'],
]);

/** Accepts the spellings of other programs: `torc help get` is `torc get --help`, `torc set k v` is `torc put k v`. */
export function resolveCommandAliases([first, ...rest]: readonly string[]): readonly string[] {
  if (first === undefined) return [];
  // Accept a command name in upper case, because Redis commands are often typed that way.
  const word = /^[A-Z]+$/.test(first) ? first.toLowerCase() : first;
  if (word !== 'help') return [ALIASES.get(word) ?? word, ...rest];
  return [...resolveCommandAliases(rest.slice(0, 1)), '--help'];
}
