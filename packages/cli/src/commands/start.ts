/**
 * `torc start`: runs one node, standalone or as a member of a ring, until it is stopped. Its settings are defined in
 * `../settings/start-settings.ts`, and Redis's directives in `../redis-conf/directives.ts`.
 */
import process from 'node:process';
import { NodeLog } from '@torc/server/log/node-log';
import { memoryLimitBytes } from '@torc/server/process/memory-limit';
import { Command, type ParseOptionsResult } from 'commander';
import { requireWritableLogFile, startInBackground, writePidFile } from '../daemon.ts';
import { setExitCode } from '../exit.ts';
import { watchRepeatedFlags } from '../flags/repeated-flags.ts';
import {
  checkRedisDataFiles,
  persistenceWarnings,
  type RedisDataFiles,
  redisDataPaths,
} from '../redis-conf/data-files.ts';
import { withRedisDefaults } from '../redis-conf/defaults.ts';
import { commonRedisOptions, splitRedisFlags, type SplitFlags } from '../redis-conf/flags.ts';
import {
  imageDirectives,
  imagePasswordVariable,
  rejectUnsupportedImageVariables,
  withImagePassword,
} from '../redis-conf/image-variables.ts';
import { expandIncludes, readRedisConf } from '../redis-conf/reader.ts';
import { preferRackToZoneDirective, type RedisConfig, translateDirectives } from '../redis-conf/translate.ts';
import { replacedUsersWarnings, withRedisUsers } from '../redis-conf/users.ts';
import { checkStartConfig } from '../settings/config-check.ts';
import { readConfigFile } from '../settings/config-file.ts';
import { readPolicyFile } from '../settings/policy/policy-file.ts';
import { formatEffectiveConfig, formatIgnoredDirectives, isHidden } from '../settings/effective-config.ts';
import { repeatedAttributeWarnings } from '../settings/member-settings.ts';
import { memoryLimitWarnings, resolveWithinMemoryLimit } from '../settings/memory-budget.ts';
import { configFileOption, givenFlags, optionsOf, reportSettingsErrors } from '../settings/setting-flags.ts';
import { sourceOf } from '../settings/resolve-settings.ts';
import { planStart, type StartPlan } from '../settings/start-plan.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../settings/start-settings.ts';
import { requireHiddenSecrets } from '../settings/user-settings.ts';
import { addExamples } from '../command-help.ts';
import { packageVersion } from '../version.ts';
import { startNode } from './start-node.ts';

interface ConfigFlags {
  readonly config?: string;
  readonly configCheck: boolean;
  readonly printConfig: boolean;
}

export interface StartConfig {
  readonly plan: StartPlan;
  readonly redis: RedisConfig;
  readonly warnings: readonly string[];
}

const REDIS_FLAGS_GROUP = 'Flags of redis-server (any directive can be a flag):';

/** Commander cannot parse the flags of redis-server, so this class extracts them before it parses the rest. */
export class StartCommand extends Command {
  redisFlags: Omit<SplitFlags, 'own'> = { directives: [], secrets: [] };
  flagWarnings: readonly string[] = [];

  override parseOptions(args: string[]): ParseOptionsResult {
    const options = this.options.filter(({ helpGroupHeading }) => helpGroupHeading !== REDIS_FLAGS_GROUP);
    const { own, ...redisFlags } = splitRedisFlags(args, options);
    this.redisFlags = redisFlags;
    const repetitions = watchRepeatedFlags(this);
    const parsed = super.parseOptions(own);
    this.flagWarnings = repetitions().map(({ warning }) => warning);
    return parsed;
  }
}

export function startCommand(): StartCommand {
  const command = new StartCommand('start');
  command
    .summary('run one node')
    .description(
      'Run one node in the foreground. It prints a line starting with "torc ready" once it accepts clients. Ctrl-C stops it cleanly.',
    )
    .argument('[file]', "a redis.conf; with it, the default port and addresses are Redis's");
  for (const { title, settings } of START_SETTINGS) {
    for (const option of settings.flatMap(optionsOf)) command.addOption(option.helpGroup(`${title}:`));
  }
  for (const option of commonRedisOptions()) command.addOption(option.helpGroup(REDIS_FLAGS_GROUP));
  command
    .optionsGroup('Configuration:')
    .addOption(configFileOption())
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
      ['torc start redis.conf --print-config', 'convert a redis.conf to TOML'],
    ],
    notes: [
      'Every setting can be given as a flag (--max-connections 500), an environment variable (TORC_MAX_CONNECTIONS=500), or a line in the --config file (max-connections = 500). Flags override the environment, which overrides a redis.conf, which overrides the --config file. To turn a switch off, use its --no- form, such as --no-salvage.',
    ],
  });
  return command.action((redisConf: string | undefined, flags: ConfigFlags) =>
    reportSettingsErrors(command, () => runStart(command, redisConf, flags)),
  );
}

