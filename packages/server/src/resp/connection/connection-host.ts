/** The interfaces through which a connection and the server use each other. */
import type { BufferPool } from '@torc/base/buffer-pool';
import type { Clock } from '@torc/base/ports/clock';
import type { Session } from '@torc/commands/session';
import type { TorcNode } from '@torc/node/node';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientEviction } from './client-eviction.ts';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { ClientSocket } from '../../net/client-socket.ts';
import type { KernelSocketQueues } from '../../net/kernel-socket-queues.ts';
import type { SubscriberInboxes } from '../pubsub/inboxes.ts';
import type { LocalSyncWaits } from '../ring/local-sync-waits.ts';
import type { ConnectionScheduler, ScheduledConnection } from './connection-scheduler.ts';
import type { DeferredFlushes } from './deferred-flushes.ts';
import type { DepartureTimer } from './departure-timer.ts';
import type { LatencyBudget } from './load-shedder.ts';
import type { ReplyOutput } from './reply-output.ts';

export interface ConnectionAsSeenByServer extends ScheduledConnection {
  readonly session: Session;
  readonly socket: ClientSocket;
  readonly output: ReplyOutput;
  readonly inputBytes: number;
  readonly closer: { withdrawCommands(): void };
}

export interface ConnectionHostServer {
  readonly clock: Clock;
  readonly node: TorcNode;
  readonly limits: RespLimits;
  readonly inputBuffers: BufferPool;
  readonly inboxes: SubscriberInboxes;
  readonly socketQueues: KernelSocketQueues;
  /** Maximum bytes of commands that one connection buffers while its replies are unread. */
  readonly maxWaitingBytes: number;
  /** The limit on how long a command may be queued before it is rejected. If undefined, there is no limit. */
  readonly budget: LatencyBudget | undefined;
  readonly info: ServerInfo;
  readonly deferred: DeferredFlushes;
  readonly localSyncs: LocalSyncWaits;
  readonly departureTimer: DepartureTimer;
  readonly scheduler: ConnectionScheduler;
  /** Reports that a connection is being closed because of its memory use. */
  onEvicted(connection: ConnectionAsSeenByServer, why: ClientEviction['why'], heldBytes: number): void;
  /** Closes a connection whose input buffer is full and whose client has read nothing for a while. */
  stalled(connection: ConnectionAsSeenByServer): void;
  onClosed(connection: ConnectionAsSeenByServer): void;
  /**
   * Adjusts the server's count of commands that are waiting for other nodes or the disk. `more` is negative when
   * commands finish.
   */
  underWay(more: number): void;
}
