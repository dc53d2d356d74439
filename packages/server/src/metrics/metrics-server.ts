/**
 * The server for those who watch over a node: `GET /metrics` for Prometheus, `/health` and `/ready` for whoever starts, stops and
 * balances. It answers on a port of its own, on the loopback address, and takes nothing in.
 *
 * A scrape reads counters that are kept anyway, in one turn; whoever asks again within `FRESH_MS` is given the same page, so that
 * asking often costs clients nothing.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { MetricsPortError } from './metrics-port-error.ts';
import { isReady, type Observed } from './observation.ts';
import { MetricsPage } from './page.ts';

/** Published in `docs/operating/limits.md`. */
const MOST_CONNECTIONS = 32;
const REQUEST_MS = 5000;
const HEADER_BYTES = 8 * 1024;
const FRESH_MS = 100;

const PLAIN = 'text/plain; charset=utf-8';

interface Answer {
  readonly status: number;
  readonly text: string;
  readonly type?: string;
}

export class MetricsServer {
  readonly port: number;
  readonly #server: Server;

  private constructor(port: number, server: Server) {
    this.port = port;
    this.#server = server;
  }

  /** Serves from then on; port 0 picks a free one. */
  static async open(host: string, port: number, observed: Observed): Promise<MetricsServer> {
    const pages = new FreshPages(new MetricsPage(observed));
    const server = createServer(
      { maxHeaderSize: HEADER_BYTES, headersTimeout: REQUEST_MS, requestTimeout: REQUEST_MS },
      (request, response) => void answer(request, response, observed, pages),
    );
    server.maxConnections = MOST_CONNECTIONS;
    return new MetricsServer(await listen(server, host, port), server);
  }

  /** Whoever is still connected is cut: there is nothing to lose. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(new MetricsPortError(port, error)));
    server.listen({ host, port }, () => {
      const address = server.address();
      resolve(typeof address === 'object' && address !== null ? address.port : port);
    });
  });
}

async function answer(
  { method = '', url = '' }: IncomingMessage,
  response: ServerResponse,
  observed: Observed,
  pages: FreshPages,
): Promise<void> {
  const isRead = method === 'GET' || method === 'HEAD';
  const { status, text, type = PLAIN } = isRead ? await answerOf(url, observed, pages).catch(failed) : NOT_READ;
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text) });
  response.end(method === 'HEAD' ? undefined : text);
}

const NOT_READ: Answer = { status: 405, text: 'only GET: there is nothing to change here\n' };

/** Whoever only looks must not be able to end the node. Prometheus shows the target as down, with this status. */
function failed(error: unknown): Answer {
  return { status: 500, text: `this page could not be made, which is a bug of Torc: ${String(error)}\n` };
}

async function answerOf(url: string, { ring }: Observed, pages: FreshPages): Promise<Answer> {
  switch (url.split('?', 1)[0]) {
    case '/metrics':
      return { status: 200, text: await pages.text(), type: pages.contentType };
    case '/health':
      return { status: 200, text: 'alive\n' };
    case '/ready':
      return isReady(ring)
        ? { status: 200, text: 'ready\n' }
        : { status: 503, text: `not ready: ${whyNotReady(ring?.recoveryStatus)}\n` };
    default:
      return { status: 404, text: 'there are /metrics, /health and /ready\n' };
  }
}

function whyNotReady(recoveryStatus: string | undefined): string {
  return recoveryStatus === 'sound' ? 'it waits for leaders' : `its recovery status is ${recoveryStatus}`;
}

/** Makes one page at a time, and hands it out for a moment. */
class FreshPages {
  readonly #page: MetricsPage;
  #text: Promise<string> | undefined;
  #madeMs = 0;

  constructor(page: MetricsPage) {
    this.#page = page;
  }

  get contentType(): string {
    return this.#page.contentType;
  }

  text(): Promise<string> {
    const nowMs = performance.now();
    if (this.#text === undefined || nowMs - this.#madeMs >= FRESH_MS) {
      this.#madeMs = nowMs;
      this.#text = this.#page.text();
    }
    return this.#text;
  }
}
