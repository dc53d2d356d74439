/**
 * The server that `torc start` runs: a node with a real disk, clock and network, plus the RESP server, metrics and
 * logging.
 */
import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { DiskError } from '@torc/base/errors';
import { Libraries } from '@torc/commands/scripting/libraries';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import type { RingApi } from '@torc/control/ring-api';
import { composeNode } from '@torc/node/compose';
import { joinRing } from '@torc/control/compose';
import { type JoinRingOptions, memberOf, type RingMember } from '@torc/control/member';
import { type ReplicationFactor, replicationFactorOf } from '@torc/ring/membership/initial-replicas';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Logger } from 'pino';
import { sleep } from '@torc/node/time/sleep';
import { LOST_WRITES_FILE } from '@torc/ring/membership/cluster-files';
import type { Users } from './acl/users.ts';
import type { AutoscaleSettings } from './autoscale/autoscale-settings.ts';
import { requireUnlocked } from './directory/directory-lock.ts';
import { createHealthReportHandler } from './health/member-report.ts';
import type { ClientSocketOptions } from './net/client-ports.ts';
import { requireFreePort, ServicePortError } from './net/listen.ts';
import { freeSocketPath } from './net/unix-socket.ts';
import type { HttpServer } from './http/http-server.ts';
import { clusterModeAdvisor } from './log/cluster-mode-advisor.ts';
import type { LogOutput } from './log/log-output.ts';
import { NodeLog } from './log/node-log.ts';
import { LogThrottle } from './log/log-throttle.ts';
import { isLoopback } from './net/loopback.ts';
import { NodeCredentials } from './node-credentials.ts';
import { loadAclAuthenticator, loadUsersReadOnly } from './open-users.ts';
import { errorCodeOf } from './process/error-code.ts';
import { EventLoopUtilization } from './process/event-loop-utilization.ts';
import { isProtectedMode, type SecurityOptions, requireSecureBind } from './secure-bind.ts';
import { NodeRuntime, type NodeRuntimeOptions } from './runtime.ts';
import { ScriptThreads } from './scripts/script-threads.ts';
import { RespServer } from './resp/resp-server.ts';
import type { RedisEmulationOptions, RespServerOptions } from './resp/resp-server-options.ts';
import { DataDirectoryFiles } from './directory/data-directory-files.ts';
import { requireIntactDirectory, requireNonMemberDirectory } from './directory/directory-check.ts';
import { StandaloneMembershipHandler } from './join/standalone-membership-handler.ts';
import type { MembershipChangeHandler } from './join/membership-change-handler.ts';
import { type StandaloneWatch, watchForRing } from './join/standalone-watch.ts';
import { MemberStart } from './join/member-start.ts';
import { writeMembers } from './directory/members-file.ts';
import type { AddressOptions } from './settings/own-address.ts';
import { applyRuntimeConfig, type RuntimeConfig } from './settings/runtime-config.ts';
import type { PeerListEntry, RingCreationSettings } from './settings/peer-list.ts';
import { resolveOwnAddress, type PeerSettings, PeerNetwork } from './join/peer-network.ts';
import { NodeStateLogger } from './log/node-state-logger.ts';
import type { MetricsServer } from './metrics/metrics-server.ts';
import type { MetricSources } from './metrics/metrics-snapshot.ts';
import type { RingOptions } from './admin/server-ring-access.ts';
import { peerSettingsForOneMemberRing, applyServeOptionsToMembership, RingMemberServices } from './member-services.ts';
import type { Certificates } from './tls/certificates.ts';
import { clientTlsSettings } from './tls/node-tls.ts';
import { requireAchievableLevels } from './settings/level-flags.ts';

