/** The settings of the RESP server, and the parts of its node that it is handed. */
import type { CommandTable } from '@torc/commands/table/command-table';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientAccess } from '../admin/clients/client-access.ts';
import type { ClientCut } from '../admin/clients/client-cut.ts';
import type { RingHost } from '../admin/ring-host.ts';
import type { SavePorts } from '../directory/saves.ts';
import type { Advertised } from '../join/node-address.ts';
import type { ClientPortOptions } from '../net/client-ports.ts';
import type { Certificates } from '../tls/certificates.ts';

export interface RespServerOptions extends ClientPortOptions {
  readonly maxConnections: number;
  /** How many of them the system has room for just now. */
  readonly roomForClients?: () => number;
  readonly limits: RespLimits;
  /** A command that has waited so long is refused. Without it, or with 0, none is. */
  readonly latencyBudgetMs?: number | undefined;
  readonly version: string;
  readonly runId: string;
  readonly directory: string;
  readonly sync: 'always' | 'everysec';
  readonly debugAllowed: boolean;
  /** Lists and removes the checkpoints that SAVE keeps in the data directory. */
  readonly saves: Pick<SavePorts, 'list' | 'remove'>;
  random(): number;
  shutdown(): void;
  /** Whether the data are still this node's: asked once a turn, before replies leave. */
  readonly mayAnswer?: () => boolean;
  /** The engine's budget: what connections hold beside it is bounded by a share of it. */
  readonly memoryBytes: number;
  /** A connection ends for the memory that it takes. */
  readonly cut?: (cut: ClientCut) => void;
  readonly advertise?: Advertised | undefined;
  /** For clients, peers or both. */
  readonly certificates?: Certificates | undefined;
  /** Without it there is the user `default` alone, and changes are not kept. */
  readonly access?: ClientAccess;
  /** Default: all commands of Torc. */
  readonly table?: CommandTable | undefined;
  /** Present on a member of a ring. */
  readonly ringHost?: RingHost;
}
