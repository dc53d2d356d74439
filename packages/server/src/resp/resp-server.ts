/**
 * The RESP server: listens, owns the connections, and notifies those whose replies wait for a write batch when it
 * commits or fails.
 */
import type { Socket } from 'node:net';
import { BufferPool } from '@torc/base/buffer-pool';
import type { Clock } from '@torc/base/ports/clock';
import { NO_TASK_TIMER, TASK } from '@torc/base/ports/task-timer';
import type { Command } from '@torc/commands/command';
import { ScanCursors } from '@torc/commands/keys/scan-cursors';
import { ForwardedCommandRunner } from '@torc/commands/routing/forwarded-command-runner';
import { ScriptingState } from '@torc/commands/scripting/scripts';
import { Tracker } from '@torc/commands/tracking/tracker';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { CommandRunner } from '@torc/node/request';
import type { RespLimits } from '@torc/wire/resp/limits';
import { Users } from '../acl/users.ts';
import { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import type { ClientEviction } from './connection/client-eviction.ts';
import { ClientPause } from '@torc/commands/admin/clients/client-pause';
import type { ClientInfo } from '@torc/commands/admin/clients/client-info';
import { CommandStats } from '@torc/commands/admin/info/command-stats';
import { InfoSampler } from '@torc/commands/admin/info/info-sampler';
import { sampleInfo } from '@torc/commands/admin/info/info-sections';
import { processInfo } from '../process/process-info.ts';
import { type MonitorOutput, Monitors } from '@torc/commands/admin/monitor/monitors';
import type { ServerRingAccess } from '../admin/server-ring-access.ts';
import { SentinelEventPublisher } from '@torc/commands/admin/sentinel/sentinel-event-publisher';
import { ACL_COMMAND_CATALOG, COMMANDS, SENTINEL_PORT_COMMANDS } from '../admin/server-commands.ts';
import { initialServerCounters, type ServerInfo } from '../admin/server-info.ts';
import { diskUsageBytes } from '../directory/disk-usage.ts';
import { OpenSnapshots } from '../backup/open-snapshots.ts';
import { CollectionsBeingRestored } from '../backup/collections-being-restored.ts';
import { CheckpointSaver } from '../directory/checkpoint-saver.ts';
import { ClientPortListeners } from '../net/client-ports.ts';
import type { ClientSocket } from '../net/client-socket.ts';
import { remoteAddressOf, localEndpointOf, localAddressOf } from '../net/socket-addresses.ts';
import { DEFAULT_SENTINEL_NAME } from '../serve-defaults.ts';
import { daysLeft } from '../tls/expiry.ts';
import type { ClientProtocol } from './client-protocol.ts';
import { Connection } from './connection.ts';
import type { ConnectionHostServer, ConnectionAsSeenByServer } from './connection/connection-host.ts';
import { DeferredFlushes } from './connection/deferred-flushes.ts';
import { IdleTimeout } from './connection/idle-timeout.ts';
import { lingeringClose } from './connection/lingering-close.ts';
import { type EvictableBufferOwner, BufferMemoryLimit } from './connection/buffer-memory-limit.ts';
import { LatencyBudget } from './connection/load-shedder.ts';
import type { ReplyOutput } from './connection/reply-output.ts';
import { ConnectionResumeQueue } from './connection/connection-resume-queue.ts';
import { LargeCommandLimiter } from './ring/large-command-limiter.ts';
import { SubscriberInboxes } from './pubsub/inboxes.ts';
import type { RedisEmulationOptions, RespServerOptions } from './resp-server-options.ts';
import { notifyClientsWhenDrained } from './ring/drain-redirector.ts';

/** How long shutdown waits for commands in progress. */
const IDLE_MS = 5000;

/** How long shutdown waits for connections to close. */
const CLOSE_MS = 2000;

const MONITOR = COMMANDS.findByName('monitor') as Command;

/** Interval between samples of the peaks and rates that INFO reports. */
const SAMPLE_MS = 1000;

/**
 * A client that is rejected because of the connection limit is kept connected until it has been sent an error reply.
 * This is the maximum number of such extra sockets.
 */
const MAX_REFUSED_SOCKETS = 16;
const TOO_MANY_CLIENTS = '-ERR max number of clients reached\r\n';

/**
 * The next three constants limit the total buffer memory of all connections. The limit for input buffers is half of the
 * node's memory budget, clamped to the range from `MIN_INPUT_MEMORY_BYTES` to `MAX_INPUT_MEMORY_BYTES`.
 */
const MIN_INPUT_MEMORY_BYTES: number = 64 * 1024 * 1024;
const MAX_INPUT_MEMORY_BYTES: number = 256 * 1024 * 1024;
const MAX_OUTPUT_MEMORY_BYTES: number = 48 * 1024 * 1024;

/** Maximum total size of the idle input buffers that are kept for reuse. */
const IDLE_INPUT_BYTES: number = 4 * 1024 * 1024;

/**
 * A client that is not reading its replies may keep sending commands, which are buffered. One connection may buffer
 * this fraction of the input memory limit that all connections share.
 */
const WAITING_SHARE = 0.25;

/**
 * When the buffered replies of all connections reach this size, they are sent without waiting for the end of the
 * event-loop turn, so that clients can proceed.
 */
const FLUSH_BYTES = 64 * 1024;

export class RespServer implements CommitLogBatchListener, ConnectionHostServer {
  readonly node: TorcNode;
  readonly limits: RespLimits;
  readonly inputBuffers: BufferPool = new BufferPool(IDLE_INPUT_BYTES);
  readonly inputMemory: BufferMemoryLimit<EvictableBufferOwner>;
  readonly outputMemory: BufferMemoryLimit<EvictableBufferOwner> = new BufferMemoryLimit(
    MAX_OUTPUT_MEMORY_BYTES,
    (one) => one.dropOutput(),
  );
  readonly largeCommands: LargeCommandLimiter = new LargeCommandLimiter();
  readonly inboxes: SubscriberInboxes;
  readonly info: ServerInfo;
  readonly deferred: DeferredFlushes;
  readonly #options: RespServerOptions;
  readonly ports: ClientPortListeners;
  readonly #connections = new Map<number, Connection>();
  readonly clock: Clock;
  readonly maxWaitingBytes: number;
  readonly budget: LatencyBudget | undefined;
  readonly #waiting: ReplyOutput[] = [];
  readonly #paused = new ConnectionResumeQueue<ConnectionAsSeenByServer>();
  #resumeIsSet = false;
  readonly #resume = (): void => {
    this.#resumeIsSet = false;
    const { turnBudget } = this.node;
    // Send the ready replies first, so that they are not delayed by the commands of the resumed connections.
    this.#flushNow();
    const tasks = this.clock.tasks ?? NO_TASK_TIMER;
    const outer = tasks.enter(TASK.commands);
    const areAll = this.#paused.run(
      (connection) => connection.resume(),
      () => !turnBudget.isOver,
      () => this.#flushNow(),
    );
    tasks.leave(outer);
    // If the connections resumed above have used up this event-loop turn's work budget, start a new budget, so that
    // newly arrived commands can still run.
    if (turnBudget.isOver) turnBudget.beginShare();
    if (!areAll) this.#resumeLater();
  };
  #dirty: ConnectionAsSeenByServer[] = [];
  #spare: ConnectionAsSeenByServer[] = [];
  #dirtyBytes = 0;
  readonly #turnEnd = (): void => {
    this.#flushIsSet = false;
    this.#flushNow();
  };
  #flushIsSet = false;
  #runner: CommandRunner | undefined;
  #sampler: NodeJS.Timeout | undefined;
  #underWay = 0;
  #whenIdle: (() => void)[] = [];
  /**
   * The number of open client sockets. They are counted here because `withSharedReadBuffer` replaces accepted sockets
   * with new ones, which `net.Server` does not count.
   */
  #open = 0;
  /** Called when the last socket closes. */
  #whenEmpty: () => void = () => {};

  constructor(node: TorcNode, clock: Clock, options: RespServerOptions) {
    this.node = node;
    this.clock = clock;
    this.deferred = new DeferredFlushes(clock);
    this.limits = options.limits;
    this.budget = options.latencyBudgetMs ? new LatencyBudget(options.latencyBudgetMs) : undefined;
    this.#options = options;
    const half = Math.max(MIN_INPUT_MEMORY_BYTES, options.memoryBytes / 2);
    this.inputMemory = new BufferMemoryLimit(Math.min(half, MAX_INPUT_MEMORY_BYTES), (one) => one.dropInput());
    this.inboxes = new SubscriberInboxes(clock, this.inputMemory.maxBytes);
    this.maxWaitingBytes = this.inputMemory.maxBytes * WAITING_SHARE;
    this.ports = new ClientPortListeners(clock, options, {
      freeSlots: () => Math.min(options.maxConnections, this.#descriptorLimit()) - this.#connections.size,
      take: (socket) => this.accept(this.#counted(socket)),
      refuse: (socket, canReply) => this.#refuse(this.#counted(socket), canReply ? TOO_MANY_CLIENTS : undefined),
    });
    this.info = this.#newInfo();
    this.info.access.clients = this.info;
    node.engine.log.beforeTurnCommit(() => this.#flushIndependentReplies());
    if (options.ringHost !== undefined) this.enterRing(options.ringHost);
  }

  #newInfo(): ServerInfo {
    const { clock, node } = this;
    const options = this.#options;
    return {
      ...processInfo(),
      samples: new InfoSampler(clock.monotonicMs()),
      node,
      clock,
      ...tablesOf(options),
      ringHost: undefined,
      ...observers(options, () => this.info),
      ...modesOf(options, () => this.info),
      scripts: options.scripts ?? scriptsOf(node, clock, options),
      diskBytes: () => diskUsageBytes(options.directory),
      startedWallMs: node.wallMs(),
      port: options.port,
      host: options.host,
      bind: options.bind ?? [options.host],
      advertised: options.advertise,
      localEndpointOf: (id) => localEndpointOf(this.#connections.get(id)?.socket, this.info),
      tlsPort: undefined,
      unixSocket: options.unixSocket,
      unixSocketMode: options.unixSocketMode,
      certificateDays: () => options.certificates && daysLeft(options.certificates.value, Date.now()),
      waitingConnections: () => this.ports.waiting,
      failedHandshakes: () => this.ports.failedHandshakes,
      version: options.version,
      runId: options.runId,
      directory: options.directory,
      databases: node.buckets.length,
      maxConnections: options.maxConnections,
      maxBulkBytes: options.limits.bulkBytes,
      maxCommandBytes: options.limits.commandBytes,
      sync: options.sync,
      debugAllowed: options.debugAllowed,
      access: options.access ?? passwordlessAccess(clock),
      stats: new CommandStats(clock, () => node.wallMs()),
      pauses: new ClientPause(clock),
      encodingThresholds: new Map(),
      monitors: new Monitors({ clock, command: MONITOR, outputOf: ({ id }) => this.#monitorOutput(id) }),
      idleTimeout: this.#newIdleTimeout(),
      tracker: new Tracker(node, clock, (id) => this.#connections.get(id)),
      saves: savesOf(node, options),
      backups: { snapshots: new OpenSnapshots(node, clock), builds: new CollectionsBeingRestored(node, clock) },
      scanCursors: new ScanCursors(node.identity.boot, node.identity.actor),
      random: () => options.random(),
      shutdown: () => options.shutdown(),
      refusedBatches: 0,
      connections: () => this.#connections.size,
      ...initialServerCounters(),
      inputMemory: this.inputMemory,
      outputMemory: this.outputMemory,
      inboxes: this.inboxes,
      newSubscriber: (id) => this.#connections.get(id)?.output.newSubscriber(),
      traffic: { inputBytes: 0, outputBytes: 0, socketWrites: 0 },
      clients: () => [...this.#connections.values()].map((connection) => this.#clientInfoOf(connection)),
      client: (id) => this.#client(id),
      kill: (id) => void this.#connections.get(id)?.socket.destroy(),
    };
  }

  #newIdleTimeout(): IdleTimeout {
    return new IdleTimeout({
      clock: this.clock,
      connections: () => this.#connections.values(),
      isMonitor: (session) => this.info.monitors.has(session),
    });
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
    notifyClientsWhenDrained(ringHost, this.#connections);
    ringHost.ring.sentinelMaster.start(() => this.info.masterWatch.publish());
  }

  /** Starts listening and resolves with the port. Rejects with the system error, such as `EADDRINUSE`. */
  async listen(): Promise<number> {
    const bound = await this.ports.listen();
    Object.assign(this.info, bound);
    this.#sampler = setInterval(() => sampleInfo(this.info), SAMPLE_MS).unref();
    return bound.port;
  }

  /** Like `listen`, for another protocol. Its clients share the limits and the TLS settings of RESP clients. */
  listenFor(protocol: ClientProtocol, port: number): Promise<number> {
    return this.ports.listenAlso(port, {
      take: (socket) => {
        if (this.#isFull()) this.#refuse(this.#counted(socket), protocol.refusal);
        else protocol.serve(this.#counted(socket), (link) => this.#connect(link));
      },
      refuse: (socket, canReply) => this.#refuse(this.#counted(socket), canReply ? protocol.refusal : undefined),
    });
  }

  /** Opens a port on which the node acts only as a Sentinel. */
  listenAsSentinel(port: number): Promise<number> {
    const serve: ClientProtocol['serve'] = (socket, connect) => {
      connect(socket).session.isOnSentinelPort = true;
    };
    return this.listenFor({ refusal: TOO_MANY_CLIENTS, serve }, port);
  }

  /**
   * Called when a write batch is durable. It only sends the replies that waited for the batch, because no command may
   * run inside a commit log callback.
   */
  durable(batch: number): void {
    let kept = 0;
    for (const output of this.#waiting) {
      output.release(batch);
      if (output.holds) this.#waiting[kept++] = output;
      else output.isWaiting = false;
    }
    this.#waiting.length = kept;
    this.info.stats.sampler.committed(batch);
    this.largeCommands.settled(batch);
    this.#resumeLater();
  }

  refused(batch: number): void {
    this.info.refusedBatches += 1;
    for (const output of this.#waiting) output.refuse(batch, false);
    this.largeCommands.settled(batch);
    this.#resumeLater();
  }

  /**
   * Called when this node has lost the leadership of a partition. Write batches with a number greater than the argument
   * `above` may or may not be rolled back, so the replies that wait for those batches are replaced with errors.
   */
  abandoned(above: number): void {
    for (const output of this.#waiting) output.refuse(above, true);
    this.largeCommands.settled(Number.POSITIVE_INFINITY);
    this.#resumeLater();
  }

  /** Called when the node has failed. Closes every connection without sending further replies. */
  stopped(): void {
    for (const connection of this.#connections.values()) connection.socket.destroy();
    void this.ports.close();
  }

  resumeAfterCommit(connection: ConnectionAsSeenByServer): void {
    this.#paused.add(connection, false);
  }

  resumeNextTurn(connection: ConnectionAsSeenByServer, hadShare: boolean): void {
    this.#paused.add(connection, hadShare);
    this.#resumeLater();
  }

  waitForCommit(output: ReplyOutput): void {
    if (output.isWaiting) return;
    output.isWaiting = true;
    this.#waiting.push(output);
  }

  sendLater(connection: ConnectionAsSeenByServer): void {
    if (this.node.engine.openBytes >= this.node.engine.log.pace.limits.earlyBytes) this.node.engine.commitSoon();
    if (connection.dirty) return;
    connection.dirty = true;
    if (!this.#flushIsSet) {
      this.#flushIsSet = true;
      this.clock.onTurnEnd(this.#turnEnd);
    }
    this.#dirty.push(connection);
    this.#dirtyBytes += connection.output.reply.end;
    if (this.#dirtyBytes >= FLUSH_BYTES) this.#flushNow();
  }

  onClosed(connection: ConnectionAsSeenByServer): void {
    this.#connections.delete(connection.session.id);
    this.#paused.delete(connection);
    this.info.monitors.remove(connection.session);
  }

  onEvicted(connection: ConnectionAsSeenByServer, why: ClientEviction['why'], heldBytes: number): void {
    this.#options.onEviction?.({ client: remoteAddressOf(connection.socket), why, heldBytes });
  }

  stalled(connection: ConnectionAsSeenByServer): void {
    this.onEvicted(connection, 'sends-without-reading', connection.inputBytes + connection.output.unsentBytes);
    this.outputMemory.evictions += 1;
    connection.socket.destroy();
  }

  /** Stops accepting connections and commands. */
  finish(): void {
    this.info.masterWatch.stop();
    this.ringHost?.ring.sentinelMaster.resign();
    void this.ports.close();
    for (const connection of this.#connections.values()) connection.closer.finish();
  }

  underWay(more: number): void {
    this.#underWay += more;
    if (this.#underWay === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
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
    clearInterval(this.#sampler);
    this.info.idleTimeout.seconds = 0;
    this.info.tracker.close();
    const closed = this.ports.close();
    const empty = new Promise<void>((resolve) => {
      this.#whenEmpty = resolve;
      if (this.#open === 0) resolve();
    });
    const cut = setTimeout(() => {
      for (const connection of this.#connections.values()) connection.socket.destroy();
    }, CLOSE_MS);
    for (const connection of this.#connections.values()) connection.socket.end();
    await Promise.all([closed, empty]);
    clearTimeout(cut);
    this.info.backups.snapshots.stop();
    this.info.backups.builds.stop();
  }

  #resumeLater(): void {
    if (this.#resumeIsSet || this.#paused.isEmpty) return;
    this.#resumeIsSet = true;
    this.clock.onTurnEnd(this.#resume);
  }

  #flushNow(): void {
    if (this.#options.mayReply?.() === false) return;
    const dirty = this.#dirty;
    this.#dirty = this.#spare;
    this.#spare = dirty;
    this.#dirtyBytes = 0;
    for (let i = 0; i < dirty.length; i += 1) {
      const connection = dirty[i] as ConnectionAsSeenByServer;
      connection.dirty = false;
      connection.flush();
    }
    dirty.length = 0;
  }

  /** Sends the replies of the connections that wait for no commit, so that reads do not wait for others' syncs. */
  #flushIndependentReplies(): void {
    if (this.#dirty.length === 0 || this.#options.mayReply?.() === false) return;
    for (const connection of this.#dirty) if (!connection.output.holds) connection.flush();
  }

  /** Accepts a connection. Tests also call this with fake sockets. */
  accept(socket: Socket): void {
    if (this.#isFull()) this.#refuse(socket, TOO_MANY_CLIENTS);
    else this.#connect(socket);
  }

  #isFull(): boolean {
    return this.#connections.size >= Math.min(this.#options.maxConnections, this.#descriptorLimit());
  }

  #connect(socket: ClientSocket): Connection {
    this.info.totalConnections += 1;
    const connection = new Connection(this, socket, this.info.totalConnections);
    this.#connections.set(connection.session.id, connection);
    return connection;
  }

  #refuse(socket: Socket, reply: string | undefined): void {
    this.info.refusedConnections += 1;
    // Close the rejected socket without an error reply if it uses TLS, or if too many sockets are open. Sending the
    // reply keeps a file descriptor in use until the socket closes.
    const isCrowded = this.#open + this.ports.waiting > this.#descriptorLimit() + MAX_REFUSED_SOCKETS;
    if (reply === undefined || isCrowded) return void socket.destroy();
    socket.on('error', () => socket.destroy());
    socket.write(reply);
    lingeringClose(socket);
  }

  #descriptorLimit(): number {
    return this.#options.clientLimit?.() ?? Number.POSITIVE_INFINITY;
  }

  #counted(socket: Socket): Socket {
    this.#open += 1;
    socket.once('close', () => {
      this.#open -= 1;
      if (this.#open === 0) this.#whenEmpty();
    });
    return socket;
  }

  #monitorOutput(id: number): MonitorOutput | undefined {
    const connection = this.#connections.get(id);
    return (
      connection && {
        backlogBytes: connection.output.reply.end + connection.output.unsentBytes,
        push: (lines) => connection.replies.push(Buffer.from(lines, 'latin1')),
        disconnect: (heldBytes) => {
          if (heldBytes !== undefined) this.onEvicted(connection, 'not-reading', heldBytes);
          connection.socket.destroy();
        },
      }
    );
  }

  #client(id: number): ClientInfo | undefined {
    const connection = this.#connections.get(id);
    return connection && this.#clientInfoOf(connection);
  }

  #clientInfoOf(connection: Connection): ClientInfo {
    const { socket, session } = connection;
    const nowMs = this.clock.monotonicMs();
    return {
      session,
      isMonitor: this.info.monitors.has(session),
      address: remoteAddressOf(socket),
      localAddress: localAddressOf(socket),
      ageSeconds: Math.floor((nowMs - session.openedMs) / 1000),
      idleSeconds: Math.floor((nowMs - session.lastInputMs) / 1000),
      inputBytes: connection.inputBytes,
      outputBytes: connection.output.reply.end,
      unsentBytes: connection.output.unsentBytes + (connection.output.inbox?.bytes ?? 0),
    };
  }
}

function observers(
  { onClientNamed }: RespServerOptions,
  info: () => ServerInfo,
): Pick<ServerInfo, 'onQueued' | 'onScriptCommand' | 'onDenied' | 'onClientNamed'> {
  const show: ServerInfo['onQueued'] = (command, call) => info().monitors.any && info().monitors.feed(call, command);
  return {
    onQueued: show,
    onScriptCommand(command, call): void {
      info().stats.ranInScript(command, call);
      show(command, call);
    },
    onDenied: (...denial) => info().access.denied(...denial),
    onClientNamed: (name) => onClientNamed?.(name, info().ringHost !== undefined),
  };
}

function tablesOf(options: RespServerOptions): Pick<ServerInfo, 'table' | 'sentinelPortTable'> {
  const { table = COMMANDS, disabledCommands: names = [] } = options;
  return { table: table.without(names), sentinelPortTable: SENTINEL_PORT_COMMANDS.without(names) };
}

function modesOf(
  { clusterEnabled, sentinelName = DEFAULT_SENTINEL_NAME, sentinelMinority = 'down' }: RedisEmulationOptions,
  info: () => ServerInfo,
): Pick<ServerInfo, 'clusterEnabled' | 'expectsClusterClients' | 'sentinelName' | 'sentinelMinority' | 'masterWatch'> {
  return {
    clusterEnabled: clusterEnabled !== false,
    expectsClusterClients: clusterEnabled === true,
    sentinelName,
    sentinelMinority,
    masterWatch: new SentinelEventPublisher(info),
  };
}

function scriptsOf(
  { keyLocks }: TorcNode,
  clock: Clock,
  { libraries, scriptWorkers }: RespServerOptions,
): ScriptingState {
  return new ScriptingState({ clock, keyLocks, libraries, catalog: () => ACL_COMMAND_CATALOG, workers: scriptWorkers });
}

function savesOf(node: TorcNode, { saves }: RespServerOptions): CheckpointSaver {
  const writes = (): number => node.engine.publishedRecords;
  return new CheckpointSaver({
    ...saves,
    checkpoint: node.engine.checkpoint.bind(node.engine),
    wallMs: () => node.wallMs(),
    writes,
  });
}

function passwordlessAccess(clock: Clock): ClientAuthenticator<Users> {
  return new ClientAuthenticator(new Users({ catalog: ACL_COMMAND_CATALOG, wallMs: () => clock.wallMs() }), clock);
}
