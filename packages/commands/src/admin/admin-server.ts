/**
 * The interface through which administrative commands access the server. The server implements it with sockets, files
 * and the operating system.
 */
import type { AdvertisedAddress, LocalEndpoint } from '@torc/base/address';
import type { Subscriber } from '@torc/node/pubsub/subscriptions';
import type { Call, ServicesForCommands } from '../call.ts';
import type { CommandTable } from '../table/command-table.ts';
import type { ContainerCommandRow, CommandTableRow, Subcommand } from '../table/row.ts';
import type { Tracker } from '../tracking/tracker.ts';
import type { AdminRingAccess } from './admin-ring.ts';
import type { ClientAuthenticator } from './clients/client-authenticator.ts';
import type { ClientInfo, ClientRegistry, ClientScope } from './clients/client-info.ts';
import type { ClientPause } from './clients/client-pause.ts';
import type { CommandStats } from './info/command-stats.ts';
import type { InfoSampler } from './info/info-sampler.ts';
import type { Monitors } from './monitor/monitors.ts';
import type { SentinelMinorityPolicy, SentinelReplicaRole } from './sentinel/ring-snapshot.ts';
import type { SentinelEventPublisher } from './sentinel/sentinel-event-publisher.ts';

export type AdminCall = Call<AdminCommandServices>;
export type AdminCommandRow = CommandTableRow<AdminCommandServices>;
export type AdminContainerCommand = ContainerCommandRow<AdminCommandServices>;
export type AdminSubcommand = Subcommand<AdminCommandServices>;

export interface AdminCommandServices
  extends ServicesForCommands,
    ServerSettings,
    ServerCounters,
    ClientConnections,
    ProcessInfo {
  readonly ringHost: AdminRingAccess | undefined;
  readonly table: CommandTable;
  readonly masterWatch: SentinelEventPublisher;
  readonly access: ClientAuthenticator;
  readonly stats: CommandStats;
  readonly pauses: ClientPause;
  /** The encoding thresholds that CONFIG SET has changed. They have no effect. */
  readonly encodingThresholds: Map<string, number>;
  readonly monitors: Monitors;
  /** Redis's `timeout`, after which an idle client is disconnected. 0 disables it. */
  readonly idleTimeout: { seconds: number };
  readonly tracker: Tracker;
  readonly saves: SaveCommandCheckpointer;
  /** The days left until the node's certificates expire, or `undefined` if the node has no certificate. */
  certificateDays(): CertificateDaysLeft | undefined;
  /** Deletes the damaged files that `--salvage` has kept. */
  deleteSalvagedFiles(): Promise<void>;
  /** Called with the name that a client gives to its library or its connection. */
  onClientNamed(name: string): void;
  /** Requests a clean shutdown, like a termination signal. */
  shutdown(): void;
}

/** The values that are fixed when the server starts. */
interface ServerSettings {
  readonly startedWallMs: number;
  readonly port: number;
  readonly host: string;
  /** All listen addresses. */
  readonly bind: readonly string[];
  /** The value of `--advertise`. */
  readonly advertised: AdvertisedAddress | undefined;
  /**
   * The port for TLS clients, if any. It equals `port` if that port accepts only TLS and there is no plaintext port.
   */
  readonly tlsPort: number | undefined;
  readonly unixSocket: string | undefined;
  readonly unixSocketMode: number | undefined;
  readonly version: string;
  readonly runId: string;
  readonly directory: string;
  readonly databases: number;
  readonly maxConnections: number;
  readonly maxBulkBytes: number;
  readonly maxCommandBytes: number;
  /** The sync policy, as a value of Redis's `appendfsync`. */
  readonly sync: 'always' | 'everysec';
  readonly debugAllowed: boolean;
  /** Whether clients on other machines may act only as users that have a password. */
  readonly isProtectedMode: boolean;
  /** False with `--cluster-enabled no`: the node presents itself as a single Redis server. */
  readonly clusterEnabled: boolean;
  /** True only with an explicit `--cluster-enabled yes`. */
  readonly expectsClusterClients: boolean;
  /** The name of the master in Sentinel's commands and events. */
  readonly sentinelName: string;
  readonly sentinelMinority: SentinelMinorityPolicy;
  readonly sentinelReplicaRole: SentinelReplicaRole;
  /** The default scope of CLIENT LIST and CLIENT KILL. */
  readonly clientScope: ClientScope;
  /** The value of `--zone`. */
  readonly zone: string | undefined;
}

