/** The server that `torc start` runs: real ports, a node, RESP for clients, metrics, and the watch for the log. */
import { REPLICATED } from '@torc/storage/commit-log/sync-pace';
import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { hintPolicyOf } from '@torc/node/hints/hint-policy';
import { compose } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Logger } from 'pino';
import { RingApi } from '@torc/node/api/ring-api';
import { sleep } from '@torc/node/time/sleep';
import { requireUnused } from './directory/directory-lock.ts';
import { requireFreePort } from './net/listen.ts';
import { NodeLog } from './log/node-log.ts';
import { Seldom } from './log/seldom.ts';
import { isLoopback } from './net/loopback.ts';
import { NodeCredentials } from './node-credentials.ts';
import { openAccess } from './open-users.ts';
import { LoopUse } from './process/loop-use.ts';
import { type ProtectionOptions, requireProtection } from './protection.ts';
import { NodeRuntime, type NodeRuntimeOptions } from './runtime.ts';
import { RespServer, type RespServerOptions } from './resp/resp-server.ts';
import { savedCopies } from './directory/saved-copies.ts';
import { requireLone } from './join/directory-check.ts';
import { PeerClocks } from './join/peer-clocks.ts';
import type { AddressOptions, OwnAddress } from './join/own-address.ts';
import type { MemberAddress } from './join/peer-list.ts';
import { ownPlace, type Peering, PeerSide } from './join/peering.ts';
import type { RollCall } from './join/roll-call.ts';
import { NodeWatch } from './log/node-watch.ts';
import type { MetricsServer } from './metrics/metrics-server.ts';
import type { RingHost, RingManners } from './resp/ring/ring-host.ts';
import type { Certificates } from './tls/certificates.ts';
import { clientTls } from './tls/node-tls.ts';

export interface ServeOptions extends NodeRuntimeOptions, RingManners, AddressOptions, ProtectionOptions {
  /** 0 picks a free port. */
  readonly port: number;
  /** Of a node that founds or joins; 10,000 above `port` without it. */
  readonly peerPort?: number;
  readonly maxConnections: number;
  /** New connections in a second, plain and with TLS. */
  readonly connectionRate?: number;
  readonly tlsConnectionRate?: number;
  /** A command that has waited so long is refused with `OVERLOADED`. Without it, or with 0, none is. */
  readonly latencyBudgetMs?: number;
  readonly version: string;
  /** Whether DEBUG may be used. */
  readonly debugCommand?: boolean;
  readonly logger?: Logger;
  /** Where metrics are served; 0 picks a free port, and without it there are none. */
  readonly metricsPort?: number;
  /** Makes it a member of a ring. The list of members then gives its host and port. */
  readonly peering?: Peering;
}

/** How often `joined` looks whether there is a connection to every member. */
const JOIN_POLL_MS = 20;

interface ServerParts {
  readonly runtime: NodeRuntime;
  readonly resp: RespServer;
  readonly metrics: MetricsServer | undefined;
  readonly credentials: NodeCredentials;
  readonly roll: RollCall | undefined;
}

export class TorcServer {
  readonly host: string;
  readonly port: number;
  readonly tlsPort: number | undefined;
  readonly metricsHost: string;
  readonly metricsPort: number | undefined;
  readonly recovery: TorcNode['recovery'];
  /** Resolves with the error when the disk fails in a way after which nothing can be promised. */
  readonly failed: Promise<Error>;
  /** Resolves when a client asked for the end with SHUTDOWN: `close` is to be called then. */
  readonly asked: Promise<void>;
  readonly #runtime: NodeRuntime;
  readonly #resp: RespServer;
  readonly #metrics: MetricsServer | undefined;
  readonly #clocks: PeerClocks;
  readonly #credentials: NodeCredentials;
  readonly #roll: RollCall | undefined;
  #closing: Promise<void> | undefined;

