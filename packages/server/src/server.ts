/** The server that `torc start` runs: real ports, a node, RESP for clients, metrics, and the watch for the log. */
import { REPLICATED } from '@torc/storage/commit-log/sync-pace';
import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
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
import { requireLoopback } from './net/loopback.ts';
import { openAccess, type UserSettings } from './open-users.ts';
import { NodeRuntime, type NodeRuntimeOptions } from './runtime.ts';
import { RespServer, type RespServerOptions } from './resp/resp-server.ts';
import { savedCopies } from './directory/saved-copies.ts';
import { requireLone } from './join/directory-check.ts';
import { PeerClocks } from './join/peer-clocks.ts';
import { membershipOf, ownPlace, type Peering } from './join/peering.ts';
import { NodeWatch } from './log/node-watch.ts';
import type { MetricsServer } from './metrics/metrics-server.ts';
import { askTime } from './net/ask-server.ts';
import { PeerPort } from './ports/transport-tcp.ts';
import type { RingHost, RingManners } from './resp/ring/ring-host.ts';
import type { Certificates } from './tls/certificates.ts';
import { certificatesOf, clientTls, type TlsOptions, watchCertificates } from './tls/node-tls.ts';

export interface ServeOptions extends NodeRuntimeOptions, RingManners, TlsOptions, UserSettings {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly maxConnections: number;
  /** New connections in a second, plain and with TLS. */
  readonly connectionRate?: number;
  readonly tlsConnectionRate?: number;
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

/** Published in `docs/operating/limits.md`. */
const CLOCK_WAIT_MS = 3000;

export class TorcServer {
  readonly host: string;
  readonly port: number;
  readonly tlsPort: number | undefined;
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
  readonly #certificates: Certificates | undefined;
  #closing: Promise<void> | undefined;

