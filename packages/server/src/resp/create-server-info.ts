/** Builds the `ServerInfo` through which commands see the server: its settings, statistics, services and clients. */
import type { BufferMemoryStats } from '@torc/commands/admin/admin-server';
import { memberOf } from '@torc/control/member';
import type { WorkMemory } from '@torc/node/memory/work-memory';
import type { Clock } from '@torc/base/ports/clock';
import type { Command } from '@torc/commands/command';
import { ScanCursors } from '@torc/commands/keys/scan-cursors';
import { ScriptingState } from '@torc/commands/scripting/scripts';
import { Tracker } from '@torc/commands/tracking/tracker';
import type { TorcNode } from '@torc/node/node';
import { FULL_DISK_MESSAGE } from '@torc/storage/maintenance/full-disk';
import { Users } from '../acl/users.ts';
import { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import { ClientPause } from '@torc/commands/admin/clients/client-pause';
import type { ClientInfo } from '@torc/commands/admin/clients/client-info';
import { CommandStats } from '@torc/commands/admin/info/command-stats';
import { InfoSampler } from '@torc/commands/admin/info/info-sampler';
import { processInfo } from '../process/process-info.ts';
import { type MonitorOutput, Monitors } from '@torc/commands/admin/monitor/monitors';
import { SentinelEventPublisher } from '@torc/commands/admin/sentinel/sentinel-event-publisher';
import { ACL_COMMAND_CATALOG, COMMANDS, SENTINEL_PORT_COMMANDS } from '../admin/server-commands.ts';
import { initialServerCounters, type ServerInfo } from '../admin/server-info.ts';
import { DiskSpaceMeter } from '../directory/disk-space-meter.ts';
import { fullDiskAdvice } from '../health/disk-space-text.ts';
import { OpenSnapshots } from '../backup/open-snapshots.ts';
import { CollectionsBeingRestored } from '../backup/collections-being-restored.ts';
import { CheckpointSaver } from '../directory/checkpoint-saver.ts';
import type { ClientPortListeners } from '../net/client-ports.ts';
import { remoteAddressOf, localEndpointOf, localAddressOf } from '../net/socket-addresses.ts';
import { DEFAULT_SENTINEL_NAME } from '../serve-defaults.ts';
import { daysLeft } from '../tls/expiry.ts';
import type { Connection } from './connection.ts';
import type { ConnectionHostServer } from './connection/connection-host.ts';
import { IdleTimeout } from './connection/idle-timeout.ts';
import type { RedisEmulationOptions, RespServerOptions } from './resp-server-options.ts';
import { countWaitingCommands } from './waiting-counts.ts';

const MONITOR = COMMANDS.findByName('monitor') as Command;

type Server = Pick<ConnectionHostServer, 'clock' | 'node' | 'inboxes' | 'onEvicted'>;

export function createServerInfo(
  server: Server,
  ports: ClientPortListeners,
  connections: ReadonlyMap<number, Connection>,
  options: RespServerOptions,
): ServerInfo {
  const { clock, node } = server;
  const info: ServerInfo = {
    ...processInfo(),
    samples: new InfoSampler(clock.monotonicMs()),
    node,
    clock,
    ...settingsOf(options),
    ...tablesOf(options),
    ringHost: undefined,
    ...observers(options, () => info),
    ...modesOf(options, () => info),
    scripts: options.scripts ?? scriptsOf(node, clock, options),
    ...diskOf(node, clock, options),
    startedWallMs: node.wallMs(),
    localEndpointOf: (id) => localEndpointOf(connections.get(id)?.socket, info),
    tlsPort: undefined,
    certificateDays: () => options.certificates && daysLeft(options.certificates.value, Date.now()),
    waitingConnections: () => ports.waiting,
    failedHandshakes: () => ports.failedHandshakes,
    databases: node.buckets.length,
    access: options.access ?? passwordlessAccess(clock),
    stats: new CommandStats(clock, () => node.wallMs()),
    pauses: new ClientPause(clock),
    encodingThresholds: new Map(),
    monitors: new Monitors({ clock, command: MONITOR, outputOf: ({ id }) => outputOf(connections.get(id), server) }),
    idleTimeout: new IdleTimeout({
      clock,
      connections: () => connections.values(),
      isMonitor: (session) => info.monitors.has(session),
    }),
    tracker: new Tracker(node, clock, (id) => connections.get(id)),
    backups: { snapshots: new OpenSnapshots(node, clock), builds: new CollectionsBeingRestored(node, clock) },
    scanCursors: new ScanCursors(node.identity.boot, node.identity.actor),
    random: () => options.random(),
    shutdown: () => options.shutdown(),
    refusedBatches: 0,
    connections: () => connections.size,
    livePageConnections: () => [...connections.values()].filter(({ session }) => session.isLivePage).length,
    waitingCommands: () => countWaitingCommands(node, connections.values()),
    ...initialServerCounters(),
    inputMemory: inputMemoryOf(server.node.workMemory),
    outputMemory: server.node.workMemory.output,
    inboxes: server.inboxes,
    newSubscriber: (id) => connections.get(id)?.output.newSubscriber(),
    traffic: { inputBytes: 0, outputBytes: 0, socketWrites: 0 },
    ...clientRegistryOf(connections, () => info),
  };
  return info;
}

function clientRegistryOf(
  connections: ReadonlyMap<number, Connection>,
  info: () => ServerInfo,
): Pick<ServerInfo, 'clients' | 'client' | 'kill' | 'suspendedClients'> {
  return {
    clients: () => [...connections.values()].map((connection) => clientInfoOf(connection, info())),
    client(id) {
      const connection = connections.get(id);
      return connection && clientInfoOf(connection, info());
    },
    kill: (id) => void connections.get(id)?.socket.destroy(),
    suspendedClients() {
      // Clients such as ioredis send INFO on each new connection, so avoid a pass over all connections.
      const { node, pauses } = info();
      if (!pauses.isOn && node.scheduler.counts.preparation === 0) return 0;
      return [...connections.values()].filter(({ isSuspended }) => isSuspended).length;
    },
  };
}

function outputOf(connection: Connection | undefined, server: Server): MonitorOutput | undefined {
  return (
    connection && {
      backlogBytes: connection.output.reply.end + connection.output.unsentBytes,
      push: (lines) => connection.replies.push(Buffer.from(lines, 'latin1')),
      disconnect: (heldBytes) => {
        if (heldBytes !== undefined) server.onEvicted(connection, 'not-reading', heldBytes);
        connection.socket.destroy();
      },
    }
  );
}

function clientInfoOf(connection: Connection, { clock, monitors }: ServerInfo): ClientInfo {
  const { socket, session } = connection;
  const nowMs = clock.monotonicMs();
  return {
    session,
    isMonitor: monitors.has(session),
    address: remoteAddressOf(socket),
    localAddress: localAddressOf(socket),
    ageSeconds: Math.floor((nowMs - session.openedMs) / 1000),
    idleSeconds: Math.floor((nowMs - session.lastInputMs) / 1000),
    inputBytes: connection.inputBytes,
    outputBytes: connection.output.reply.end,
    unsentBytes: connection.output.unsentBytes + (connection.output.inbox?.bytes ?? 0),
  };
}

type SettingName =
  | 'port'
  | 'host'
  | 'bind'
  | 'advertised'
  | 'unixSocket'
  | 'unixSocketMode'
  | 'version'
  | 'runId'
  | 'machineId'
  | 'directory'
  | 'maxConnections'
  | 'maxBulkBytes'
  | 'maxCommandBytes'
  | 'sync'
  | 'isProtectedMode'
  | 'debugAllowed';

function settingsOf(options: RespServerOptions): Pick<ServerInfo, SettingName> {
  return {
    port: options.port,
    host: options.host,
    bind: options.bind ?? [options.host],
    advertised: options.advertise,
    unixSocket: options.unixSocket,
    unixSocketMode: options.unixSocketMode,
    version: options.version,
    runId: options.runId,
    machineId: options.machineId,
    directory: options.directory,
    maxConnections: options.maxConnections,
    maxBulkBytes: options.limits.bulkBytes,
    maxCommandBytes: options.limits.commandBytes,
    sync: options.sync,
    isProtectedMode: options.isProtectedMode === true,
    debugAllowed: options.debugAllowed,
  };
}

function observers(
  { onClientNamed }: RespServerOptions,
  info: () => ServerInfo,
): Pick<ServerInfo, 'onQueued' | 'onScriptCommand' | 'onDenied' | 'onClientNamed'> {
  const show: ServerInfo['onQueued'] = (command, call) => info().monitors.any && info().monitors.feed(call, command);
  return {
    onQueued: show,
    onScriptCommand(command, call): void {
      info().stats.ranInScript(command, call);
      show(command, call);
    },
    onDenied: (...denial) => info().access.denied(...denial),
    onClientNamed: (name) => onClientNamed?.(name, info().ringHost !== undefined),
  };
}

function tablesOf(options: RespServerOptions): Pick<ServerInfo, 'table' | 'sentinelPortTable'> {
  const { table = COMMANDS, disabledCommands: names = [] } = options;
  return { table: table.without(names), sentinelPortTable: SENTINEL_PORT_COMMANDS.without(names) };
}

function modesOf(
  {
    clusterEnabled,
    sentinelName = DEFAULT_SENTINEL_NAME,
    sentinelMinority = 'down',
    sentinelReplicaRole = 'auto',
    clientScope = 'auto',
    zone,
  }: RedisEmulationOptions,
  info: () => ServerInfo,
): Pick<ServerInfo, keyof RedisEmulationOptions | 'expectsClusterClients' | 'masterWatch'> {
  return {
    clusterEnabled: clusterEnabled !== false,
    expectsClusterClients: clusterEnabled === true,
    sentinelName,
    sentinelMinority,
    sentinelReplicaRole,
    clientScope,
    zone,
    masterWatch: new SentinelEventPublisher(info),
  };
}

function scriptsOf(
  { keyLocks }: TorcNode,
  clock: Clock,
  { libraries, scriptWorkers }: RespServerOptions,
): ScriptingState {
  return new ScriptingState({ clock, keyLocks, libraries, catalog: () => ACL_COMMAND_CATALOG, workers: scriptWorkers });
}

function diskOf(
  node: TorcNode,
  clock: Clock,
  { files, onSaveFailed }: RespServerOptions,
): Pick<ServerInfo, 'diskSpace' | 'saves' | 'deleteSalvagedFiles'> {
  const { engine } = node;
  const diskSpace = new DiskSpaceMeter(node, clock, files);
  if (files !== undefined) {
    engine.fullDiskMessage = () => {
      const member = memberOf(node)?.ring.self?.id;
      const where = member === undefined ? '' : `on ${member}, `;
      return `${FULL_DISK_MESSAGE}; ${where}${fullDiskAdvice(diskSpace.recent(), false)}`;
    };
  }
  const saves = new CheckpointSaver({
    checkpoint: engine.checkpoint.bind(engine),
    list: async () => (await files?.listCheckpoints()) ?? [],
    remove: async (name) => files?.removeCheckpoint(name),
    findRedisFiles: () => files?.findRedisFiles() ?? [],
    onFailure: (reason) => onSaveFailed?.(reason),
    wallMs: () => node.wallMs(),
    writes: () => engine.publishedRecords,
  });
  return { diskSpace, saves, deleteSalvagedFiles: async () => files?.removeSalvaged() };
}

function passwordlessAccess(clock: Clock): ClientAuthenticator<Users> {
  return new ClientAuthenticator(new Users({ catalog: ACL_COMMAND_CATALOG, wallMs: () => clock.wallMs() }), clock);
}

function inputMemoryOf({ queued, receiving }: WorkMemory): BufferMemoryStats {
  return {
    get bytes() {
      return queued.bytes + receiving.bytes;
    },
    maxBytes: queued.maxBytes + receiving.maxBytes,
    get evictions() {
      return queued.evictions + receiving.evictions;
    },
  };
}
