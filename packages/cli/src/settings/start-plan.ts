/** Checks that the settings of `torc start` are consistent, and converts them to server options. */
import { DamageError } from '@torc/base/errors';
import { defaultMachineId } from '@torc/server/process/machine-id';
import { initialShardingLayouts, pinnedShardingLayoutConflict } from '@torc/server/settings/database-list';
import { readNodeNameIfSoleRingFounder } from '@torc/server/directory/members-file';
import { hostToAdvertise, ownAddress } from '@torc/server/settings/own-address';
import { PeerListError } from '@torc/server/settings/peer-list';
import { resolveOwnAddress } from '@torc/server/join/peer-network';
import { appendToLogFile, LogOutput } from '@torc/server/log/log-output';
import { nodeLogger } from '@torc/server/log/logger';
import { NodeCredentials } from '@torc/server/node-credentials';
import { CredentialError } from '@torc/server/process/credential-files';
import { MEMTABLES } from '@torc/server/process/memory-limit';
import { requireSecureBind, UnsafeBindError } from '@torc/server/secure-bind';
import type { ServeOptions } from '@torc/server/server';
import { sizeText } from '../flags/flag-values.ts';
import { ringCreateOrJoinOptionsOf, type RingCreateOrJoinOptions } from './ring-formation.ts';
import { SettingsError } from './settings-error.ts';
import type { ProcessOptions, StartOptions } from './setting.ts';
import type { ResolvedSetting } from './resolve-settings.ts';
import { clusterDisabledFlagConflicts } from './mode-settings.ts';
import { tlsProblems } from './tls-settings.ts';
import { validateAclFile } from './user-settings.ts';

export interface StartPlan {
  /**
   * The effective settings. If `--peers` or `--advertise` overrides another setting, that setting is listed with the
   * value that the node will actually use.
   */
  readonly resolved: readonly ResolvedSetting[];
  readonly start: { readonly options: ServeOptions; readonly forming?: RingCreateOrJoinOptions };
  readonly process: ProcessOptions;
  readonly warnings: readonly string[];
}

type ServerPlan = Pick<StartPlan, 'resolved' | 'start'>;

/** Throws a `SettingsError` if the settings conflict. */
export function planStart(resolved: readonly ResolvedSetting[], options: StartOptions, version: string): StartPlan {
  requireMemory(options);
  const conflict = pinnedShardingLayoutConflict(options);
  const problems = [
    ...tlsProblems(options),
    ...clusterDisabledFlagConflicts(options),
    ...(conflict === undefined ? [] : [conflict]),
  ];
  if (problems.length > 0) throw new SettingsError(problems);
  validateAclFile(options);
  const plan = planOf(resolved, options, version);
  const { options: serving, forming } = plan.start;
  if (serving.isPortClosed === true && forming !== undefined)
    throw new SettingsError(['a member of a ring needs a TCP port besides its Unix socket: set --port']);
  requireExposable(serving, forming);
  const { daemonizes = false, pidFile, logFile, ignoresRedisFiles = false } = options;
  return { ...plan, process: { daemonizes, pidFile, logFile, ignoresRedisFiles }, warnings: exposureWarnings(plan) };
}

