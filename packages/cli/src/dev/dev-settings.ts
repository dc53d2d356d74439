/** Passes the settings of `torc start` on to the nodes of `torc dev`. A new setting is passed on by default. */
import { memoryLimitBytes } from '@torc/server/process/memory-limit';
import { replicaShortage } from '@torc/server/settings/replicas';
import type { Command } from 'commander';
import { readConfigFile } from '../settings/config-file.ts';
import { resolveWithinMemoryLimit } from '../settings/memory-budget.ts';
import type { ResolvedSetting } from '../settings/resolve-settings.ts';
import { environmentVariableOf } from '../settings/setting.ts';
import { configFileOption, givenFlags, optionsOf } from '../settings/setting-flags.ts';
import { SettingsError } from '../settings/settings-error.ts';
import { ALL_SETTINGS } from '../settings/start-settings.ts';
import type { DevMember } from './dev-members.ts';

/** `torc dev` has flags of its own with these names. */
const OWN_FLAGS = ['port', 'http-port', 'data', 'log-level', 'sharded', 'unsharded'];

/** These settings identify one process, or form a ring in another way. */
export const UNSUPPORTED_SETTINGS: readonly string[] = `node peers bootstrap expect join join-unlisted standby peer-port
  dc rack zone host-label machine-id weight tls-cluster tls-cluster-ca-cert-file daemonize pidfile`.split(/\s+/);

const CONSECUTIVE_PORTS = ['tls-port', 'metrics-port', 'sentinel-port'];
const SHOWN_IN_HELP = [
  'cluster-enabled',
  'maxmemory',
  'maxmemory-policy',
  'memory',
  'notify-keyspace-events',
  'replicas',
];
const PASSED_ON = ALL_SETTINGS.filter(({ name }) => !OWN_FLAGS.includes(name) && !UNSUPPORTED_SETTINGS.includes(name));

export interface DevNodeSettings {
  /** The flags of each of the given members. */
  readonly args: readonly (readonly string[])[];
  /** The secrets that were given as flags, as environment variables, which `ps` does not show. */
  readonly secrets: Readonly<Record<string, string>>;
}

export function addSettingOptions(command: Command): void {
  command.addOption(configFileOption());
  for (const option of PASSED_ON.flatMap(optionsOf))
    command.addOption(option.hideHelp(!SHOWN_IN_HELP.includes(option.name())));
}

/** Call this once `command` has parsed its arguments. Throws a `SettingsError`. */
export function readDevNodeSettings(
  command: Command,
  environment: NodeJS.ProcessEnv,
  members: readonly Pick<DevMember, 'index'>[],
): DevNodeSettings {
  const { config, nodes, shards } = command.opts<{ config?: string; nodes: number; shards: number }>();
  const sources = { flags: givenFlags(command, PASSED_ON), environment, file: readConfigFile(config, ALL_SETTINGS) };
  const { resolved, options } = resolveWithinMemoryLimit(
    PASSED_ON,
    sources,
    memoryLimitBytes() / Math.max(members.length, 1),
  );
  if (members.length > 1 && (options.advertise?.respPort ?? options.advertise?.peerPort) !== undefined)
    throw new SettingsError(['the nodes cannot advertise the same port: give --advertise only a host']);
  const hosts = Array.from({ length: nodes / shards }, (_, at) => ({ host: `h${at + 1}`, dc: 'dc1' }));
  const shortage = options.replicas && replicaShortage(hosts, options.replicas);
  if (shortage !== undefined)
    throw new SettingsError([`${shortage}: set --replicas to a number up to ${hosts.length}, or raise --nodes`]);
  const plain = resolved.filter(({ setting, source }) => source !== 'default' && setting.isSecret !== true);
  const secrets = resolved.filter(({ setting, source }) => source === 'flag' && setting.isSecret === true);
  // A daemon would outlive `torc dev`.
  const common = ['--daemonize=no', `--config=${config ?? ''}`];
  return {
    args: members.map(({ index }) => [...common, ...plain.map((one) => flagForNode(one, index))]),
    secrets: Object.fromEntries(secrets.map(({ setting, text = '' }) => [environmentVariableOf(setting.name), text])),
  };
}

function flagForNode({ setting: { name, valueName }, text }: ResolvedSetting, index: number): string {
  if (valueName === undefined) return text === 'true' ? `--${name}` : `--no-${name}`;
  if (CONSECUTIVE_PORTS.includes(name) && Number(text) !== 0) return `--${name}=${Number(text) + index}`;
  return `--${name}=${name === 'unixsocket' && index > 0 ? '' : text}`;
}
