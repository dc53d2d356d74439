/**
 * The RESP server: owns the client connections and the limits that they share, from startup to shutdown.
 * `client-admission.ts` accepts them, and `connection/connection-scheduler.ts` decides when they reply and resume.
 */
import type { Socket } from 'node:net';
import { BufferPool } from '@torc/base/buffer-pool';
import type { Clock } from '@torc/base/ports/clock';
import { ForwardedCommandRunner } from '@torc/commands/routing/forwarded-command-runner';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { CommandRunner } from '@torc/ring/request';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientEviction } from './connection/client-eviction.ts';
import { ringClientId } from '@torc/commands/admin/clients/client-ids';
import { answerClientQuery } from '@torc/commands/admin/clients/client-query';
import { sampleInfo } from '@torc/commands/admin/info/info-sections';
import type { ServerRingAccess } from '../admin/server-ring-access.ts';
import { COMMANDS } from '../admin/server-commands.ts';
import type { ServerInfo } from '../admin/server-info.ts';
import type { ClientSocket } from '../net/client-socket.ts';
import { remoteAddressOf } from '../net/socket-addresses.ts';
import { KernelSocketQueues } from '../net/kernel-socket-queues.ts';
import { ClientAdmission } from './client-admission.ts';
import { Connection } from './connection.ts';
import type { ConnectionHostServer, ConnectionAsSeenByServer } from './connection/connection-host.ts';
import { DeferredFlushes } from './connection/deferred-flushes.ts';
import { DepartureTimer } from './connection/departure-timer.ts';
import { LatencyBudget } from './connection/load-shedder.ts';
import { ConnectionScheduler } from './connection/connection-scheduler.ts';
import { createServerInfo } from './create-server-info.ts';
import { SubscriberInboxes } from './pubsub/inboxes.ts';
import type { RespServerOptions } from './resp-server-options.ts';
import { notifyClientsWhenDrained } from './ring/drain-redirector.ts';
import { FormerMasterDisconnector } from './ring/former-master-disconnector.ts';
import { LocalSyncWaits } from './ring/local-sync-waits.ts';
import { REAL_TIMERS } from '../ports/real-timers.ts';

/** How long shutdown waits for commands in progress. */
const IDLE_MS = 5000;

/** How long shutdown waits for connections to close. */
const CLOSE_MS = 2000;

/** Interval between samples of the peaks and rates that INFO reports. */
const SAMPLE_MS = 1000;

/** Maximum total size of the idle input buffers that are kept for reuse. */
const IDLE_INPUT_BYTES: number = 4 * 1024 * 1024;

/**
 * A client that is not reading its replies may keep sending commands, which are buffered. One connection may buffer
 * this fraction of the memory for queued input that all connections share.
 */
const WAITING_SHARE = 0.25;

export class RespServer implements CommitLogBatchListener, ConnectionHostServer {
  readonly node: TorcNode;
  readonly limits: RespLimits;
  readonly inputBuffers: BufferPool = new BufferPool(IDLE_INPUT_BYTES);
  readonly inboxes: SubscriberInboxes;
  readonly socketQueues: KernelSocketQueues;
  readonly info: ServerInfo;
  readonly deferred: DeferredFlushes;
  readonly localSyncs: LocalSyncWaits;
  readonly departureTimer: DepartureTimer;
  readonly scheduler: ConnectionScheduler;
  readonly #options: RespServerOptions;
  readonly admission: ClientAdmission;
  readonly #connections = new Map<number, Connection>();
  readonly clock: Clock;
  readonly maxWaitingBytes: number;
  readonly budget: LatencyBudget | undefined;
  readonly #disconnector: FormerMasterDisconnector;
  #runner: CommandRunner | undefined;
  #sampler: NodeJS.Timeout | undefined;
  #underWay = 0;
  #whenIdle: (() => void)[] = [];

