/** The interface through which a connection uses the server. */
import type { BufferPool } from '@torc/base/buffer-pool';
import type { Clock } from '@torc/base/ports/clock';
import type { TorcNode } from '@torc/node/node';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientEviction } from './client-eviction.ts';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { Connection } from '../connection.ts';
import type { SubscriberInboxes } from '../pubsub/inboxes.ts';
import type { DeferredFlushes } from './deferred-flushes.ts';
import type { BufferOwner, BufferMemoryLimit } from './buffer-memory-limit.ts';
import type { LatencyBudget } from './load-shedder.ts';

export interface ConnectionHost {
  readonly clock: Clock;
  readonly node: TorcNode;
  readonly limits: RespLimits;
  readonly inputBuffers: BufferPool;
  /**
   * The memory that all connections use for incomplete commands and transactions. `outputMemory` likewise tracks the
   * memory of unread replies.
   */
  readonly inputMemory: BufferMemoryLimit<BufferOwner>;
  readonly outputMemory: BufferMemoryLimit<BufferOwner>;
  readonly inboxes: SubscriberInboxes;
  /** Maximum bytes of commands that one connection buffers while its replies are unread. */
  readonly maxWaitingBytes: number;
  /** The limit on how long a command may be queued before it is rejected. If undefined, there is no limit. */
  readonly budget: LatencyBudget | undefined;
  readonly info: ServerInfo;
  readonly deferred: DeferredFlushes;
  /** Reports that a connection is being closed because of its memory use. */
  onEvicted(connection: Connection, why: ClientEviction['why'], heldBytes: number): void;
  /** Closes a connection whose input buffer is full and whose client has read nothing for a while. */
  stalled(connection: Connection): void;
  /**
   * Schedules the connection's `flush` for the end of the event-loop turn. The replies of a turn are then sent
   * together, and a client is woken once for all of its replies.
   */
  sendLater(connection: Connection): void;
  /** Registers a connection whose replies wait for a write batch, to be notified when a batch commits or fails. */
  waitForCommit(connection: Connection): void;
  /**
   * Registers a suspended connection, to be resumed in a later event-loop turn after a write batch commits or fails.
   */
  parked(connection: Connection): void;
  /**
   * Schedules the connection to resume in the next event-loop turn, because this turn has reached its work limit.
   * `hadShare` is true if the connection has already run commands in this turn. It then resumes after the connections
   * that have not.
   */
  parkedForTurn(connection: Connection, hadShare: boolean): void;
  onClosed(connection: Connection): void;
  /**
   * Adjusts the server's count of commands that are waiting for other nodes or the disk. `more` is negative when
   * commands finish.
   */
  underWay(more: number): void;
}
