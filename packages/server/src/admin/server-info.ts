/** The state that connections, HTTP and metrics share: `AdminServer`, and the parts that only this package uses. */
import type { AdminServer } from '@torc/commands/admin/admin-server';
import type { ClientAccess } from '@torc/commands/admin/clients/client-access';
import type { Call } from '@torc/commands/call';
import type { ContainerRow, Row, Subcommand } from '@torc/commands/table/row';
import type { Users } from '../acl/users.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import type { PartialCollections } from '../backup/partial-collections.ts';
import type { CheckpointSaver } from '../directory/checkpoint-saver.ts';
import type { MemberChanges } from '../join/member-changes.ts';
import type { RingHost } from './ring-host.ts';

export type ServerCall = Call<ServerInfo>;
export type ServerRow = Row<ServerInfo>;
export type ServerContainer = ContainerRow<ServerInfo>;
export type ServerSubcommand = Subcommand<ServerInfo>;

/** The counters of `AdminServer` are writable here. */
export interface ServerInfo extends AdminServer {
  ringHost: RingHost | undefined;
  readonly access: ClientAccess<Users>;
  readonly saves: CheckpointSaver;
  readonly backups: { readonly snapshots: OpenSnapshots; readonly builds: PartialCollections };
  /** Adds and removes members. Absent on an embedded node. */
  changes?: MemberChanges;
  refusedBatches: number;
  blockedClients: number;
  totalConnections: number;
  refusedConnections: number;
  protocolErrors: number;
  totalCommands: number;
  /**
   * The number of commands rejected for exceeding `--latency-budget`, by whether this node or the ring was overloaded.
   */
  readonly overloaded: { node: number; ring: number };
  /** The number of HTTP responses, by status code. */
  readonly httpResponses: Map<number, number>;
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
