/**
 * The state that connections, HTTP and metrics share: `AdminCommandServices`, and the parts that only this package
 * uses.
 */
import type { AdminCommandServices } from '@torc/commands/admin/admin-server';
import type { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import type { Call } from '@torc/commands/call';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { ContainerCommandRow, CommandTableRow, Subcommand } from '@torc/commands/table/row';
import type { Users } from '../acl/users.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import type { CollectionsBeingRestored } from '../backup/collections-being-restored.ts';
import type { CheckpointSaver } from '../directory/checkpoint-saver.ts';
import type { DiskSpaceMeter } from '../directory/disk-space-meter.ts';
import type { MembershipChangeHandler } from '../join/membership-change-handler.ts';
import type { ServerRingAccess } from './server-ring-access.ts';

export type ServerCommandCall = Call<ServerInfo>;
export type ServerCommandTableRow = CommandTableRow<ServerInfo>;
export type ServerContainerCommand = ContainerCommandRow<ServerInfo>;
export type ServerSubcommand = Subcommand<ServerInfo>;

/** The counters of `AdminCommandServices` are writable here. */
export interface ServerInfo extends AdminCommandServices {
  ringHost: ServerRingAccess | undefined;
  readonly machineId: string | undefined;
  readonly sentinelPortTable: CommandTable;
  readonly access: ClientAuthenticator<Users>;
  readonly saves: CheckpointSaver;
  readonly diskSpace: DiskSpaceMeter;
  readonly backups: {
    readonly snapshots: OpenSnapshots;
    readonly builds: CollectionsBeingRestored;
  };
  /** Adds and removes members. Absent on an embedded node. */
  changes?: MembershipChangeHandler;
  refusedBatches: number;
  blockedClients: number;
  totalConnections: number;
  refusedConnections: number;
  protocolErrors: number;
  totalCommands: number;
  /** The number of connections whose latest request came from the live page. */
  livePageConnections(): number;
  /**
   * The number of commands rejected for exceeding `--latency-budget`, by whether this node or the ring was overloaded.
   */
  readonly overloaded: { node: number; ring: number };
  /** The number of HTTP responses, by status code. */
  readonly httpResponses: Map<number, number>;
  /** The number of waiting commands, for every reason that applies to this node. */
  waitingCommands(): Record<string, number>;
}

type Count =
  | 'blockedClients'
  | 'totalConnections'
  | 'refusedConnections'
  | 'protocolErrors'
  | 'totalCommands'
  | 'overloaded'
  | 'httpResponses';

export function initialServerCounters(): Pick<ServerInfo, Count> {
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
