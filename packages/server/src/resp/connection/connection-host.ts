/** What a connection may ask of the server that has it. */
import type { Clock } from '@torc/base/ports/clock';
import type { TorcNode } from '@torc/node/node';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientCut } from '../../admin/clients/client-cut.ts';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { Connection } from '../connection.ts';
import type { HeldMemory } from './held-memory.ts';
import type { LatencyBudget } from './late-commands.ts';

export interface ConnectionHost {
  readonly clock: Clock;
  readonly node: TorcNode;
  readonly limits: RespLimits;
  /** Unfinished commands and transactions; replies that were not taken. */
  readonly unfinished: HeldMemory<Connection>;
  readonly unsent: HeldMemory<Connection>;
  /** Of commands that one connection keeps because their replies are not taken. */
  readonly mostWaitingBytes: number;
  /** Without one, commands wait for as long as it takes. */
  readonly budget: LatencyBudget | undefined;
  readonly info: ServerInfo;
  /** The connection ends for the memory that it takes. */
  onCut(connection: Connection, why: ClientCut['why'], heldBytes: number): void;
  /** The client sent all that may wait, and has taken no reply for a while: the connection ends. */
  stalled(connection: Connection): void;
  /** Calls `flush` at the end of the turn: replies of one turn leave together, so that clients wake up together. */
  sendLater(connection: Connection): void;
  /** The connection holds replies: tell it when batches end. */
  waits(connection: Connection): void;
  /** The connection stopped for what waits for a sync: resume it when a batch ends, in a turn of its own. */
  parked(connection: Connection): void;
  /** The connection stopped because the turn has had its time: resume it in the next; if it had a share of this one, behind those that had none. */
  parkedForTurn(connection: Connection, hadShare: boolean): void;
  gone(connection: Connection): void;
  /** So many more commands are under way, in the ring or with the disk. */
  underWay(more: number): void;
}