export interface ServeOptions
  extends NodeRuntimeOptions,
    RingOptions,
    AddressOptions,
    ClientSocketOptions,
    RuntimeConfig,
    SecurityOptions,
    RedisEmulationOptions {
  /** The client port. 0 picks a free port. */
  readonly port: number;
  /** The peer port of a node that bootstraps or joins a ring. Default: `port` + 10,000. */
  readonly peerPort?: number;
  readonly maxConnections: number;
  /** Maximum new connections per second, plain and TLS. */
  readonly connectionRate?: number;
  readonly tlsConnectionRate?: number;
  /** Commands that wait longer than this are rejected with `OVERLOADED`. Omitted or 0: no limit. */
  readonly latencyBudgetMs?: number;
  readonly version: string;
  /** Whether DEBUG may be used. */
  readonly debugCommand?: boolean;
  readonly disabledCommands?: RespServerOptions['disabledCommands'];
  /**
   * Admission policy for new nodes. `any` (the default) admits every node that requests to join. With `added`, a node
   * waits until an operator or the autoscaler adds it.
   */
  readonly admit?: 'any' | 'added';
  /** The replication factor of the ring that a standalone node becomes. A member only compares it with its ring's. */
  readonly replicas?: ReplicationFactor | undefined;
  /** The absolute paths at which Redis would keep its data, according to its directives. */
  readonly redisPaths?: readonly string[];
  /** See `NodeStatus.machineId`. */
  readonly machineId?: string | undefined;
  /** Allows this member to run the autoscaler. */
  readonly autoscale?: AutoscaleSettings;
  readonly logger?: Logger;
  /** The output that `logger` writes to. The metrics read its count of dropped log lines. */
  readonly logOutput?: LogOutput;
  /** The port of the HTTP metrics server; 0 picks a free port. If omitted, metrics are not served. */
  readonly metricsPort?: number;
  /** The port of the HTTP interface; 0 picks a free port. If omitted, HTTP is not served. */
  readonly httpPort?: number;
  /** Further host names under which HTTP clients may address this node. */
  readonly httpHosts?: readonly string[];
  /** A further port, on which the node acts only as a Sentinel. */
  readonly sentinelPort?: number;
  /** Makes the node a ring member. Its host and port then come from the member list. */
  readonly peering?: PeerSettings;
}

/** Poll interval while waiting for the ring to become ready or fully connected. */
const JOIN_POLL_MS = 20;

interface ServerParts {
  readonly options: ServeOptions;
  readonly runtime: NodeRuntime;
  readonly resp: RespServer;
  readonly metrics: MetricsServer | undefined;
  readonly http: HttpServer | undefined;
  readonly credentials: NodeCredentials;
  readonly ring: RingMemberServices | undefined;
  readonly ringWatch: StandaloneWatch | undefined;
}

export class TorcServer {
  readonly host: string;
  readonly port: number;
  readonly tlsPort: number | undefined;
  readonly metricsHost: string;
  readonly metricsPort: number | undefined;
  readonly httpPort: number | undefined;
  readonly recovery: TorcNode['engine']['recovery'];
  /** Resolves with the error after a fatal disk failure. */
  readonly failed: Promise<Error>;
  /** Resolves when a client sends SHUTDOWN. The caller must then call `close`. */
  readonly shutdownRequested: Promise<void>;
  /** Resolves with the node's name when it is removed from the ring. The caller must then call `close`. */
  readonly removed: Promise<string>;
  /** Set before `removed` resolves, if the directory has acknowledged writes that the ring may lack. */
  keepsWrites = false;
  /** Resolves if the node's peers run another ring. To join it, start again with this as `foundClusterId`. */
  readonly needsRestart: Promise<string>;
  readonly #options: ServeOptions;
  readonly #runtime: NodeRuntime;
  readonly #resp: RespServer;
  readonly #metrics: MetricsServer | undefined;
  readonly #http: HttpServer | undefined;
  readonly #credentials: NodeCredentials;
  readonly #ringWatch: StandaloneWatch | undefined;
  #ring: RingMemberServices | undefined;
  #onRemoved: (node: string) => void = () => {};
  /**
   * The promise of this standalone node's conversion into a ring member. `undefined` until a conversion is attempted.
   */
  #conversion: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;

