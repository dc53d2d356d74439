/**
 * Pipelines requests to the leaders of their keys, with bounded memory. A request is one command or one transaction,
 * usually on keys of one slot (see `keepsOrder`).
 *
 * 1. The requests of a slot run in order: they share a connection, and routes change only while nothing is in flight.
 * 2. After a retryable failure, the request is sent again, followed by all later requests of its slot, even those that
 *    succeeded. Repeating any suffix of a slot's requests must therefore give the same result as sending them once.
 * 3. A retry waits until the failed attempt can no longer start (see `ImportTargetRetryBackoff`).
 */
import { slotOfKey } from '@torc/base/position';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { BackpressurePromise } from '../key-sink.ts';
import type { BatchConnection } from './batch-connection.ts';
import { CommandBuffer } from './command-buffer.ts';
import { errorRepliesIn, type RetryableFailure, retryableFailureOf } from './target-failures.ts';
import { connectionFailureOf, type ImportTarget } from './target.ts';

export interface PipelineReplyHandler<Subject> {
  /** Receives the reply to the request's last command, and the errors of all its commands. */
  settle(subject: Subject, reply: Reply, errors: readonly ErrorReply[], isRetry: boolean): void;
  /** If this exists, a request is not retried after a retryable failure, but passed here. */
  abandon?(subject: Subject): void;
}

interface Request<Subject> {
  readonly subject: Subject;
  readonly db: number;
  readonly slot: number;
  readonly isRetry: boolean;
  /** The request's place in the buffer of its batch. */
  readonly start: number;
  end: number;
  commandCount: number;
}

interface Batch<Subject> {
  readonly connection: BatchConnection;
  readonly buffer: CommandBuffer;
  readonly requests: Request<Subject>[];
}

/** The batches that are sent together, one for each connection. */
interface Round<Subject> {
  readonly batches: readonly (readonly [Batch<Subject>, Promise<readonly Reply[]>])[];
  readonly sizeBytes: number;
}

const ROUND_BYTES = 1024 * 1024;
const ROUND_REQUESTS = 4096;
/**
 * A key's name is a view of a chunk of the input, and keeps all of it in memory. If most keys of the input are not
 * imported, the chunks of a round are much larger than its commands.
 */
const ROUND_RETAINED_BYTES = 4 * ROUND_BYTES;
const MAX_ROUNDS_IN_FLIGHT = 3;
const MAX_BYTES_IN_FLIGHT = 8 * ROUND_BYTES;
const MAX_SPARE_BUFFERS = 16;
/** Leaders also move without any error, as when the ring balances its load. */
const REROUTE_MS = 5000;
const NO_ERRORS: readonly ErrorReply[] = [];

export class RequestPipeline<Subject> {
  readonly #target: ImportTarget;
  readonly #handler: PipelineReplyHandler<Subject>;
  readonly #filling = new Map<BatchConnection, Batch<Subject>>();
  #fillingBytes = 0;
  #fillingRequests = 0;
  readonly #retained = new Set<ArrayBufferLike>();
  #retainedBytes = 0;
  #open: Request<Subject> | undefined;
  #openBuffer: CommandBuffer | undefined;
  readonly #inFlight: Round<Subject>[] = [];
  #inFlightBytes = 0;
  readonly #spareBuffers: CommandBuffer[] = [];
  #retryableFailure: RetryableFailure | undefined;
  #retries: (readonly [Request<Subject>, Uint8Array])[] = [];
  readonly #failedSlots = new Set<number>();
  #routedMs = performance.now();

  constructor(target: ImportTarget, handler: PipelineReplyHandler<Subject>) {
    this.#target = target;
    this.#handler = handler;
  }

  /**
   * Whether a request on these keys would stay in order with the other requests on each of them. Keys in several slots
   * qualify only if one node leads the whole database.
   */
  keepsOrder(db: number, keys: readonly Uint8Array[]): boolean {
    return keys.length === 1 || new Set(keys.map(slotOfKey)).size === 1 || this.#target.hasOneLeader(db);
  }

  /** Starts a request. The caller writes its commands into the result, and calls `close` before anything else. */
  open(subject: Subject, db: number, key: Uint8Array): CommandBuffer {
    const { buffer } = key;
    if (!this.#retained.has(buffer)) {
      this.#retained.add(buffer);
      this.#retainedBytes += buffer.byteLength;
    }
    return this.#openAt(subject, db, slotOfKey(key), false);
  }

  /** Ends the request. `expectedBytes` is the size of a long reply, which counts towards the limits, too. */
  close(expectedBytes = 0): void {
    const request = this.#open as Request<Subject>;
    const buffer = this.#openBuffer as CommandBuffer;
    request.end = buffer.end;
    request.commandCount = buffer.commandCount - request.commandCount;
    this.#fillingBytes += request.end - request.start + expectedBytes;
    this.#fillingRequests += 1;
  }