/** Kept by the server, and reported by INFO. */
interface ServerCounters {
  /** The number of connections that wait in a blocking command. */
  readonly blockedClients: number;
  readonly totalConnections: number;
  readonly refusedConnections: number;
  /** The number of connections closed for malformed or oversized input. */
  readonly protocolErrors: number;
  readonly totalCommands: number;
  readonly inputMemory: BufferMemoryStats;
  readonly outputMemory: BufferMemoryStats;
  /** The published messages that subscribers have not read yet. */
  readonly inboxes: BufferMemoryStats;
  /** Bytes transferred on client connections since the start. Updated per chunk, not per command. */
  readonly traffic: TrafficCounters;
  readonly samples: InfoSampler;
  failedHandshakes(): number;
}

interface ClientConnections extends ClientRegistry {
  connections(): number;
  /** The number of connections that are waiting for admission or in the TLS handshake. */
  waitingConnections(): number;
  /** The number of connections that wait in WAIT, or for the end of CLIENT PAUSE. */
  suspendedClients(): number;
  /** All clients, oldest connection first. */
  clients(): readonly ClientInfo[];
  localEndpointOf(id: number): LocalEndpoint;
  /** Prepares a connection to receive messages. Returns `undefined` if it has closed. */
  newSubscriber(id: number): Subscriber | undefined;
}

export interface ProcessInfo {
  /** Resident memory of the process, in bytes. */
  residentBytes(): number;
  /** Bytes of the JavaScript heap plus external memory such as buffers. */
  usedBytes(): number;
  /** The highest `usedBytes` seen. It is sampled every second and on every call of `usedBytes`. */
  peakUsedBytes(): number;
  /** The memory of the machine, in bytes. As in Redis, a container's limit does not lower it. */
  systemBytes(): number;
  processId(): number;
  /** User and system CPU time, in seconds. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** The name, release and architecture of the operating system, and the word size. */
  platform(): { readonly os: string; readonly archBits: number };
  /**
   * Returns bytes from the operating system's generator. Unlike `ServicesForCommands.random`, it is suitable for
   * secrets.
   */
  secureRandomBytes(count: number): Uint8Array;
}

/** The checkpoints that SAVE and BGSAVE write into the data directory. */
export interface SaveCommandCheckpointer {
  readonly isRunning: boolean;
  /** The time of the last successful save, or of the process start. */
  readonly lastMs: number;
  /** Records written since the last successful save began, or since the process started. */
  readonly changesSinceLast: number;
  readonly lastSucceeded: boolean;
  /**
   * Returns the error reply if a save must not start, because one is running or because it would mislead a backup job.
   * The latter counts as a failed save.
   */
  admit(): string | undefined;
  /** Resolves when the checkpoint is durable. Call `admit` first. */
  save(): Promise<void>;
  /** Like `save`, but a failure shows only in `lastSucceeded`. */
  saveInBackground(): void;
  /** Deletes the checkpoints of earlier saves. */
  deleteAll(): Promise<void>;
}

/** Whole days left. Negative after expiry. */
export interface CertificateDaysLeft {
  readonly certificateDays: number;
  readonly authorityDays?: number;
}

export interface TrafficCounters {
  inputBytes: number;
  outputBytes: number;
  socketWrites: number;
}

/** The buffer memory of all connections, its limit, and the number of connections closed to stay within it. */
export interface BufferMemoryStats {
  readonly bytes: number;
  readonly maxBytes: number;
  readonly evictions: number;
}