  private constructor({ options, runtime, resp, metrics, http, credentials, ring, ringWatch }: ServerParts) {
    const { host, port, tlsPort } = resp.info;
    this.#options = options;
    this.#credentials = credentials;
    this.#ringWatch = ringWatch;
    this.tlsPort = tlsPort;
    this.host = host;
    this.port = port;
    this.metricsHost = metrics?.host ?? host;
    this.metricsPort = metrics?.port;
    this.httpPort = http?.port;
    this.recovery = resp.node.engine.recovery;
    this.failed = runtime.failed;
    this.shutdownRequested = runtime.shutdownRequested;
    this.removed = new Promise((resolve) => {
      this.#onRemoved = resolve;
    });
    this.needsRestart =
      ring?.wrongRingFound.finally(() => runtime.log.emit('other-ring-found', {})) ?? new Promise(() => {});
    this.#runtime = runtime;
    this.#resp = resp;
    this.#metrics = metrics;
    this.#http = http;
    runtime.log.emit('ready', { host, port, metricsPort: metrics?.port, httpPort: http?.port, tookMs: runtime.ageMs });
    this.#serveAs(ring);
    runtime.recordStalls(resp.info.stats.latency, () => resp.node.wallMs());
  }

  /** Recovers the data directory and starts serving. Releases all acquired resources on failure. */
  static async start(options: ServeOptions): Promise<TorcServer> {
    const { logger, peering } = options;
    const own = peering && resolveOwnAddress(peering, options);
    const { bind = options.bind ?? [options.host], port = options.port } = own ?? {};
    requireSecureBind(options, { bind, port, isMember: own !== undefined });
    requireUnlocked(options.dataDirectory);
    const credentials = new NodeCredentials(options, peering?.node);
    // Add the node name, because the logs of several members are often read together.
    const log = new NodeLog(peering === undefined ? logger : logger?.child({ node: peering.node }));
    const peers = peering && own && new PeerNetwork(peering, own, credentials.peers, log);
    const acquired: ({ close(): unknown } | undefined)[] = [peers?.port, credentials];
    try {
      // Bind the peer port first, so that a second process with the same address fails before it opens any file.
      await peers?.port.bound;
      await requireFreePorts(bind, port, options);
      const runtime = await NodeRuntime.acquire(options, log);
      acquired.push(runtime, { close: () => peers?.stopRequests() });
      runtime.starting(options.version);
      if (options.insecure === true) log.emit('insecure', { bind: bind.join() });
      credentials.watch(log);
      const { ports } = runtime;
      requireIntactDirectory({ ports, salvage: options.salvage === true, hasMemberList: peering !== undefined });
      const enrolled = await peers?.enrol(ports, loadUsersReadOnly(options));
      if (enrolled === undefined) requireNonMemberDirectory(ports.disk);
      else runtime.peers = enrolled.topology.members.length - 1;
      const ringWatch = peers ? undefined : await watchForRing(options, credentials, runtime);
      acquired.push(ringWatch);
      const access = await loadAclAuthenticator(options, runtime, enrolled?.withholdsFlags === true);
      // `toRespServerOptions` fails if the open file limit leaves no descriptors for clients, so call it early.
      const placed = { ...options, host: bind[0] as string, bind, port };
      const serving = toRespServerOptions(placed, runtime, credentials.certificates);
      const libraries = new Libraries({ wallMs: () => ports.clock.wallMs(), disk: ports.disk });
      const { users } = access;
      credentials.password.users = users;
      const start = peers && enrolled && new MemberStart({ runtime, peers, enrolled, users, options });
      const documents = { users: users.document, functions: libraries.document };
      const { node, member } = await openNode(runtime, options, enrolled, { ...documents, diskListener: start });
      acquired.push(node);
      const ring = member && peers && new RingMemberServices(member, peers, runtime, options, users);
      const onRing = ring ? { ringHost: ring.host } : { onFirstBytes: ringWatch?.onFirstBytes };
      const resp = new RespServer(node, ports.clock, { ...serving, access, libraries, ...onRing });
      applyRuntimeConfig(resp.info, options);
      access.onAuthenticated = (address) => resp.admission.ports.authenticated(address);
      runtime.server = resp;
      member?.begin(resp.runner);
      await catchUpOnSettings(member, users, libraries);
      start?.begin(node);
      await resp.listen();
      acquired.push(resp);
      await openSentinelPort(resp, options);
      const http = await openHttp(runtime, resp, options);
      acquired.push(http);
      const metrics = await openMetrics(runtime, resp, options);
      return new TorcServer({ options, runtime, resp, metrics, http, credentials, ring, ringWatch });
    } catch (error) {
      // Errors from closing are ignored, so that they neither hide the startup error nor leave the directory locked.
      for (const one of acquired.reverse()) await Promise.allSettled([one?.close()]);
      throw error;
    }
  }

