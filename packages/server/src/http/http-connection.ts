/**
 * One HTTP connection, and the RESP connection that runs its commands.
 *
 * 1. Requests are served one at a time, even if the client pipelines them, because they share one session.
 * 2. No request inherits the user, database or level of an earlier one. A proxy may mix the requests of many clients.
 * 3. Bodies and unread responses count as work in progress, like the buffers of a RESP connection.
 * 4. Both connections end together. If the node ends the RESP connection, the current response is sent first.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Session } from '@torc/commands/session';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import { UploadTimer } from '@torc/node/memory/upload-timer';
import type { ServerInfo } from '../admin/server-info.ts';
import { type ClientSocket, queuedBytesOf } from '../net/client-socket.ts';
import type { Connection } from '../resp/connection.ts';
import type { ConnectionHostServer } from '../resp/connection/connection-host.ts';
import { InMemoryClientSocket } from './in-memory-client-socket.ts';
import { HttpError } from './http-error.ts';
import { MAX_BODY_BYTES, MAX_QUEUED_REQUESTS } from './limits.ts';
import { HttpSessionAuthenticator } from './login.ts';

/** Resolves when the whole response has been handed to the socket. */
export type RequestListener = (incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void>;

export class HttpConnection {
  readonly info: ServerInfo;
  readonly session: Session;
  readonly link: InMemoryClientSocket;
  readonly login: HttpSessionAuthenticator;
  /** The response in progress. */
  current: ServerResponse | undefined;
  readonly #host: ConnectionHostServer;
  readonly #socket: Socket;
  readonly #resp: Connection;
  readonly #listener: RequestListener;
  readonly #queue: ServerResponse[] = [];
  readonly #held: MemoryHolding;
  readonly #unsent: MemoryHolding;
  #cancellation: AbortController | undefined;
  #failBody: ((error: HttpError) => void) | undefined;

  constructor(
    host: ConnectionHostServer,
    socket: Socket,
    connect: (link: ClientSocket) => Connection,
    listener: RequestListener,
  ) {
    this.info = host.info;
    this.#host = host;
    this.#socket = socket;
    this.#listener = listener;
    this.link = new InMemoryClientSocket(socket, {
      onBufferedBytes: (bytes) => this.#held.set(bytes),
      ended: () => this.#ended(),
    });
    this.#resp = connect(this.link);
    this.session = this.#resp.session;
    const { session } = this;
    const { queued, output } = host.node.workMemory;
    this.#held = queued.growingHolding({
      session,
      progressBytes: () =>
        this.#failBody === undefined || this.current?.req.isPaused() ? undefined : socket.bytesRead,
      evict: () => this.#evictInput(),
    });
    this.#unsent = output.holding({
      session,
      progressBytes: () => socket.bytesWritten - queuedBytesOf(socket) - host.socketQueues.unreadBytesOf(socket),
      isProgressCoarse: () => host.socketQueues.hidesProgressOf(socket),
      evict: () => this.#evictOutput(),
    });
    this.session.isHttp = true;
    this.session.libraryName = 'http';
    this.login = new HttpSessionAuthenticator(host.info.access, this.session);
  }

  /** Aborts when the current response is closed, or the node ends the connection. */
  get signal(): AbortSignal {
    this.#cancellation ??= new AbortController();
    if (this.link.writableEnded) this.#cancellation.abort();
    return this.#cancellation.signal;
  }

  /** Serves a request once the earlier ones have been answered. */
  receive(outgoing: ServerResponse): void {
    if (this.current === undefined) void this.#serve(outgoing);
    else if (this.#queue.push(outgoing) > MAX_QUEUED_REQUESTS) this.link.destroy();
  }

  /** Reads the body of the current request. Rejects with an `HttpError`. */
  body(incoming: IncomingMessage): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const announcedBytes = Number(incoming.headers['content-length'] ?? 0);
      if (announcedBytes > MAX_BODY_BYTES) return reject(bodyTooLarge());
      if (incoming.destroyed) return reject(bodyIncomplete());
      const chunks: Buffer[] = [];
      const upload = new UploadTimer(this.#host.clock);
      let bytes = 0;
      const settle = (error?: HttpError): void => {
        incoming.off('data', take).off('end', settle);
        this.#failBody = undefined;
        this.#held.release();
        this.#held.isSlow = false;
        if (error === undefined) resolve(Buffer.concat(chunks, bytes));
        else reject(error);
      };
      const take = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (bytes > MAX_BODY_BYTES) return settle(bodyTooLarge());
        chunks.push(chunk);
        this.#held.set(bytes + chunks.length * CHUNK_OVERHEAD_BYTES);
        this.#held.isSlow = upload.isSlow(bytes, Math.max(bytes, announcedBytes));
        if (this.#held.mayGrow) return;
        incoming.pause();
        this.#host.node.workMemory.whenMayGrow(
          this.#held,
          upload.pauseUntil(() => incoming.resume()),
        );
      };
      this.#failBody = settle;
      incoming.on('data', take).on('end', settle);
    });
  }

  #evictInput(): true {
    this.#host.onEvicted(this.#resp, 'half-sent', this.#held.bytes);
    const cause = 'other clients needed the memory of this unfinished request';
    if (this.#failBody !== undefined) this.#failBody(new HttpError('OOM', `${cause}: send it again without pausing`));
    else this.link.abort(new HttpError('UNKNOWN', `${cause}, and some of its commands have run`));
    return true;
  }

  #evictOutput(): true {
    this.#host.onEvicted(this.#resp, 'not-reading', this.#unsent.bytes);
    this.#unsent.release();
    this.link.destroy();
    return true;
  }

  async #serve(outgoing: ServerResponse): Promise<void> {
    this.current = outgoing;
    if (this.link.writableEnded) outgoing.shouldKeepAlive = false;
    outgoing.on('close', this.#served);
    await this.#listener(outgoing.req, outgoing);
    const { httpResponses } = this.info;
    httpResponses.set(outgoing.statusCode, (httpResponses.get(outgoing.statusCode) ?? 0) + 1);
    if (this.current === outgoing) this.#unsent.set(this.#socket.writableLength);
  }

  readonly #served = (): void => {
    this.current = undefined;
    this.#unsent.release();
    this.#failBody?.(bodyIncomplete());
    this.#cancellation?.abort();
    this.#cancellation = undefined;
    if (this.link.writableEnded || this.link.isBusy) return this.#socket.destroySoon();
    const next = this.#queue.shift();
    if (next !== undefined && !this.#socket.destroyed) void this.#serve(next);
  };

  #ended(): void {
    this.session.closing = true;
    if (this.current === undefined) return this.#socket.destroySoon();
    this.current.shouldKeepAlive = false;
    this.#cancellation?.abort();
  }
}

/** The approximate size of a buffer object, which matters if a client sends its body in tiny chunks. */
const CHUNK_OVERHEAD_BYTES = 200;

function bodyTooLarge(): HttpError {
  return new HttpError(
    'TOOLARGE',
    `the request body exceeds ${MAX_BODY_BYTES} bytes; values are limited by --max-value-bytes`,
  );
}

function bodyIncomplete(): HttpError {
  return new HttpError('ERR', 'the connection was closed before the request body was complete');
}