async function runStart(command: StartCommand, redisConf: string | undefined, flags: ConfigFlags): Promise<void> {
  const config = readStartConfig(command, redisConf, process.env);
  const { plan, redis, warnings } = config;
  const isDryRun = flags.printConfig || flags.configCheck;
  if (isDryRun) for (const warning of warnings) printWarning(warning);
  if (flags.printConfig) {
    process.stdout.write(formatEffectiveConfig(START_SETTINGS, plan.resolved) + formatIgnoredDirectives(redis.ignored));
    for (const { setting } of plan.resolved.filter(isHidden))
      printWarning(`${setting.name} is hidden: a node does not start from this output until you provide its value`);
    if (!flags.configCheck) return;
  }
  const redisDirectory = redis.values.get('dir') ?? (redisConf === undefined ? undefined : '.');
  const dataFiles = checkRedisDataFiles(plan, redis.values, redisDirectory);
  if (plan.process.logFile !== undefined) requireWritableLogFile(plan.process.logFile);
  if (flags.configCheck) return printCheck(config, dataFiles, flags);
  if (plan.process.daemonizes) return setExitCode(await startInBackground([redisConf, flags.config]));
  // Setting the title overwrites the arguments that `ps` shows.
  if (command.redisFlags.secrets.length > 0) process.title = 'torc start';
  await startWithWarnings(config, dataFiles, redisDataPaths(plan, redis.values, redisDirectory));
}

async function printCheck(
  { plan, redis }: StartConfig,
  dataFiles: RedisDataFiles | undefined,
  { printConfig }: ConfigFlags,
): Promise<void> {
  const result = await checkStartConfig(plan);
  if (dataFiles !== undefined)
    printWarning(`the node does not load ${dataFiles.files}; to import: ${dataFiles.command}`);
  if (dataFiles?.warning !== undefined) printWarning(dataFiles.warning);
  if (redis.ignored.size > 0 && !printConfig)
    process.stderr.write(`note: unnecessary, and ignored: ${[...redis.ignored.keys()].join(' ')}\n`);
  // With `--print-config`, print the result as a comment, so that the output remains valid TOML.
  process.stdout.write(`${printConfig ? '\n# ' : ''}${result}\n`);
}

function startWithWarnings(
  { plan, redis, warnings }: StartConfig,
  dataFiles: RedisDataFiles | undefined,
  redisPaths: readonly string[],
): Promise<void> {
  const { options, forming } = plan.start;
  const { pidFile, logFile } = plan.process;
  const log = new NodeLog(options.logger);
  const warn = (warning: string): void => {
    log.emit('config-warning', { warning });
    // An operator rarely reads the log file after a start that has succeeded.
    if (logFile !== undefined) printWarning(warning);
  };
  if (redis.ignored.size > 0) log.emit('directives-ignored', { directives: [...redis.ignored.keys()].join(' ') });
  for (const warning of warnings) warn(warning);
  if (dataFiles !== undefined) log.emit('redis-files-ignored', { files: dataFiles.files, command: dataFiles.command });
  if (dataFiles?.warning !== undefined) warn(dataFiles.warning);
  // Write the pid file only once the node listens, so that a failed start does not overwrite that of a running node.
  return startNode({ ...options, redisPaths }, forming, () => {
    const warning = pidFile === undefined ? undefined : writePidFile(pidFile);
    if (warning !== undefined) warn(warning);
  });
}

function printWarning(warning: string): void {
  process.stderr.write(`warning: ${warning}\n`);
}

/** Combines all sources of settings, once `command` has parsed its arguments. Throws a `SettingsError`. */
export function readStartConfig(
  command: StartCommand,
  redisConf: string | undefined,
  environment: NodeJS.ProcessEnv,
): StartConfig {
  const toml = readConfigFile(command.opts<ConfigFlags>().config, ALL_SETTINGS);
  const { directives, secrets } = command.redisFlags;
  const lines = [...imageDirectives(environment), ...(redisConf === undefined ? [] : readRedisConf(redisConf))];
  const redis = translateDirectives({ file: lines, flags: expandIncludes(directives) }, environment);
  const warnings = [...command.flagWarnings, ...redis.warnings];
  for (const flag of new Set(secrets))
    warnings.push(
      `other users can see ${flag} in ps while the node starts: put passwords into a file or the environment`,
    );
  const flags = givenFlags(command, ALL_SETTINGS);
  const sources = preferRackToZoneDirective({
    flags,
    redisFlags: redis.flags,
    environment,
    redisFile: redis.file,
    file: toml,
  });
  const limitBytes = memoryLimitBytes();
  const given = resolveWithinMemoryLimit(ALL_SETTINGS, sources, limitBytes);
  warnings.push(
    ...memoryLimitWarnings(given.options, limitBytes),
    ...replacedUsersWarnings(sources),
    ...repeatedAttributeWarnings(given),
  );
  const warn = (warning: string): void => void warnings.push(warning);
  const withUsers = withRedisUsers(given, redis, redisConf !== undefined, warn);
  const withPassword = withImagePassword(withUsers, environment, warn);
  const { resolved, options } = redisConf === undefined ? withPassword : withRedisDefaults(withPassword, warn);
  if (
    redisConf === undefined &&
    options.requirepass !== withUsers.options.requirepass &&
    sourceOf(given, 'bind') === 'default'
  )
    warn(
      `${imagePasswordVariable(environment)?.name} sets only the password: for Redis's port and addresses, run the command redis-server`,
    );
  requireHiddenSecrets(toml, options);
  rejectUnsupportedImageVariables(environment, options);
  const scaled = options.policyFile === undefined ? {} : { autoscale: readPolicyFile(options.policyFile) };
  const plan = planStart(resolved, { ...options, ...scaled }, packageVersion());
  return { plan, redis, warnings: [...warnings, ...plan.warnings, ...persistenceWarnings(plan, redis.values)] };
}