  /**
   * Resolves when commands on keys can be served, or logs a warning and resolves after `limitMs`. Never resolves if the
   * server is closed first.
   */
  async serving(limitMs: number): Promise<void> {
    const { clock, ringHost } = this.#resp;
    const untilMs = clock.monotonicMs() + limitMs;
    while (ringHost?.ring.isReady === false) {
      if (clock.monotonicMs() >= untilMs) return this.#runtime.log.emit('waits-for-peers', { waitedMs: limitMs });
      await sleep(clock, JOIN_POLL_MS);
    }
  }

  /** Resolves when the node is serving and connected to every member. Never resolves if the server is closed first. */
  async joined(): Promise<void> {
    while (this.#resp.ringHost?.ring.isJoined === false) await sleep(this.#resp.clock, JOIN_POLL_MS);
  }

  /** Finishes pending commands, makes all data durable, disconnects from peers and releases the directory. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Starts the parts that differ between a standalone node and a member. Called once the server is listening. */
  #serveAs(services: RingMemberServices | undefined): void {
    const { ports, log, watch } = this.#runtime;
    const { node, info } = this.#resp;
    this.#ring = services;
    info.changes = services?.changes ?? this.#standaloneChanges();
    watch?.close();
    this.#runtime.watch = new NodeStateLogger(
      ports.clock,
      log,
      node,
      services?.host.ring,
      services?.clocks.aheadMsByPeer,
    );
    this.#runtime.watch.begin();
    services?.begin(info.tlsPort);
    if (services !== undefined) services.host.ring.reports.source = createHealthReportHandler(info);
    const canAutoscale = this.#options.autoscale !== undefined;
    memberOf(node)?.heat.begin({
      meter: info.stats.sampler.meter,
      loop: new EventLoopUtilization(ports.clock),
      canAutoscale,
    });
    services?.onRemoved((name) => {
      log.emit('removed', {});
      const { leaders, lostWrites } = memberOf(node) as RingMember;
      if (leaders.hintCount > 0) log.emit('hints-undelivered', { hints: leaders.hintCount, file: LOST_WRITES_FILE });
      this.keepsWrites = lostWrites.saved !== undefined;
      this.#onRemoved(name);
    });
  }

  #standaloneChanges(): StandaloneMembershipHandler {
    return new StandaloneMembershipHandler({
      node: this.#resp.node,
      users: this.#resp.info.access.users,
      credentials: this.#credentials.peers,
      admitsAny: this.#options.admit !== 'added',
      replicas: this.#options.replicas,
      freeBytes: () => this.#runtime.ports.disk.freeBytes(),
      asMember: () => {
        const peering = peerSettingsForOneMemberRing(this.#options, this.port, this.#credentials);
        return 'refused' in peering ? peering : (peering.members[0] as PeerListEntry);
      },
      becomeRing: (settings) => (this.#conversion = this.#becomeRing(settings)),
    });
  }

  /**
   * Converts this standalone node into a one-member ring. If the process crashes after the member list is durable, the
   * conversion is completed at the next start. The settings must therefore be durable before the list.
   */
  async #becomeRing(settings: RingCreationSettings): Promise<MembershipChangeHandler | RefusedTopologyChange> {
    const [options, runtime, resp] = [this.#options, this.#runtime, this.#resp];
    if (this.#closing !== undefined) return { refused: 'unavailable', message: 'the node is stopping' };
    const peering = peerSettingsForOneMemberRing(options, this.port, this.#credentials);
    if ('refused' in peering) return peering;
    const [{ users }, { libraries }] = [resp.info.access, resp.info.scripts];
    const documents = { users: users.document, functions: libraries.document };
    this.#ringWatch?.close();
    const peers = new PeerNetwork({ ...peering, ...settings }, peering.address, this.#credentials.peers, runtime.log);
    let isDecided = false;
    try {
      await peers.port.bound;
      await peers.storeRingSettings(runtime.ports.disk);
      await writeMembers(runtime.ports.disk, peering);
      isDecided = true;
      const begin = await resp.node.prepareRing(
        joinRing(applyServeOptionsToMembership(await peers.enrol(runtime.ports, users), options, documents)),
      );
      // Wait for any running FLUSHALL to finish before the node becomes a ring member. That command started in
      // standalone mode, so its writes would bypass replication.
      while (resp.hasLongWrite) await sleep(resp.clock, JOIN_POLL_MS);
      const member = begin();
      const services = new RingMemberServices(member, peers, runtime, options, users);
      resp.enterRing(services.host);
      member.begin(resp.runner);
      runtime.log.emit('ring-founded', { name: peering.node, peerPort: peering.address.peerPort });
      this.#serveAs(services);
      await Promise.all([users.join(member.users), libraries.join(member.functions)]);
      return services.changes;
    } catch (error) {
      if (this.#ring !== undefined || !(error instanceof DiskError || errorCodeOf(error) !== '')) throw error;
      peers.port.close();
      await peers.stopRequests();
      const rest = isDecided ? '. The conversion has begun, and will be completed at the next start' : '';
      return {
        refused: 'invalid',
        message: `cannot convert this standalone node into a ring: ${(error as Error).message}${rest}`,
      };
    }
  }

  async #close(): Promise<void> {
    const resp = this.#resp;
    this.#runtime.stopping(resp.info.connections());
    resp.finish();
    this.#http?.close();
    resp.node.abortLongRuns();
    await this.#conversion;
    this.#runtime.watch?.close();
    this.#credentials.close();
    this.#ringWatch?.close();
    await this.#ring?.close();
    await this.#metrics?.close();
    await resp.idle();
    await resp.node.close();
    await resp.close();
    await resp.info.access.users.document.idle();
    await resp.info.scripts.libraries.document.idle();
    resp.info.scripts.workers?.close();
    await this.#runtime.close();
  }
}

async function openNode(
  runtime: NodeRuntime,
  options: ServeOptions,
  enrolled: JoinRingOptions | undefined,
  parts: Pick<JoinRingOptions, 'users' | 'functions' | 'diskListener'>,
): Promise<{ node: TorcNode; member: RingMember | undefined }> {
  requireAchievableLevels(options, enrolled && replicationFactorOf(enrolled.topology));
  const entry = enrolled && joinRing(applyServeOptionsToMembership(enrolled, options, parts));
  // A server always passes its eviction flags, so that a flag that returns after a start without it is a change.
  const node = await composeNode(runtime.ports, runtime.listener, { maxmemory: {}, ...runtime.options }, entry);
  runtime.report(node.engine.recovery);
  const member = memberOf(node);
  if (member?.isRestored === true) runtime.log.emit('restored', {});
  return { node, member };
}

/** Fetches the shared documents that changed while this member was away, before it admits clients. */
async function catchUpOnSettings(member: RingMember | undefined, users: Users, libraries: Libraries): Promise<void> {
  const ofNode = [member?.levels.catchUp(), member?.indexes.caughtUp()];
  await Promise.all([users.join(member?.users), libraries.join(member?.functions), ...ofNode]);
}

async function requireFreePorts(bind: readonly string[], port: number, options: ServeOptions): Promise<void> {
  const { tlsPort = 0, httpPort = 0, unixSocket } = options;
  if (unixSocket !== undefined) await freeSocketPath(unixSocket);
  for (const one of [port, tlsPort]) await requireFreePort(bind, one);
  await requireFreePort(bind, httpPort).catch((error: unknown) => {
    throw new ServicePortError('HTTP', httpPort, error as Error);
  });
}

async function openSentinelPort(resp: RespServer, { sentinelPort }: ServeOptions): Promise<void> {
  if (sentinelPort === undefined) return;
  await resp.admission.listenAsSentinel(sentinelPort).catch((error: unknown) => {
    throw new ServicePortError('Sentinel', sentinelPort, error as Error);
  });
}

async function openHttp(
  runtime: NodeRuntime,
  resp: RespServer,
  options: ServeOptions,
): Promise<HttpServer | undefined> {
  const { httpPort: port, httpHosts = [], peering } = options;
  if (port === undefined) return undefined;
  // Import the HTTP server only when it is enabled, so that other nodes do not spend time and memory on its framework.
  const http = await import('./http/http-server.ts');
  const listed = peering?.members.find(({ node }) => node === peering.node);
  const names = [...httpHosts, ...resp.info.bind, options.advertise?.host, listed?.host];
  const hosts = names.filter((name) => name !== undefined);
  return http.HttpServer.open(resp, observedOf(runtime, resp, options), runtime.log, { port, hosts });
}

async function openMetrics(
  runtime: NodeRuntime,
  resp: RespServer,
  options: ServeOptions,
): Promise<MetricsServer | undefined> {
  const { metricsHost = resp.info.bind.find(isLoopback) ?? '127.0.0.1', metricsPort: port } = options;
  if (port === undefined) return undefined;
  // Import the metrics server only when metrics are enabled, because its dependencies use about 20 MB.
  const metrics = await import('./metrics/metrics-server.ts');
  return metrics.MetricsServer.open(metricsHost, port, observedOf(runtime, resp, options));
}

function observedOf({ jobs, ports }: NodeRuntime, resp: RespServer, { logOutput }: ServeOptions): MetricSources {
  return {
    node: resp.node,
    info: resp.info,
    lags: ports.clock.lags,
    jobs: jobs.stats,
    logOutput,
    // Look up the ring on every access, because a standalone node may become a ring member later.
    get ring(): RingApi | undefined {
      return resp.ringHost?.ring;
    },
  };
}

export function toRespServerOptions(
  options: ServeOptions,
  runtime: NodeRuntime,
  certificates?: Certificates,
): RespServerOptions {
  const { port, maxConnections, dataDirectory, engine, debugCommand } = options;
  const throttle = new LogThrottle(() => runtime.ports.clock.monotonicMs());
  const saveThrottle = new LogThrottle(() => runtime.ports.clock.monotonicMs());
  const clientLimit = runtime.clientLimit(maxConnections);
  const random = runtime.ports.random.fork('commands');
  return {
    ...options,
    certificates,
    tls: clientTlsSettings(options, certificates, runtime.log),
    isProtectedMode: isProtectedMode(options, port),
    maxConnections: Math.min(maxConnections, clientLimit()),
    clientLimit,
    limits: DEFAULT_RESP_LIMITS,
    runId: randomBytes(20).toString('hex'),
    directory: resolve(dataDirectory),
    sync: (engine?.syncEveryMs ?? 0) > 0 ? 'everysec' : 'always',
    debugAllowed: debugCommand === true,
    scriptWorkers: new ScriptThreads(),
    files: new DataDirectoryFiles(dataDirectory, options.redisPaths),
    onSaveFailed: (reason) => saveThrottle.emit((untold) => runtime.log.emit('save-failed', { reason, untold })),
    random: () => random.fraction(),
    shutdown: runtime.requestShutdown,
    mayReply: runtime.holdsDirectory,
    onClientNamed: options.clusterEnabled === undefined ? clusterModeAdvisor(runtime.log) : undefined,
    onEviction: (cut) => throttle.emit((untold) => runtime.log.emit('client-cut', { ...cut, untold })),
  };
}
