/**
 * The HTTP server. It does not listen itself: the RESP server admits its clients, with the same limits and TLS as its
 * own, and closes their connections at shutdown. This module is loaded only if the node has an HTTP port.
 */
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getRequestListener, RequestError } from '@hono/node-server';
import { LogThrottle } from '../log/log-throttle.ts';
import type { NodeLog } from '../log/node-log.ts';
import type { MetricSources } from '../metrics/metrics-snapshot.ts';
import type { ClientSocket } from '../net/client-socket.ts';
import { ServicePortError } from '../net/listen.ts';
import { errorCodeOf } from '../process/error-code.ts';
import type { ClientProtocol } from '../resp/client-admission.ts';
import type { Connection } from '../resp/connection.ts';
import { lingeringClose } from '../resp/connection/lingering-close.ts';
import type { RespServer } from '../resp/resp-server.ts';
import { createApp } from './app.ts';
import { HttpExchange } from './http-exchange.ts';
import { HttpConnection, type RequestListener } from './http-connection.ts';
import { HttpError } from './http-error.ts';
import { isFastPathGet, serveFastPathGet } from './keys/fast-path-get.ts';
import { HEADERS_TIMEOUT_MS, IDLE_TIMEOUT_MS, MAX_HEADER_BYTES, REQUEST_TIMEOUT_MS } from './limits.ts';
import { OriginGuard } from './origin-guard.ts';
import { rawErrorResponse, errorResponse, sendError } from './responses.ts';

export interface HttpOptions {
  /** 0 picks a free port. */
  readonly port: number;
  /** The host names under which clients may address the node, besides `localhost`. */
  readonly hosts: readonly string[];
}

/** Interval between checks for requests that arrive too slowly. */
const TIMEOUT_CHECK_MS = 1000;

export class HttpServer implements ClientProtocol {
  readonly refusal: string = rawErrorResponse(
    new HttpError('OVERLOADED', 'max number of clients reached: reuse connections, or raise --max-connections'),
  );
  readonly #resp: RespServer;
  readonly #log: NodeLog;
  readonly #throttle: LogThrottle;
  readonly #server: Server;
  readonly #guard: OriginGuard;
  readonly #framework: RequestListener;
  readonly #connections = new WeakMap<Duplex, HttpConnection>();
  readonly #closing = new AbortController();
  #port = 0;

  private constructor(resp: RespServer, observed: MetricSources, log: NodeLog, hosts: readonly string[]) {
    this.#resp = resp;
    this.#log = log;
    this.#throttle = new LogThrottle(() => resp.clock.monotonicMs());
    const failed = (error: unknown): Response => errorResponse(this.#toHttpError(error));
    const app = createApp({ info: resp.info, observed, closing: this.#closing.signal }, failed);
    this.#guard = new OriginGuard(hosts);
    this.#framework = getRequestListener(
      (request, { outgoing }) => app.fetch(request, this.#exchangeOf(outgoing as ServerResponse)),
      { errorHandler: failed },
    );
    this.#server = createServer({
      maxHeaderSize: MAX_HEADER_BYTES,
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: IDLE_TIMEOUT_MS,
      connectionsCheckingInterval: TIMEOUT_CHECK_MS,
      // The guard rejects a request without `Host` too, and in the usual form.
      requireHostHeader: false,
    });
    this.#server.on('request', ({ socket }, outgoing) => this.#connectionOf(socket).receive(outgoing));
    this.#server.on('clientError', (error, socket) => this.#reject(socket as Socket, error));
    // Node.js enforces the timeouts only after this event.
    this.#server.emit('listening');
  }

  static async open(
    resp: RespServer,
    observed: MetricSources,
    log: NodeLog,
    options: HttpOptions,
  ): Promise<HttpServer> {
    const server = new HttpServer(resp, observed, log, options.hosts);
    server.#port = await resp.admission.listenFor(server, options.port).catch((error: unknown) => {
      server.close();
      throw new ServicePortError('HTTP', options.port, error as Error);
    });
    return server;
  }

  get port(): number {
    return this.#port;
  }

  serve(socket: Socket, connect: (link: ClientSocket) => Connection): void {
    this.#connections.set(socket, new HttpConnection(this.#resp, socket, connect, this.#respond));
    this.#server.emit('connection', socket);
  }

  /** Stops background work and closes idle connections. Requests in progress are still answered. */
  close(): void {
    this.#closing.abort();
    this.#server.close();
  }

  readonly #respond: RequestListener = async (incoming, outgoing) => {
    try {
      this.#guard.check(incoming);
      await (isFastPathGet(incoming)
        ? serveFastPathGet(this.#exchangeOf(outgoing))
        : this.#framework(incoming, outgoing));
    } catch (error) {
      const explained = this.#toHttpError(error);
      if (outgoing.headersSent) outgoing.destroy();
      else sendError(outgoing, explained);
    }
  };

  #exchangeOf(outgoing: ServerResponse): HttpExchange {
    return new HttpExchange(this.#connectionOf(outgoing.req.socket), outgoing);
  }

  #connectionOf(socket: Duplex): HttpConnection {
    return this.#connections.get(socket) as HttpConnection;
  }

  /** Answers a request that Node.js could not parse or has timed out, and closes its connection. */
  #reject(socket: Socket, error: Error): void {
    if (socket.writableEnded) return;
    const { current } = this.#connectionOf(socket);
    // If a complete request awaits its response, the client would take the error for that response.
    if (!socket.writable || current?.headersSent === true || current?.req.complete === true)
      return void socket.destroy();
    socket.write(rawErrorResponse(protocolError(errorCodeOf(error))));
    lingeringClose(socket);
  }

  #toHttpError(error: unknown): HttpError {
    if (error instanceof HttpError) return error;
    if (error instanceof RequestError) {
      return new HttpError('ERR', 'invalid Host header or URL: a path must not contain a backslash or a dot segment');
    }
    // The error's message is left out, because it may quote a key, a value or a password.
    const place = error instanceof Error ? `${error.name} ${/^ +(at .*)$/m.exec(error.stack ?? '')?.[1] ?? ''}` : '';
    this.#throttle.emit((untold) => this.#log.emit('http-failed', { error: place, untold }));
    return new HttpError('INTERNAL', "internal error in Torc: please report it, with the node's log");
  }
}

function protocolError(code: string): HttpError {
  if (code === 'HPE_HEADER_OVERFLOW') return new HttpError('HEADERS', `the headers exceed ${MAX_HEADER_BYTES} bytes`);
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return new HttpError('SLOWREQUEST', 'the request did not arrive in time');
  return new HttpError('ERR', 'this is not a valid HTTP/1.1 request; Redis clients must use the port of --port');
}