  constructor(node: TorcNode, clock: Clock, options: RespServerOptions) {
    this.node = node;
    this.clock = clock;
    this.deferred = new DeferredFlushes(clock);
    this.localSyncs = new LocalSyncWaits(node.engine, clock);
    this.socketQueues = new KernelSocketQueues(clock);
    this.limits = options.limits;
    this.departureTimer = new DepartureTimer(clock);
    const countRejection = (): void => void (this.info.overloaded.ring += 1);
    this.budget = options.latencyBudgetMs ? new LatencyBudget(options.latencyBudgetMs, countRejection) : undefined;
    this.#options = options;
    this.inboxes = new SubscriberInboxes(clock, node.workMemory.queued.maxBytes);
    this.maxWaitingBytes = node.workMemory.queued.maxBytes * WAITING_SHARE;
    this.admission = new ClientAdmission(clock, options, {
      connectionCount: () => this.#connections.size,
      connect: (socket) => this.#connect(socket),
      onRefused: () => (this.info.refusedConnections += 1),
    });
    this.info = createServerInfo(this, this.admission.ports, this.#connections, options);
    this.info.access.clients = this.info;
    this.scheduler = new ConnectionScheduler(node, clock, options.mayReply);
    this.#disconnector = new FormerMasterDisconnector(this.info, this.#connections);
    if (options.ringHost !== undefined) this.enterRing(options.ringHost);
  }

  get ringHost(): ServerRingAccess | undefined {
    return this.info.ringHost;
  }

  get hasLongWrite(): boolean {
    return [...this.#connections.values()].some((connection) => connection.hasLongWrite);
  }

  /** Runs the commands that other nodes forward to this one. */
  get runner(): CommandRunner {
    // Disabled commands are included: a hint may have been acknowledged before its command was disabled.
    this.#runner ??= new ForwardedCommandRunner(this.info, this.#options.table ?? COMMANDS);
    return this.#runner;
  }

  /** Called when the node becomes a member. Connections stay open, with their transactions and watched keys. */
  enterRing(ringHost: ServerRingAccess): void {
    this.info.ringHost = ringHost;
    this.node.broker.keepsEventsLocal = ringHost.keyScope === 'node';
    for (const connection of this.#connections.values()) connection.enterRing();
    ringHost.ring.reports.clientSource = (query) => answerClientQuery(this.info, query);
    notifyClientsWhenDrained(ringHost, this.#connections);
    ringHost.ring.sentinelMaster.start(() => {
      this.info.masterWatch.publish();
      this.#disconnector.update();
    });
    // A node that has restarted quickly may still be the master.
    this.#disconnector.update();
  }

  /** Starts listening and resolves with the port. Rejects with the system error, such as `EADDRINUSE`. */
  async listen(): Promise<number> {
    const bound = await this.admission.ports.listen();
    Object.assign(this.info, bound);
    this.#sampler = REAL_TIMERS.setInterval(() => sampleInfo(this.info), SAMPLE_MS).unref();
    return bound.port;
  }

  /**
   * Called when a write batch is durable. It only sends the replies that waited for the batch, because no command may
   * run inside a commit log callback.
   */
  durable(batch: number): void {
    this.scheduler.committed(batch);
    this.info.stats.sampler.committed(batch);
  }

  refused(batch: number): void {
    this.info.refusedBatches += 1;
    this.scheduler.refuse(batch, false);
  }

  /**
   * Called when this node has lost the leadership of a partition. Write batches with a number greater than the argument
   * `above` may or may not be rolled back, so the replies that wait for those batches are replaced with errors.
   */
  abandoned(above: number): void {
    this.scheduler.refuse(above, true);
  }

  /** Called when the node has failed. Closes every connection without sending further replies. */
  stopped(): void {
    for (const connection of this.#connections.values()) connection.socket.destroy();
    void this.admission.ports.close();
  }

  onClosed(connection: ConnectionAsSeenByServer): void {
    this.#connections.delete(connection.session.id);
    this.scheduler.forget(connection);
    this.info.monitors.remove(connection.session);
  }

  onEvicted(connection: ConnectionAsSeenByServer, why: ClientEviction['why'], heldBytes: number): void {
    this.#options.onEviction?.({ client: remoteAddressOf(connection.socket), why, heldBytes });
  }

  stalled(connection: ConnectionAsSeenByServer): void {
    this.onEvicted(connection, 'sends-without-reading', connection.inputBytes + connection.output.unsentBytes);
    this.node.workMemory.output.evictions += 1;
    connection.socket.destroy();
  }

  /** Stops accepting connections and commands. */
  finish(): void {
    this.info.masterWatch.stop();
    this.#disconnector.cancel();
    this.ringHost?.ring.sentinelMaster.resign();
    void this.admission.ports.close();
    for (const connection of this.#connections.values()) connection.closer.finish();
  }

  underWay(more: number): void {
    this.#underWay += more;
    if (this.#underWay === 0 && this.#whenIdle.length > 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  /** Resolves when no command is in progress, or after `IDLE_MS`. */
  async idle(): Promise<void> {
    if (this.#underWay === 0) return;
    await new Promise<void>((resolve) => {
      const late = this.clock.setTimer(IDLE_MS, resolve);
      this.#whenIdle.push(() => {
        late.cancel();
        resolve();
      });
    });
  }

  /** Closes the connections, and destroys those that are still open after `CLOSE_MS`. */
  async close(): Promise<void> {
    REAL_TIMERS.clearInterval(this.#sampler);
    this.info.idleTimeout.seconds = 0;
    this.departureTimer.close();
    this.info.tracker.close();
    const closed = this.admission.close();
    const cut = REAL_TIMERS.setTimeout(() => {
      for (const connection of this.#connections.values()) connection.socket.destroy();
    }, CLOSE_MS);
    for (const connection of this.#connections.values()) connection.socket.end();
    await closed;
    REAL_TIMERS.clearTimeout(cut);
    this.info.backups.snapshots.stop();
    this.info.backups.builds.stop();
  }

  /** Accepts a connection that came from no port, such as a simulated one. */
  accept(socket: Socket): void {
    this.admission.accept(socket);
  }

  #connect(socket: ClientSocket): Connection {
    this.info.totalConnections += 1;
    const { clientScope, ringHost, totalConnections: number } = this.info;
    const id = ringHost === undefined || clientScope === 'node' ? number : ringClientId(ringHost.ring.actor, number);
    const connection = new Connection(this, socket, id);
    this.#connections.set(connection.session.id, connection);
    connection.flow.departure.onAdmitted(this.admission.ports.maxWaitMs);
    return connection;
  }
}
