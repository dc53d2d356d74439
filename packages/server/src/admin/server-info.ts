/** The interface through which administrative commands access the server. */
import type { Call, CommandServer } from '@torc/commands/call';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { ContainerRow, Row, Subcommand } from '@torc/commands/table/row';
import type { Subscriber } from '@torc/node/pubsub/subscriptions';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import type { PartialCollections } from '../backup/partial-collections.ts';
import type { CheckpointSaver } from '../directory/checkpoint-saver.ts';
import type { MemberChanges } from '../join/member-changes.ts';
import type { AdvertisedAddress } from '../settings/node-address.ts';
import type { LocalEndpoint } from '../net/socket-addresses.ts';
import type { CertificateDaysLeft } from '../tls/expiry.ts';
import type { ClientAccess } from './clients/client-access.ts';
import type { ClientPause } from './clients/client-pause.ts';
import type { ClientInfo, ClientRegistry } from './clients/client-info.ts';
import type { CommandStats } from './info/command-stats.ts';
import type { Monitors } from './monitor/monitors.ts';
import type { RingHost } from './ring-host.ts';
import type { MasterWatch } from './sentinel/master-watch.ts';

export interface TrafficCounters {
  inputBytes: number;
  outputBytes: number;
}

/** The buffer memory of all connections, its limit, and the number of connections closed to stay within it. */
export interface BufferMemoryStats {
  readonly bytes: number;
  readonly maxBytes: number;
  readonly evictions: number;
}

export type AdminCall = Call<ServerInfo>;
export type AdminRow = Row<ServerInfo>;
export type AdminContainer = ContainerRow<ServerInfo>;
export type AdminSubcommand = Subcommand<ServerInfo>;

export interface ServerInfo extends CommandServer, ClientRegistry {
  ringHost: RingHost | undefined;
  readonly table: CommandTable;
  readonly startedWallMs: number;
  readonly port: number;
  readonly host: string;
  /** All listen addresses. */
  readonly bind: readonly string[];
  /** The value of `--advertise`. */
  readonly advertised: AdvertisedAddress | undefined;
  localEndpointOf(id: number): LocalEndpoint;
  /**
   * The port for TLS clients, if any. It equals `port` if that port accepts only TLS and there is no plaintext port.
   */
  readonly tlsPort: number | undefined;
  /** The days left until the node's certificates expire, or `undefined` if the node has no certificate. */
  certificateDays(): CertificateDaysLeft | undefined;
  /** The number of connections that are waiting for admission or in the TLS handshake. */
  waitingConnections(): number;
  failedHandshakes(): number;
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
  /** False with `--cluster-enabled no`: the node presents itself as a single Redis server. */
  readonly clusterEnabled: boolean;
  /** The name of the master in Sentinel's commands and events. */
  readonly sentinelName: string;
  readonly masterWatch: MasterWatch;
  readonly access: ClientAccess;
  readonly stats: CommandStats;
  readonly pauses: ClientPause;
  /** The encoding thresholds that CONFIG SET has changed. They have no effect. */
  readonly encodingThresholds: Map<string, number>;
  readonly monitors: Monitors;
  readonly saves: CheckpointSaver;
  readonly backups: { readonly snapshots: OpenSnapshots; readonly builds: PartialCollections };
  /** Adds and removes members. Absent on an embedded node. */
  changes?: MemberChanges;
  /** Requests a clean shutdown, like a termination signal. */
  shutdown(): void;
  refusedBatches: number;
  connections(): number;
  /** The number of connections that wait in a blocking command. */
  blockedClients: number;
  totalConnections: number;
  refusedConnections: number;
  /** The number of connections closed for malformed or oversized input. */
  protocolErrors: number;
  readonly inputMemory: BufferMemoryStats;
  readonly outputMemory: BufferMemoryStats;
  /** The published messages that subscribers have not read yet. */
  readonly inboxes: BufferMemoryStats;
  /** Prepares a connection to receive messages. Returns `undefined` if it has closed. */
  newSubscriber(id: number): Subscriber | undefined;
  totalCommands: number;
  /**
   * The number of commands rejected for exceeding `--latency-budget`, by whether this node or the ring was overloaded.
   */
  readonly overloaded: { node: number; ring: number };
  /** The number of HTTP responses, by status code. */
  readonly httpResponses: Map<number, number>;
  /** Bytes transferred on client connections since the start. Updated per chunk, not per command. */
  readonly traffic: TrafficCounters;
  /** Resident memory of the process, in bytes. */
  residentBytes(): number;
  /** Disk space used by the data directory. */
  diskBytes(): number;
  /** Bytes of the JavaScript heap plus external memory such as buffers. */
  usedBytes(): number;
  /** The highest `usedBytes` seen. It is sampled every second and on every call of `usedBytes`. */
  peakUsedBytes(): number;
  processId(): number;
  /** User and system CPU time, in seconds. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** All clients, oldest connection first. */
  clients(): readonly ClientInfo[];
}

type Count =
  | 'blockedClients'
  | 'totalConnections'
  | 'refusedConnections'
  | 'protocolErrors'
  | 'totalCommands'
  | 'overloaded'
  | 'httpResponses';

export function initialCounters(): Pick<ServerInfo, Count> {
  return {
    blockedClients: 0,
    totalConnections: 0,
    refusedConnections: 0,
    protocolErrors: 0,
    totalCommands: 0,
    overloaded: { node: 0, ring: 0 },
    httpResponses: new Map(),
  };
}
