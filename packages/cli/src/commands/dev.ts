/**
 * `torc dev`: runs a local ring of processes for development. It stops the nodes when it is stopped. If it is killed,
 * the nodes see their IPC channel close and shut down.
 */
import { join } from 'node:path';
import process from 'node:process';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { DEFAULT_PORT } from '@torc/server/serve-defaults';
import { logSegmentNumbers, manifestNumbers } from '@torc/storage/commit-log/names';
import { Command, Option } from 'commander';
import { DevCluster, type DevFlags } from '../dev/dev-cluster.ts';
import { DEV_HTTP_PORT } from '../dev/dev-http.ts';
import { findDevRing, namesIn } from '../dev/dev-members.ts';
import { addSettingOptions, readDevNodeSettings, UNSUPPORTED_SETTINGS } from '../dev/dev-settings.ts';
import { setExitCode } from '../exit.ts';
import { parseDatabasesArgument } from '../flags/database-list.ts';
import { integerParser } from '../flags/flag-values.ts';
import { reportSettingsErrors } from '../settings/setting-flags.ts';
import { addExamples } from '../command-help.ts';

const MAX_NODES = 16;
/** The subdirectory in which `npm start` of earlier releases kept the data of its standalone node. */
const STANDALONE_DIRECTORY = 'node-1';

/** `main` is the path of the CLI's entry script, which is used to spawn the nodes. */
export function devCommand(main: string): Command {
  const command = new Command('dev').summary('run a ring of nodes on this machine');
  command.description(
    'Run a ring of nodes on this machine. They accept clients on consecutive ports, starting at --port. Prints "torc cluster ready" when all nodes are connected.',
  );
  addOptions(command);
  addSettingOptions(command);
  addExamples(command, {
    examples: [
      ['torc dev', 'run three nodes on ports 7379 to 7381'],
      ['torc dev --nodes 5 --port 9000 --data /tmp/ring', ''],
      ['torc dev --nodes 6 --shards 2', 'simulate three hosts of two nodes each'],
    ],
    notes: [
      'In another terminal, try torc put greeting hello, torc status or torc ring. Ctrl-C stops the nodes cleanly and keeps their data. Running the command again starts only the nodes that are not running, such as one that was killed. That includes members that you have added, if their directories are inside --data; they keep their client ports, and get the settings of torc dev.',
      `The other settings of torc start also work, as flags, in the environment or in the --config file. The nodes get consecutive ports for TLS, metrics and Sentinel, and only the first opens the Unix socket. These settings do not apply: ${UNSUPPORTED_SETTINGS.join(', ')}.`,
    ],
  });
  return command.action((flags: DevFlags) => reportSettingsErrors(command, () => runDev(command, main, flags)));
}

async function runDev(command: Command, main: string, flags: DevFlags): Promise<void> {
  const { nodes, shards, data } = flags;
  if (nodes % shards !== 0) command.error(`error: --nodes (${nodes}) must be a multiple of --shards (${shards})`);
  const ring = findDevRing(flags);
  const settings = readDevNodeSettings(command, process.env, ring.members);
  const problem = directoryProblem(data);
  if (problem !== undefined) {
    process.stderr.write(`torc: ${problem}\n`);
    return setExitCode(1);
  }
  // Setting the title overwrites the arguments that `ps` shows.
  if (Object.keys(settings.secrets).length > 0) process.title = 'torc dev';
  await new DevCluster(main, flags, ring, settings).run();
}

function addOptions(command: Command): void {
  command
    .option('--nodes <count>', 'number of nodes that create the ring', integerParser(1, MAX_NODES), 3)
    .option(
      '--shards <count>',
      'nodes per simulated host; two replicas of a key never share a host',
      integerParser(1, MAX_NODES),
      1,
    )
    .option(
      '--port <port>',
      'client port of the first node; peer ports are 10000 higher',
      integerParser(1, 65_535 - PEER_PORT_OFFSET - MAX_NODES),
      DEFAULT_PORT,
    )
    .addOption(
      new Option(
        '--http-port <port>',
        `HTTP port of the first node, or 0 for free ports (default: ${DEV_HTTP_PORT}, or free ports if that is taken or --port is changed)`,
      )
        .argParser(integerParser(0, 65_535 - MAX_NODES))
        .env('TORC_HTTP_PORT'),
    )
    .option('--no-http', 'serve neither HTTP nor the live page, unless --http-port is set')
    .option(
      '--sharded <list>',
      'databases of a new ring that are sharded from the start, such as 0',
      parseDatabasesArgument,
    )
    .option(
      '--unsharded <list>',
      'databases of a new ring that stay unsharded; all others are sharded',
      parseDatabasesArgument,
    )
    .option('--data <directory>', 'parent directory for the data directories of the nodes', './data/dev')
    .addOption(
      new Option('--log-level <level>', 'minimum level that the nodes log to standard error')
        .choices(['debug', 'info', 'warn', 'error', 'silent'])
        .default('warn'),
    );
}

/**
 * Returns an error message if the directory holds the data of a standalone node. `torc dev` cannot use that data, and
 * starting an empty ring there would make the data appear lost.
 */
function directoryProblem(data: string): string | undefined {
  const standaloneDirectory = join(data, STANDALONE_DIRECTORY);
  const names = namesIn(standaloneDirectory);
  if (manifestNumbers(names).length === 0 && logSegmentNumbers(names).length === 0) return undefined;
  return (
    `${standaloneDirectory} holds the data of a standalone node from an earlier npm start, which torc dev cannot use. ` +
    `To serve that data, run "torc start --data ${standaloneDirectory}". To start an empty ring, move the directory away or choose another --data`
  );
}