  /** Sends the requests once there are enough of them, and waits if too many are in flight. */
  pace(): BackpressurePromise {
    const isFull =
      this.#fillingBytes >= ROUND_BYTES ||
      this.#fillingRequests >= ROUND_REQUESTS ||
      this.#retainedBytes >= ROUND_RETAINED_BYTES;
    return isFull ? this.#advance() : undefined;
  }

  /** Resolves when all requests have been settled or abandoned. */
  async drain(): Promise<void> {
    for (const backoff = this.#target.newBackoff(); ;) {
      this.#send();
      while (this.#inFlight.length > 0) await this.#retireRound();
      const retryable = this.#retryableFailure;
      if (retryable !== undefined) await backoff.wait(retryable);
      if (retryable !== undefined || this.#isRouteOld()) {
        await this.#target.reroute();
        this.#routedMs = performance.now();
      }
      if (retryable === undefined) return;
      this.#queueRetries();
    }
  }

  async #advance(): Promise<void> {
    this.#send();
    while (this.#inFlight.length > MAX_ROUNDS_IN_FLIGHT || this.#inFlightBytes > MAX_BYTES_IN_FLIGHT) {
      await this.#retireRound();
    }
    if (this.#retryableFailure !== undefined || this.#isRouteOld()) await this.drain();
  }

  #isRouteOld(): boolean {
    return performance.now() - this.#routedMs > REROUTE_MS;
  }

  #openAt(subject: Subject, db: number, slot: number, isRetry: boolean): CommandBuffer {
    const connection = this.#target.connectionFor(db, slot);
    let batch = this.#filling.get(connection);
    if (batch === undefined) {
      batch = { connection, buffer: this.#spareBuffers.pop() ?? new CommandBuffer(), requests: [] };
      this.#filling.set(connection, batch);
    }
    const { buffer } = batch;
    // Until `close`, `commandCount` is the number of commands before the request.
    this.#open = { subject, db, slot, isRetry, start: buffer.end, end: 0, commandCount: buffer.commandCount };
    this.#openBuffer = buffer;
    batch.requests.push(this.#open);
    return buffer;
  }

  #send(): void {
    if (this.#filling.size === 0) return;
    const batches = [...this.#filling.values()].map((batch) => {
      const { bytes, end, commandCount } = batch.buffer;
      return [batch, batch.connection.send(bytes.subarray(0, end), commandCount)] as const;
    });
    this.#inFlight.push({ batches, sizeBytes: this.#fillingBytes });
    this.#inFlightBytes += this.#fillingBytes;
    this.#filling.clear();
    this.#fillingBytes = 0;
    this.#fillingRequests = 0;
    this.#retained.clear();
    this.#retainedBytes = 0;
  }

  async #retireRound(): Promise<void> {
    const { batches, sizeBytes } = this.#inFlight.shift() as Round<Subject>;
    for (const [batch, replies] of batches) {
      this.#retire(batch, await replies);
      const isReusable = this.#retryableFailure === undefined && batch.buffer.bytes.length <= 2 * ROUND_BYTES;
      if (!isReusable || this.#spareBuffers.length === MAX_SPARE_BUFFERS) continue;
      batch.buffer.clear();
      this.#spareBuffers.push(batch.buffer);
    }
    this.#inFlightBytes -= sizeBytes;
  }

  #retire({ connection, buffer, requests }: Batch<Subject>, replies: readonly Reply[]): void {
    let to = 0;
    for (const request of requests) {
      const from = to;
      to += request.commandCount;
      const reply = replies[to - 1];
      const isPlain = request.commandCount === 1 && !(reply instanceof ErrorReply);
      const errors = isPlain ? NO_ERRORS : errorRepliesIn(replies, from, to);
      const retryable =
        reply === undefined
          ? connectionFailureOf(connection)
          : errors.length > 0
            ? retryableFailureOf(errors)
            : undefined;
      if (retryable !== undefined) {
        if (this.#retryableFailure?.isUncertain !== true) this.#retryableFailure = retryable;
        this.#failedSlots.add(request.slot);
      }
      if (this.#retryableFailure === undefined || !this.#failedSlots.has(request.slot)) {
        this.#handler.settle(request.subject, reply as Reply, errors, request.isRetry);
      } else if (this.#handler.abandon !== undefined) this.#handler.abandon(request.subject);
      else this.#retries.push([request, buffer.bytes.subarray(request.start, request.end)]);
    }
  }

  #queueRetries(): void {
    for (const [{ subject, db, slot, commandCount }, bytes] of this.#retries) {
      this.#openAt(subject, db, slot, true).append(bytes, commandCount);
      this.close();
    }
    this.#retries = [];
    this.#failedSlots.clear();
    this.#retryableFailure = undefined;
  }
}
