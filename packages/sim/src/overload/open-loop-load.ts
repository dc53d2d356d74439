/**
 * A load whose requests arrive at a fixed rate, however slowly the ring answers. Like an application, it has a pool of
 * connections with one request each. A request that finds no free connection is dropped, and none is retried.
 */
import type { ClientSocket, ClientSocketEvents } from '@torc/wire/resp/client-connection';
import { ClientConnection } from '@torc/wire/resp/client-connection';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { LoadCounts } from '../checkers/liveness.ts';

const TICK_MS = 10;
const RECONNECT_MS = 500;

/** A simulated or a real ring, as its clients see it. */
export interface LoadTarget {
  readonly nodeCount: number;
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  dial(node: number, events: ClientSocketEvents): ClientSocket;
}

/** Returns the commands of the request with this number, which are sent as one pipeline. */
export type RequestMaker = (serial: number) => readonly (readonly string[])[];

interface PooledConnection {
  readonly link: ClientConnection;
  missingReplies: number;
  /** The code of the current request's first error. */
  error: string | undefined;
}

export class OpenLoopLoad {
  readonly #target: LoadTarget;
  readonly #requestOf: RequestMaker;
  readonly #all = new Set<PooledConnection>();
  /** Least recently used first, which spreads the requests over the nodes. */
  readonly #free = new Set<PooledConnection>();
  #counts = emptyCounts();
  #serial = 0;
  #pendingCount = 0;
  /** In a closed loop, the number of requests to keep pending. */
  #concurrency = 0;
  #isClosed = false;

  constructor(target: LoadTarget, requestOf: RequestMaker, connectionCount: number) {
    this.#target = target;
    this.#requestOf = requestOf;
    for (let at = 0; at < connectionCount; at += 1) this.#connect(at % target.nodeCount);
  }

  get pendingCount(): number {
    return this.#pendingCount;
  }

  /** Offers requests for a time, and counts those that end in it. */
  async offer(perSecond: number, durationMs: number): Promise<LoadCounts> {
    const beganMs = this.#target.nowMs();
    const counts = (this.#counts = emptyCounts());
    for (let offered = 0; counts.durationMs < durationMs; ) {
      await this.#target.sleep(TICK_MS);
      counts.durationMs = this.#target.nowMs() - beganMs;
      for (; offered < (perSecond * counts.durationMs) / 1000; offered += 1) this.#send();
    }
    this.#counts = emptyCounts();
    return counts;
  }

  /** Keeps a fixed number of requests pending instead, which measures the capacity. */
  async saturate(concurrency: number, durationMs: number): Promise<LoadCounts> {
    this.#concurrency = concurrency;
    for (let count = this.#pendingCount; count < concurrency; count += 1) this.#send();
    const counts = await this.offer(0, durationMs);
    this.#concurrency = 0;
    return counts;
  }

  close(): void {
    this.#isClosed = true;
    for (const { link } of this.#all) link.close('the load has ended');
  }

  #connect(node: number): void {
    if (this.#isClosed) return;
    const link = new ClientConnection((events) => this.#target.dial(node, events), [], {
      ready: () => this.#free.add(connection),
      reply: (reply) => this.#onReply(connection, reply),
      ended: () => {
        this.#all.delete(connection);
        this.#free.delete(connection);
        if (connection.missingReplies > 0) this.#onRequestEnd('disconnected');
        if (!this.#isClosed) void this.#target.sleep(RECONNECT_MS).then(() => this.#connect(node));
      },
    });
    const connection: PooledConnection = { link, missingReplies: 0, error: undefined };
    this.#all.add(connection);
  }

  #send(): void {
    const [connection] = this.#free;
    if (connection === undefined) return void (this.#counts.dropped += 1);
    const commands = this.#requestOf(this.#serial++);
    this.#free.delete(connection);
    this.#pendingCount += 1;
    connection.missingReplies = commands.length;
    connection.error = undefined;
    connection.link.write(Buffer.concat(commands.map((command) => encodeRespCommand(command, allocatePooled))));
  }

  #onReply(connection: PooledConnection, reply: Reply): void {
    // The reply to EXEC may contain errors.
    const error: unknown = Array.isArray(reply) ? reply.find((item) => item instanceof ErrorReply) : reply;
    if (error instanceof ErrorReply) connection.error ??= error.code;
    connection.missingReplies -= 1;
    if (connection.missingReplies > 0) return;
    this.#free.add(connection);
    this.#onRequestEnd(connection.error);
  }

  #onRequestEnd(error: string | undefined): void {
    const counts = this.#counts;
    if (error === undefined) counts.succeeded += 1;
    else counts.errors[error] = (counts.errors[error] ?? 0) + 1;
    this.#pendingCount -= 1;
    if (this.#pendingCount < this.#concurrency) this.#send();
  }
}

function emptyCounts(): LoadCounts {
  return { durationMs: 0, succeeded: 0, dropped: 0, errors: {} };
}

function allocatePooled(length: number): Uint8Array {
  return Buffer.allocUnsafe(length);
}
