/** The server as administrative commands see it. */
import type { Call, CommandServer } from '@torc/commands/call';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { Container, Row, Subcommand } from '@torc/commands/table/row';
import type { Saves } from '../directory/saves.ts';
import type { MemberChanges } from '../join/member-changes.ts';
import type { Advertised } from '../join/node-address.ts';
import type { Arrival } from '../net/socket-addresses.ts';
import type { CertificateDays } from '../tls/expiry.ts';
import type { ClientAccess } from './clients/client-access.ts';
import type { ClientPause } from './clients/client-pause.ts';
import type { ClientFacts, Clients } from './clients/clients.ts';
import type { CommandStats } from './info/command-stats.ts';
import type { Monitors } from './monitor/monitors.ts';
import type { RingHost } from './ring-host.ts';

export interface Traffic {
  inputBytes: number;
  outputBytes: number;
}

/** The memory that all connections hold, its limit, and how many were evicted. */
export interface HeldFigures {
  readonly bytes: number;
  readonly mostBytes: number;
  readonly cutOff: number;
}

export type AdminCall = Call<ServerInfo>;
export type AdminRow = Row<ServerInfo>;
export type AdminContainer = Container<ServerInfo>;
export type AdminSubcommand = Subcommand<ServerInfo>;

export interface ServerInfo extends CommandServer, Clients {
  ringHost: RingHost | undefined;
  readonly table: CommandTable;
  readonly startedWallMs: number;
  readonly port: number;
  readonly host: string;
  /** All addresses that it listens on. */
  readonly bind: readonly string[];
  /** The value of `--advertise`. */
  readonly advertised: Advertised | undefined;
  arrivalOf(id: number): Arrival;
  /** The same as `port` where TLS has taken the place of the plain port. */
  readonly tlsPort: number | undefined;
  /** `undefined`: the node has no certificate. */
  certificateDays(): CertificateDays | undefined;
  /** Connections that wait for their admission, or are in their TLS handshake. */
  waitingConnections(): number;
  failedHandshakes(): number;
  readonly version: string;
  readonly runId: string;
  readonly directory: string;
  readonly databases: number;
  readonly maxConnections: number;
  readonly maxBulkBytes: number;
  readonly maxCommandBytes: number;
  /** When writes are synced, in Redis's words. */
  readonly sync: 'always' | 'everysec';
  readonly debugAllowed: boolean;
  readonly access: ClientAccess;
  readonly stats: CommandStats;
  readonly pauses: ClientPause;
  readonly monitors: Monitors;
  readonly saves: Saves;
  /** Adds and removes members. An embedded node has none. */
  changes?: MemberChanges;
  /** Asks for the end of the process, as a signal does. */
  shutdown(): void;
  refusedBatches: number;
  connections(): number;
  totalConnections: number;
  refusedConnections: number;
  /** Connections that were ended because what came could not be followed, or was over a limit. */
  brokenInput: number;
  readonly unfinished: HeldFigures;
  readonly unsent: HeldFigures;
  totalCommands: number;
  /** Commands that were refused under `--latency-budget`, by scope. */
  readonly overloaded: { node: number; ring: number };
  /** Bytes that went over client connections since the start: counted by chunk, not by command. */
  readonly traffic: Traffic;
  /** Resident memory of the process, in bytes. */
  residentBytes(): number;
  /** The room that the data directory takes on the disk. */
  diskBytes(): number;
  /** Bytes of the JavaScript heap and of what it holds outside, buffers among them. */
  usedBytes(): number;
  /** The highest `usedBytes` that was seen: it is sampled every second, and whenever it is asked for. */
  peakUsedBytes(): number;
  processId(): number;
  /** Whole seconds of CPU time, user and system. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** Clients in the order in which they came. */
  clients(): readonly ClientFacts[];
}

type Count = 'totalConnections' | 'refusedConnections' | 'brokenInput' | 'totalCommands' | 'overloaded';

export function countsAtStart(): Pick<ServerInfo, Count> {
  return {
    totalConnections: 0,
    refusedConnections: 0,
    brokenInput: 0,
    totalCommands: 0,
    overloaded: { node: 0, ring: 0 },
  };
}
