/**
 * What watches over a running server: the lines that the log gets of changes, and the door for metrics where one is wanted. It
 * begins when clients are let in and ends before they are let go.
 */
import type { RingApi } from '@torc/node/api/ring-api';
import type { TorcNode } from '@torc/node/node';
import { askTime } from './net/ask-server.ts';
import { PeerClocks } from './join/peer-clocks.ts';
import type { MetricsServer } from './metrics/metrics-server.ts';
import type { NodeRuntime } from './runtime.ts';
import { NodeWatch } from './log/node-watch.ts';
import type { RespDoor } from './resp/resp-door.ts';
import type { RingHost } from './resp/ring/ring-host.ts';

/** Published in `docs/operating/limits.md`. */
const CLOCK_WAIT_MS = 3000;

export interface Watched {
  readonly setting: NodeRuntime;
  readonly node: TorcNode;
  readonly door: RespDoor;
  readonly ring?: RingApi;
  /** Where the other members are. */
  readonly ringHost?: RingHost;
  readonly host: string;
  /** `undefined`: no door for metrics. 0 picks a free port. */
  readonly metricsPort: number | undefined;
}

export class Watching {
  /** Where metrics are served. */
  readonly metricsPort: number | undefined;
  readonly #watched: Watched;
  readonly #watch: NodeWatch;
  readonly #metrics: MetricsServer | undefined;
  readonly #clocks: PeerClocks;

  private constructor(watched: Watched, watch: NodeWatch, metrics: MetricsServer | undefined, clocks: PeerClocks) {
    this.#clocks = clocks;
    this.metricsPort = metrics?.port;
    this.#watched = watched;
    this.#watch = watch;
    this.#metrics = metrics;
  }

  /** Lets clients in, and those who watch: when a port cannot be had, neither. */
  static async begin(watched: Watched): Promise<Watching> {
    const { door, setting, host, node, ring } = watched;
    const port = await door.listen();
    let metrics: MetricsServer | undefined;
    try {
      metrics = await openMetrics(watched);
    } catch (error) {
      await door.close();
      throw error;
    }
    const clocks = peerClocks(watched);
    const watch = new NodeWatch(setting.ports.clock, setting.log, node, ring, clocks.ahead);
    setting.watch = watch;
    setting.log.tell('ready', { host, port, metricsPort: metrics?.port, tookMs: setting.ageMs });
    watch.begin();
    clocks.begin();
    return new Watching(watched, watch, metrics, clocks);
  }

  /** The node is about to stop. */
  async end(): Promise<void> {
    const { setting, door } = this.#watched;
    setting.stopping(door.info.connections());
    this.#watch.close();
    this.#clocks.close();
    await this.#metrics?.close();
  }
}

/** Of a node that is alone it asks nobody. */
function peerClocks({ setting, node, ring, ringHost }: Watched): PeerClocks {
  const own = ring?.nameOf(ring.actor);
  return new PeerClocks({
    clock: setting.ports.clock,
    wallMs: () => node.wallMs(),
    peers: (ringHost?.listed ?? []).map((member) => member.node).filter((name) => name !== own),
    ask: async (peer) => {
      const place = ringHost?.placeOf(peer);
      return place === undefined ? undefined : askTime({ host: place.host, port: place.respPort }, CLOCK_WAIT_MS);
    },
  });
}

async function openMetrics({
  setting,
  node,
  door,
  ring,
  host,
  metricsPort,
}: Watched): Promise<MetricsServer | undefined> {
  if (metricsPort === undefined) return undefined;
  // Loaded where it is wanted: what it stands on takes some 20 MB.
  const { MetricsServer: Door } = await import('./metrics/metrics-server.ts');
  const { clock } = setting.ports;
  const observed = { node, info: door.info, lags: clock.lags, jobs: setting.jobs.stats, ...(ring && { ring }) };
  return Door.open(host, metricsPort, observed);
}
