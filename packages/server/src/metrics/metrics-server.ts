/**
 * The HTTP server for monitoring: `/metrics` for Prometheus, `/health` and `/ready` for supervisors and load balancers,
 * `/caught-up`, `/can-stop` and `/can-stop/host` for rolling restarts. It has its own address and port, and is
 * read-only.
 *
 * A scrape reads existing counters in one event-loop turn. The page is cached for `CACHE_MS`, so frequent scrapes do
 * not slow down clients.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { RingApi } from '@torc/control/ring-api';
import type { RestartScope, RollingRestartStatus } from '@torc/control/status/rollout';
import { ServicePortError } from '../net/listen.ts';
import { ConnectionLimit } from './connection-limit.ts';
import { isReady, type MetricSources } from './metrics-snapshot.ts';
import { CONTENT_TYPE, renderMetricsPage } from './page.ts';

/** Time to receive a request. Published in `docs/reference/limits.md`. */
const REQUEST_MS = 5000;
/** Interval between checks for requests that arrive too slowly. The default of Node.js is 30 s. */
const TIMEOUT_CHECK_MS = 1000;
const HEADER_BYTES = 8 * 1024;
const CACHE_MS = 100;

const PLAIN = 'text/plain; charset=utf-8';

interface Answer {
  readonly status: number;
  readonly text: string;
  readonly type?: string;
}

interface Sources {
  readonly observed: MetricSources;
  readonly page: () => Promise<string>;
  readonly rollout: RolloutProbes;
}

export class MetricsServer {
  readonly host: string;
  readonly port: number;
  readonly #server: Server;

  private constructor(host: string, port: number, server: Server) {
    this.host = host;
    this.port = port;
    this.#server = server;
  }

  /** Starts listening. Port 0 picks a free port. */
  static async open(host: string, port: number, observed: MetricSources): Promise<MetricsServer> {
    const sources = { observed, page: cachedPage(observed), rollout: new RolloutProbes(observed) };
    const limit = new ConnectionLimit();
    const server = createServer(
      {
        maxHeaderSize: HEADER_BYTES,
        headersTimeout: REQUEST_MS,
        requestTimeout: REQUEST_MS,
        connectionsCheckingInterval: TIMEOUT_CHECK_MS,
      },
      (request, response) => void limit.during(request.socket, () => answer(request, response, sources)),
    );
    server.on('connection', (socket) => {
      limit.add(socket);
      socket.once('close', () => limit.remove(socket));
    });
    await once(server.listen({ host, port }), 'listening').catch((error: unknown) => {
      throw new ServicePortError('metrics', port, error as Error);
    });
    // A failed accept must not end the node.
    server.on('error', () => {});
    return new MetricsServer(host, (server.address() as AddressInfo).port, server);
  }

  /** Closes open connections immediately, which is safe because all requests are read-only. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }
}

async function answer(
  { method = '', url = '' }: IncomingMessage,
  response: ServerResponse,
  sources: Sources,
): Promise<void> {
  const isRead = method === 'GET' || method === 'HEAD';
  const { status, text, type = PLAIN } = isRead ? await answerOf(url, sources).catch(failed) : NOT_READ;
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text) });
  response.end(method === 'HEAD' ? undefined : text);
}

const NOT_READ: Answer = { status: 405, text: 'method not allowed: use GET or HEAD\n' };

/** A failed scrape must not crash the node. With this status, Prometheus shows the target as down. */
function failed(error: unknown): Answer {
  return { status: 500, text: `internal error (this is a bug in Torc): ${String(error)}\n` };
}

async function answerOf(url: string, { observed: { ring }, page, rollout }: Sources): Promise<Answer> {
  switch (url.split('?', 1)[0]) {
    case '/metrics':
      return { status: 200, text: await page(), type: CONTENT_TYPE };
    case '/health':
      return { status: 200, text: 'alive\n' };
    case '/ready':
      return isReady(ring)
        ? { status: 200, text: 'ready\n' }
        : {
            status: 503,
            text: `not ready: ${ring?.growth.isDraining === true ? 'the node is leaving the ring' : whyNotReady(ring)}\n`,
          };
    case '/caught-up':
      return verdict('caught up', 'not caught up', await rollout.whyNotCaughtUp());
    case '/can-stop':
      return verdict('can stop', 'cannot stop', await rollout.whyNeeded('node'));
    case '/can-stop/host':
      return verdict('can stop', 'cannot stop', await rollout.whyNeeded('host'));
    default:
      return {
        status: 404,
        text: 'not found: the paths are /metrics, /health, /ready, /caught-up, /can-stop and /can-stop/host\n',
      };
  }
}

function verdict(yes: string, no: string, whyNot: string | undefined): Answer {
  return whyNot === undefined ? { status: 200, text: `${yes}\n` } : { status: 503, text: `${no}: ${whyNot}\n` };
}

function whyNotReady(ring: MetricSources['ring']): string {
  const { recoveryStatus, unreachableLeaders = [] } = ring ?? {};
  if (unreachableLeaders.length > 0) return `no route to the leaders on ${unreachableLeaders.join(', ')}`;
  return recoveryStatus === 'sound'
    ? 'waiting for partition leaders'
    : `the node's recovery status is ${recoveryStatus}; it must be "sound" for the node to be ready`;
}

function cachedPage(observed: MetricSources): () => Promise<string> {
  let last: { readonly atMs: number; readonly text: Promise<string> } | undefined;
  return () => {
    const atMs = performance.now();
    if (last === undefined || atMs - last.atMs >= CACHE_MS) last = { atMs, text: renderMetricsPage(observed) };
    return last.text;
  };
}

/** The checks behind `/caught-up` and `/can-stop`. Each returns the reason for a 503, or `undefined` for a 200. */
class RolloutProbes {
  readonly #observed: MetricSources;
  readonly #surveys = new Map<RestartScope, Promise<RollingRestartStatus>>();

  constructor(observed: MetricSources) {
    this.#observed = observed;
  }

  async whyNotCaughtUp(): Promise<string | undefined> {
    const { ring } = this.#observed;
    if (ring === undefined) return undefined;
    if (!ring.isReady) return 'the node is not ready';
    const { behind } = await this.#status(ring, 'node');
    return behind === 0 ? undefined : `${behind} replicas on this node are behind or have no leader`;
  }

  async whyNeeded(scope: RestartScope): Promise<string | undefined> {
    const { ring } = this.#observed;
    if (ring === undefined) return undefined;
    // Unless its status is `sound`, this member may have lost data on its disk and does not count towards any quorum.
    // Stopping it is therefore always safe. Its topology may be outdated, so it cannot answer for other members.
    if (ring.recoveryStatus !== 'sound')
      return scope === 'node' ? undefined : 'this node is still recovering: wait, or ask another member on this host';
    const { needed } = await this.#status(ring, scope);
    return needed === 0
      ? undefined
      : `${needed} partitions would have no majority without this ${scope}, so it is not safe to stop it now`;
  }

  /**
   * Returns the ring's status for a rolling restart. Computing it queries every member, so concurrent requests share
   * one computation.
   */
  #status(ring: RingApi, scope: RestartScope): Promise<RollingRestartStatus> {
    return this.#surveys.getOrInsertComputed(scope, () =>
      ring.rolloutStatus(scope).finally(() => this.#surveys.delete(scope)),
    );
  }
}