function planOf(resolved: readonly ResolvedSetting[], options: StartOptions, version: string): ServerPlan {
  const sourceOf = (name: string): ResolvedSetting | undefined => resolved.find(({ setting }) => setting.name === name);
  // The defaults of all settings have already been applied to `options`.
  const { logLevel = 'info', logFormat = 'json', bind, ...given } = options;
  const bound = sourceOf('bind')?.source === 'default' ? {} : { bind };
  // As in Redis, port 0 together with a TLS port or a Unix socket disables the plaintext port.
  const port = given.port === 0 ? (given.tlsPort ?? 0) : given.port;
  const isPortClosed = port === 0 && given.tlsPort === undefined && given.unixSocket !== undefined;
  const { logFile } = given;
  const logOutput = new LogOutput(logFile === undefined ? undefined : (bytes) => appendToLogFile(logFile, bytes));
  const logger = nodeLogger(logLevel, logFormat, logOutput);
  const machineId = given.machineId === 'off' ? undefined : (given.machineId ?? defaultMachineId());
  const common = { ...given, ...bound, port, isPortClosed, machineId, version, logger, logOutput } as ServeOptions;
  const forming = ringCreateOrJoinOptionsOf(options);
  const advertised = common.bind === undefined ? common.advertise?.host : undefined;
  const withBind = (one: ResolvedSetting): ResolvedSetting =>
    one.setting.name === 'bind' && advertised !== undefined
      ? { ...one, text: advertised, source: 'ring', where: 'from advertise' }
      : one;
  if (forming !== undefined) return { resolved: resolved.map(withBind), start: { options: common, forming } };
  const { node, members, buckets, partitions, replicas, mayFound = false } = options;
  if (node === undefined && members === undefined && !mayFound) {
    if (buckets !== undefined) throw new SettingsError(['--bucket requires --peers: it only applies to rings']);
    if (partitions !== undefined) throw new SettingsError(['--partitions requires --peers: it only applies to rings']);
    // The command line describes a standalone node. But the node may have become a ring member since its first start,
    // without its command line being changed. Its data directory shows whether that happened.
    const founder = readNodeNameIfSoleRingFounder(common.dataDirectory);
    const grown = founder === undefined ? {} : { forming: { how: { expect: 1, replicas }, own: { node: founder } } };
    return { resolved, start: { options: common, ...grown } };
  }
  if (node === undefined || members === undefined) {
    throw new SettingsError(['a member of a ring needs --node and --peers, or --bootstrap and --expect, or --join']);
  }
  const own = members.find((one) => one.node === node);
  if (own === undefined)
    throw new SettingsError([`--peers does not include this node, ${node}: add it to the list, or correct --node`]);
  const typed = sourceOf('port');
  // Reject a `port` setting that differs from this node's client port in `--peers`, but only if it came from a flag or
  // the configuration file. The variable TORC_PORT is exempt, because it may be set only to tell other `torc` commands
  // which node to connect to.
  if ((typed?.source === 'flag' || typed?.source === 'file') && own.respPort !== common.port) {
    throw new SettingsError([
      `${typed.where}: the port conflicts with --peers: use the /resp= port of this node's entry there or, if it has none, its peer port minus 10000`,
    ]);
  }
  if (own.peerPort !== (options.peerPort ?? own.peerPort)) {
    throw new SettingsError([
      `${sourceOf('peer-port')?.where}: --peers sets the peer port to ${own.peerPort}, which conflicts with this setting; remove the setting`,
    ]);
  }
  const layouts = initialShardingLayouts(options, members, buckets);
  const founded = { ...(buckets && { buckets }), ...(partitions && { partitions }), replicas, ...layouts };
  const listed = new Map([['port', String(own.respPort)]]);
  if (common.bind === undefined) listed.set('bind', own.host);
  return {
    resolved: resolved.map((one) => fromList(one, listed.get(one.setting.name))).map(withBind),
    start: { options: { ...common, isPortClosed: false, peering: { node, members, mayFound, ...founded } } },
  };
}

function fromList(one: ResolvedSetting, text: string | undefined): ResolvedSetting {
  return text === undefined ? one : { ...one, text, source: 'ring', where: 'from peers' };
}

function requireMemory({ engine }: StartOptions): void {
  const { memoryBytes = 0, memtableBytes = 0 } = engine ?? {};
  if (memtableBytes * MEMTABLES <= memoryBytes) return;
  throw new SettingsError([
    `--memory ${sizeText(memoryBytes)} is less than three memtables of ${sizeText(memtableBytes)}: raise it, or lower --memtable`,
  ]);
}

/**
 * Returns a warning if the node may start only because `protected-mode no` allows remote clients without a password.
 */
function exposureWarnings({ start: { options, forming } }: ServerPlan): readonly string[] {
  if (options.allowsOpenClients !== true) return [];
  try {
    requireExposable({ ...options, allowsOpenClients: false }, forming);
    return [];
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return ['protected-mode is off and clients need no password: anyone who can reach this node can change all data'];
  }
}

/**
 * Checks that the node's credentials are valid, and are sufficient for the network addresses that it would listen on.
 * Throws a `SettingsError` otherwise.
 */
function requireExposable(options: ServeOptions, forming: RingCreateOrJoinOptions | undefined): void {
  const { peering, tlsCluster, host, bind = [host], port } = options;
  const node = peering?.node ?? forming?.own.node;
  if (tlsCluster === true && forming !== undefined && node === undefined) {
    throw new SettingsError(['--tls-cluster needs --node, with the name that is in the certificate']);
  }
  try {
    new NodeCredentials(options, node).close();
    const usual = forming && { host: hostToAdvertise(options), respPort: port, peerPort: 0 };
    const own = peering ? resolveOwnAddress(peering, options) : usual && ownAddress(options, usual);
    requireSecureBind(options, { bind, port, ...own, isMember: own !== undefined });
  } catch (error) {
    if (error instanceof UnsafeBindError) throw new SettingsError(error.problems);
    if (error instanceof CredentialError || error instanceof PeerListError) throw new SettingsError([error.message]);
    // A damaged users file is reported later, when the node starts, along with its remedy.
    if (!(error instanceof DamageError)) throw error;
  }
}
