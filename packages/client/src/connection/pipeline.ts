/**
 * Pipelines requests on one connection. The requests of one event-loop turn are sent in one write, or in a few if there
 * are many. Replies are matched to them in order.
 *
 * 1. A request never receives another request's reply. When the connection ends, each pending request is rejected with
 *    an error that says whether it had been sent.
 * 2. Pending requests are limited in number and in bytes. Further requests are rejected immediately.
 * 3. A request that is cancelled before it is sent is never sent. One that is cancelled later stays in the queue, so
 *    that the following replies still match their requests.
 * 4. The setup requests (AUTH and SELECT) are sent first, and nothing else is sent until they have succeeded.
 */
import { copyBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import {
  ClientConnection,
  type ClientConnectionEvents,
  type ClientSocket,
  type ClientSocketEvents,
  type ConnectionEnd,
} from '@torc/wire/resp/client-connection';
import { ErrorReply, type PushReply, type Reply } from '@torc/wire/resp/reply';
import type { ClientPlatform } from './platform.ts';
import type { ConnectionSetup } from './setup.ts';

export interface PipelineLimits {
  /** Maximum number of pending requests, including those not sent yet. */
  readonly requests: number;
  /** Maximum total size of the pending requests. */
  readonly bytes: number;
}

/** The default limits on one connection's pending requests. */
export const DEFAULT_PIPELINE_LIMITS: PipelineLimits = { requests: 4096, bytes: 64 * 1024 * 1024 };

/**
 * A batch of this many requests is sent without waiting for further ones, unless more than that are in flight. The node
 * then works while the client prepares the next batch. With one write for each turn, they would take turns being idle.
 */
const EARLY_BATCH_REQUESTS = 16;

/** The connection ended before the reply arrived. */
export class ConnectionLost extends Error {
  override readonly name = 'ConnectionLost';
  /** Whether the request was sent, and so may have reached the node. */
  readonly wasSent: boolean;
  /** Whether the node rejected a setup request (AUTH or SELECT). */
  readonly isRefusal: boolean;

  constructor(why: string, wasSent: boolean, isRefusal = false) {
    super(why);
    this.wasSent = wasSent;
    this.isRefusal = isRefusal;
  }
}

/** The limit of pending requests was reached. The request was not sent. */
export class PipelineFull extends Error {
  override readonly name = 'PipelineFull';
}

/** The error that a node sends when it is at its connection limit. It then reads no requests from the connection. */
const MAX_CLIENTS_ERROR = 'ERR max number of clients reached';

/** The pipeline's interface to the caller of one request. */
export interface RequestCallbacks {
  readonly isOver: boolean;
  /**
   * True for a request that the client library issues internally, so that no caller awaits its reply. A graceful close
   * of the connection does not wait for such a reply.
   */
  readonly isInternal?: boolean;
  /** Whether the reply is discarded soon and never reaches the application, so that it may use pooled memory. */
  readonly isReplyTransient?: boolean;
  /** Called just before the request is sent. */
  onSend(): void;
}

interface PendingRequest {
  readonly bytes: Uint8Array;
  readonly requester: RequestCallbacks;
  isSent: boolean;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
}

export class Pipeline {
  /** Receives the RESP3 messages that answer no request. */
  onPush: ((push: PushReply) => void) | undefined;
  onFirstAnswer: (() => void) | undefined;
  /** The number of chunks received so far. Callers compare it over time to detect an unresponsive node. */
  receivedChunks = 0;
  readonly #connection: ClientConnection;
  readonly #limits: PipelineLimits;
  #waiting: PendingRequest[] = [];
  /** The number of requests at the front of `#waiting` that have been sent. */
  #sentCount = 0;
  #bytes = 0;
  #isFlushing = false;
  #ended: { readonly why: string; readonly isRefusal: boolean } | undefined;
  readonly #onEnd: (why: string) => void;
  #hasAnswered = false;
  #isRetired = false;

  constructor(
    platform: ClientPlatform,
    address: string,
    limits: PipelineLimits,
    onEnd: (why: string) => void,
    { requests, tls }: ConnectionSetup = { requests: [], tls: undefined },
  ) {
    this.#limits = limits;
    this.#onEnd = onEnd;
    const events: ClientConnectionEvents = {
      ready: () => {
        if (requests.length > 0) this.#answered();
        this.#flush();
      },
      received: () => (this.receivedChunks += 1),
      reply: (reply) => this.#answer(reply),
      push: (push) => this.onPush?.(push),
      ended: (end) => this.#end(end),
    };
    const dial = (socketEvents: ClientSocketEvents): ClientSocket => platform.dial(address, socketEvents, tls);
    this.#connection = new ClientConnection(dial, requests, events, (bytes, start, end) =>
      this.#copy(bytes, start, end),
    );
  }

  /** Whether the setup has succeeded, or any other request has been answered. */
  get hasAnswered(): boolean {
    return this.#hasAnswered;
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined;
  }

  /** Rejects with `ConnectionLost` or `PipelineFull`. A RESP error reply resolves like any other reply. */
  ask(bytes: Uint8Array, requester: RequestCallbacks): Promise<Reply> {
    if (this.#ended !== undefined) {
      return Promise.reject(new ConnectionLost(this.#ended.why, false, this.#ended.isRefusal));
    }
    const isFull = this.#waiting.length >= this.#limits.requests || this.#bytes + bytes.length > this.#limits.bytes;
    if (isFull) return Promise.reject(new PipelineFull('too many pending requests on this connection'));
    this.#bytes += bytes.length;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ bytes, requester, isSent: false, resolve, reject });
      this.#flushSoon();
    });
  }

  /** Closes the connection as soon as no caller is waiting for a reply. No new requests may follow. */
  retire(): void {
    this.#isRetired = true;
    const isMissed = this.#waiting.some(({ requester }) => !requester.isOver && requester.isInternal !== true);
    if (!isMissed) this.#connection.destroy();
  }

  close(): void {
    this.#connection.destroy();
  }

  #flushSoon(): void {
    if (!this.#connection.wasReady) return;
    const unsentCount = this.#waiting.length - this.#sentCount;
    if (unsentCount >= Math.max(EARLY_BATCH_REQUESTS, this.#sentCount)) return this.#flush();
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    // The fake timers of Jest replace `queueMicrotask`.
    void Promise.resolve().then(() => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#ended !== undefined) return;
    const fresh = this.#waiting.splice(this.#sentCount);
    const leaving = fresh.filter(({ requester }) => !requester.isOver);
    for (const gone of fresh) if (gone.requester.isOver) this.#rejectCancelled(gone);
    if (leaving.length === 0) return;
    for (const waiting of leaving) {
      waiting.isSent = true;
      waiting.requester.onSend();
      this.#waiting.push(waiting);
    }
    this.#sentCount = this.#waiting.length;
    const parts = leaving.map(({ bytes }) => bytes);
    this.#connection.write(parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts));
  }

  #rejectCancelled({ bytes, reject }: PendingRequest): void {
    this.#bytes -= bytes.length;
    reject(new ConnectionLost('the request was cancelled before it was sent', false));
  }

  /** Allocating and collecting a separate buffer costs as much as parsing a small JSON value. */
  #copy(bytes: Uint8Array, start: number, end: number): Uint8Array {
    if (this.#waiting[0]?.requester.isReplyTransient !== true) return bytes.slice(start, end);
    const copy = Buffer.allocUnsafe(end - start);
    copyBytes(bytes, start, end, copy, 0);
    return copy;
  }

  #answer(reply: Reply): void {
    if (reply instanceof ErrorReply && reply.text.startsWith(MAX_CLIENTS_ERROR)) {
      for (const waiting of this.#waiting) waiting.isSent = false;
      return this.#connection.close(reply.text);
    }
    const first = this.#sentCount > 0 ? this.#waiting.shift() : undefined;
    if (first === undefined) throw new CodecError('received a reply without a pending request');
    this.#sentCount -= 1;
    this.#bytes -= first.bytes.length;
    this.#answered();
    first.resolve(reply);
    if (this.#isRetired) this.retire();
  }

  #answered(): void {
    if (this.#hasAnswered) return;
    this.#hasAnswered = true;
    this.onFirstAnswer?.();
  }

  #end(end: ConnectionEnd): void {
    const why = end.kind === 'malformed' ? `the reply is not valid RESP: ${end.why}` : end.why;
    const isRefusal = end.kind === 'refused' && !why.startsWith(MAX_CLIENTS_ERROR);
    this.#ended = { why, isRefusal };
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#sentCount = 0;
    this.#bytes = 0;
    for (const { isSent, reject } of waiting) reject(new ConnectionLost(why, isSent, isRefusal));
    this.#onEnd(why);
  }
}