  private constructor({ runtime, resp, metrics, credentials, roll }: ServerParts) {
    const { host, port, tlsPort } = resp.info;
    this.#credentials = credentials;
    this.#roll = roll;
    this.tlsPort = tlsPort;
    this.host = host;
    this.port = port;
    this.metricsHost = metrics?.host ?? host;
    this.metricsPort = metrics?.port;
    this.recovery = resp.node.recovery;
    this.failed = runtime.failed;
    this.asked = runtime.asked;
    this.#runtime = runtime;
    this.#resp = resp;
    this.#metrics = metrics;
    this.#clocks = peerClocks(resp, roll);
    runtime.watch = new NodeWatch(runtime.ports.clock, runtime.log, resp.node, resp.ringHost?.ring, this.#clocks.ahead);
    runtime.log.emit('ready', { host, port, metricsPort: metrics?.port, tookMs: runtime.ageMs });
    runtime.watch.begin();
    this.#clocks.begin();
    resp.node.member?.heat.begin({
      meter: resp.info.stats.sampler.meter,
      loop: new LoopUse(resp.clock),
      canAutoscale: false,
    });
    // From now on writes come: the first memtable that is full must not wait for a thread to start.
    runtime.ports.executor.warm();
  }

  /** Recovers the directory and serves. Everything taken is let go of again when it rejects. */
  static async start(options: ServeOptions): Promise<TorcServer> {
    const { logger, peering, version: release, withoutMajority } = options;
    // Clients that add up the keys of all masters need each master to be the leader.
    const leaderPlacement = options.keyScope === 'node' ? 'spread' : options.leaderPlacement;
    const own = peering && ownPlace(peering, options);
    const { bind = options.bind ?? [options.host], port = options.port } = own ?? {};
    requireProtection(options, { bind, port, isMember: own !== undefined });
    requireUnused(options.dataDirectory);
    const credentials = new NodeCredentials(options, peering?.node);
    // Lines of several members are often read together.
    const log = new NodeLog(peering === undefined ? logger : logger?.child({ node: peering.node }));
    const peers = peering && own && new PeerSide(peering, own, credentials.peers, log);
    const taken: ({ close(): unknown } | undefined)[] = [peers?.port, credentials];
    try {
      // Before anything is opened: of two processes that claim one place in the list, one gets no further.
      await peers?.port.bound;
      for (const one of [port, options.tlsPort ?? 0]) await requireFreePort(bind, one);
      const runtime = await NodeRuntime.take(options, log);
      taken.push(runtime);
      runtime.starting(options.version);
      if (options.insecure === true) log.emit('insecure', { bind: bind.join() });
      credentials.watch(log);
      const { ports } = runtime;
      const { membership: enrolled, roll } = (await peers?.enrol(ports)) ?? {};
      taken.push(roll);
      if (enrolled === undefined) requireLone(ports.disk);
      const access = await openAccess(options, runtime);
      // Before there is a node: with room for no client there is to be none.
      const placed = { ...options, host: bind[0] as string, bind, port };
      const serving = respOptions(placed, runtime, credentials.certificates);
      const { spareAfterMs } = options;
      const manners = { withoutMajority, leaderPlacement, spareAfterMs, hintPolicy: hintPolicyOf(options) };
      const membership = enrolled && { ...enrolled, ...manners, release, users: access.users };
      const node = await compose(ports, runtime.listener, runtime.options, membership);
      taken.push(node);
      if (membership !== undefined) node.engine.log.pace.limits = REPLICATED;
      runtime.report(node.recovery);
      const ringHost = ringHostOf(node, runtime, options, roll);
      const resp = new RespServer(node, ports.clock, { ...serving, access, ...(ringHost && { ringHost }) });
      access.onAuthenticated = (address) => resp.ports.authenticated(address);
      runtime.server = resp;
      node.member?.leaders.begin(resp.runner);
      await access.users.join(node.member?.users);
      await resp.listen();
      taken.push(resp);
      if (own !== undefined && resp.info.tlsPort !== undefined) roll?.announce(withTlsPort(own, resp.info.tlsPort));
      return new TorcServer({ runtime, resp, metrics: await openMetrics(runtime, resp, options), credentials, roll });
    } catch (error) {
      // The first failure is the one to report, and a second must not keep the directory locked.
      for (const one of taken.reverse()) await Promise.allSettled([one?.close()]);
      throw error;
    }
  }

  /** Settles when it serves together with every member; never, when it is closed before. */
  async joined(): Promise<void> {
    while (this.#resp.ringHost?.ring.isJoined === false) await sleep(this.#resp.clock, JOIN_POLL_MS);
  }

  /** Answers what is under way, makes everything durable and lets go of peers and directory. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const resp = this.#resp;
    this.#runtime.stopping(resp.info.connections());
    this.#runtime.watch?.close();
    this.#clocks.close();
    this.#credentials.close();
    await this.#roll?.close();
    await this.#metrics?.close();
    resp.finish();
    resp.node.endWalks();
    await resp.idle();
    await resp.node.close();
    await resp.close();
    await resp.info.access.users.idle();
    await this.#runtime.close();
  }
}

function ringHostOf(
  node: TorcNode,
  { ports }: NodeRuntime,
  options: ServeOptions,
  roll: RollCall | undefined,
): RingHost | undefined {
  const { member } = node;
  if (member === undefined || roll === undefined) return undefined;
  const { keyScope = 'ring', multiOverSlots = 'each' } = options;
  roll.wallMs = () => node.wallMs();
  return {
    ring: new RingApi(member, ports.clock),
    placeOf: (name) => roll.addresses.of(name),
    answerJoin: (asker) => roll.answerJoin(asker),
    listed: options.peering?.members ?? [],
    leaders: member.leaders,
    keyScope,
    multiOverSlots,
  };
}

/** Where TLS has the place of the plain port, it has that port's mapping, too. */
function withTlsPort({ port, advertised }: OwnAddress, tlsPort: number): MemberAddress {
  return { ...advertised, tlsPort: tlsPort === port ? advertised.respPort : tlsPort };
}

function peerClocks({ clock, node, ringHost }: RespServer, roll: RollCall | undefined): PeerClocks {
  const own = node.member?.ring.self?.id;
  return new PeerClocks({
    clock,
    wallMs: () => node.wallMs(),
    peers: (ringHost?.listed ?? []).map((member) => member.node).filter((name) => name !== own),
    ask: async (peer) => (await roll?.call(peer))?.timeMs,
  });
}

async function openMetrics(
  { jobs, ports }: NodeRuntime,
  { info, node, ringHost }: RespServer,
  { metricsHost, metricsPort: port }: ServeOptions,
): Promise<MetricsServer | undefined> {
  if (port === undefined) return undefined;
  // Loaded only where it is wanted: its dependencies take some 20 MB.
  const metrics = await import('./metrics/metrics-server.ts');
  const observed = { node, info, lags: ports.clock.lags, jobs: jobs.stats, ...(ringHost && { ring: ringHost.ring }) };
  return metrics.MetricsServer.open(metricsHost ?? info.bind.find(isLoopback) ?? '127.0.0.1', port, observed);
}

export function respOptions(
  options: ServeOptions,
  runtime: NodeRuntime,
  certificates?: Certificates,
): RespServerOptions {
  const { bind, advertise, connectionRate, tlsConnectionRate } = options;
  const { host, port, maxConnections, version, dataDirectory, engine, debugCommand } = options;
  const seldom = new Seldom(() => runtime.ports.clock.monotonicMs());
  const roomForClients = runtime.roomForClients(maxConnections, (options.peering?.members.length ?? 1) - 1);
  return {
    host,
    bind,
    advertise,
    port,
    certificates,
    tls: clientTls(options, certificates, runtime.log),
    connectionRate,
    tlsConnectionRate,
    maxConnections: Math.min(maxConnections, roomForClients()),
    roomForClients,
    limits: DEFAULT_RESP_LIMITS,
    latencyBudgetMs: options.latencyBudgetMs,
    version,
    runId: randomBytes(20).toString('hex'),
    directory: resolve(dataDirectory),
    sync: (engine?.syncEveryMs ?? 0) > 0 ? 'everysec' : 'always',
    debugAllowed: debugCommand === true,
    saves: savedCopies(dataDirectory),
    random: () => randomBytes(6).readUIntBE(0, 6) / 2 ** 48,
    shutdown: runtime.ask,
    mayAnswer: runtime.holdsDirectory,
    memoryBytes: runtime.options.engine.memoryBytes,
    cut: (cut) => seldom.emit((untold) => runtime.log.emit('client-cut', { ...cut, untold })),
  };
}