  private constructor(
    runtime: NodeRuntime,
    resp: RespServer,
    metrics: MetricsServer | undefined,
    certificates: Certificates | undefined,
  ) {
    const { host, port, tlsPort } = resp.info;
    this.tlsPort = tlsPort;
    this.#certificates = certificates;
    if (certificates !== undefined) watchCertificates(certificates, runtime.log);
    this.host = host;
    this.port = port;
    this.metricsPort = metrics?.port;
    this.recovery = resp.node.recovery;
    this.failed = runtime.failed;
    this.asked = runtime.asked;
    this.#runtime = runtime;
    this.#resp = resp;
    this.#metrics = metrics;
    this.#clocks = peerClocks(resp);
    runtime.watch = new NodeWatch(runtime.ports.clock, runtime.log, resp.node, resp.ringHost?.ring, this.#clocks.ahead);
    runtime.log.emit('ready', { host, port, metricsPort: metrics?.port, tookMs: runtime.ageMs });
    runtime.watch.begin();
    this.#clocks.begin();
    // From now on writes come: the first memtable that is full must not wait for a thread to start.
    runtime.ports.executor.warm();
  }

  /** Recovers the directory and serves. Everything taken is let go of again when it rejects. */
  static async start(options: ServeOptions): Promise<TorcServer> {
    const { logger, peering, version: release, withoutMajority } = options;
    // Clients that add up the keys of all masters need each master to be the leader.
    const leaderPlacement = options.keyScope === 'node' ? 'spread' : options.leaderPlacement;
    const own = peering && ownPlace(peering);
    const { host = options.host, respPort: port = options.port } = own ?? {};
    requireLoopback(host);
    requireUnused(options.dataDirectory);
    const certificates = certificatesOf(options);
    const peerPort = own && new PeerPort({ host, port: own.peerPort });
    const taken: ({ close(): unknown } | undefined)[] = [peerPort];
    try {
      // Before anything is opened: of two processes that claim one place in the list, one gets no further.
      await peerPort?.bound;
      for (const one of [port, options.tlsPort ?? 0]) await requireFreePort([host], one);
      // Lines of several members are often read together.
      const log = new NodeLog(own === undefined ? logger : logger?.child({ node: own.node }));
      const runtime = await NodeRuntime.take(options, log);
      taken.push(runtime);
      runtime.starting(options.version);
      const { ports } = runtime;
      const membership = peering &&
        peerPort && {
          ...(await membershipOf(peering, peerPort, ports, log)),
          withoutMajority,
          leaderPlacement,
          release,
        };
      if (membership === undefined) requireLone(ports.disk);
      const access = await openAccess(options, runtime);
      // Before there is a node: with room for no client there is to be none.
      const serving = respOptions({ ...options, host, port }, runtime, certificates);
      const node = await compose(
        ports,
        runtime.listener,
        runtime.options,
        membership && { ...membership, users: access.users },
      );
      taken.push(node);
      if (membership !== undefined) node.engine.log.pace.limits = REPLICATED;
      runtime.report(node.recovery);
      const ringHost = ringHostOf(node, runtime, options);
      const resp = new RespServer(node, ports.clock, { ...serving, access, ...(ringHost && { ringHost }) });
      access.onAuthenticated = (address) => resp.ports.authenticated(address);
      runtime.server = resp;
      node.member?.leaders.begin(resp.runner);
      await access.users.join(node.member?.users);
      await resp.listen();
      taken.push(resp);
      return new TorcServer(runtime, resp, await openMetrics(runtime, resp, options.metricsPort), certificates);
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
    this.#certificates?.close();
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

function ringHostOf({ member }: TorcNode, { ports }: NodeRuntime, options: ServeOptions): RingHost | undefined {
  if (member === undefined) return undefined;
  const { keyScope = 'ring', multiOverSlots = 'each' } = options;
  const listed = options.peering?.members ?? [];
  const places = new Map(listed.map((one) => [one.node, one]));
  const ring = new RingApi(member, ports.clock);
  return { ring, placeOf: (name) => places.get(name), listed, leaders: member.leaders, keyScope, multiOverSlots };
}

function peerClocks({ clock, node, ringHost }: RespServer): PeerClocks {
  const own = node.member?.ring.self?.id;
  return new PeerClocks({
    clock,
    wallMs: () => node.wallMs(),
    peers: (ringHost?.listed ?? []).map((member) => member.node).filter((name) => name !== own),
    ask: async (peer) => {
      const place = ringHost?.placeOf(peer);
      return place === undefined ? undefined : askTime({ host: place.host, port: place.respPort }, CLOCK_WAIT_MS);
    },
  });
}

async function openMetrics(
  { jobs, ports }: NodeRuntime,
  { info, node, ringHost }: RespServer,
  port: number | undefined,
): Promise<MetricsServer | undefined> {
  if (port === undefined) return undefined;
  // Loaded only where it is wanted: its dependencies take some 20 MB.
  const metrics = await import('./metrics/metrics-server.ts');
  const observed = { node, info, lags: ports.clock.lags, jobs: jobs.stats, ...(ringHost && { ring: ringHost.ring }) };
  return metrics.MetricsServer.open(info.host, port, observed);
}

export function respOptions(
  options: ServeOptions,
  runtime: NodeRuntime,
  certificates?: Certificates,
): RespServerOptions {
  const { connectionRate, tlsConnectionRate } = options;
  const { host, port, maxConnections, version, dataDirectory, engine, debugCommand } = options;
  const seldom = new Seldom(() => runtime.ports.clock.monotonicMs());
  const roomForClients = runtime.roomForClients(maxConnections, (options.peering?.members.length ?? 1) - 1);
  return {
    host,
    port,
    certificates,
    tls: clientTls(options, certificates, runtime.log),
    connectionRate,
    tlsConnectionRate,
    maxConnections: Math.min(maxConnections, roomForClients()),
    roomForClients,
    limits: DEFAULT_RESP_LIMITS,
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
