/**
 * Holds requests until they can be sent, and chooses their connection. Each node has a lane for the requests that
 * prefer it. Any node accepts any command, so while that node cannot be reached, as behind a load balancer, its lane
 * uses a connected one.
 *
 * 1. A lane sends its requests in order. It leaves a working connection only when it has no request in flight there, so
 *    that no request overtakes another.
 * 2. A lane has a limited window of requests in flight. A stalled node thus delays only its own lane, and a call that
 *    times out while it waits has certainly not written.
 * 3. The waiting requests of all lanes have a common limit in bytes. A request leaves at its timeout or abort.
 * 4. A write of keys with several leaders first waits for the earlier requests of the other lanes, so as not to
 *    overtake one on its keys. Its caller keeps later calls on those keys waiting.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { Reply } from '@torc/wire/resp/reply';
import type { CallTimeoutClock, PendingCall } from '../api/call.ts';
import { TorcError } from '../api/errors.ts';
import type { Request } from '../driver/channel.ts';
import type { Endpoint } from './endpoint.ts';

/** These limits are published in `docs/reference/limits.md`. */
const WINDOW = { requests: 4096, bytes: 64 * 1024 * 1024 };
const MAX_WAITING_BYTES = 512 * 1024 * 1024;
/** The memory charged for a request besides its arguments: its promises, closures and timer. */
const OVERHEAD_BYTES = 2048;
/** How long a lane waits for a new connection to its own node before it tries others, as in RFC 8305. */
const HEAD_START_MS = 250;
/** Interval at which a lane without a connection checks whether a head start or a backoff has ended. */
const RECHECK_MS = 25;

/** The nodes that may receive a request, with the preferred one first. */
export type Route = readonly [Endpoint, ...Endpoint[]];

interface LaneRequest {
  readonly route: Route;
  readonly call: PendingCall;
  readonly sizeBytes: number;
  /** A blocking command has a connection of its own, so it takes no part of the window. */
  readonly mayBlock: boolean;
  readonly send: (endpoint: Endpoint) => Promise<Reply>;
}

export class Lanes {
  readonly #clock: CallTimeoutClock;
  readonly #lanes = new WeakMap<Endpoint, Lane>();
  #waitingBytes = 0;

  constructor(clock: CallTimeoutClock) {
    this.#clock = clock;
  }

  /** Calls `send`, which must not throw, in the request's turn. That is usually at once. */
  send(
    route: Route,
    { args, mayBlock = false }: Request,
    call: PendingCall,
    send: LaneRequest['send'],
  ): Promise<Reply> {
    let sizeBytes = OVERHEAD_BYTES;
    for (const arg of args) sizeBytes += arg.length;
    if (sizeBytes > WINDOW.bytes) {
      return Promise.reject(new TorcError('invalid', `the command exceeds the limit of ${WINDOW.bytes} bytes`));
    }
    let lane = this.#lanes.get(route[0]);
    if (lane === undefined) this.#lanes.set(route[0], (lane = new Lane(this.#clock)));
    const request = { route, call, sizeBytes, mayBlock, send };
    if (call.followsEarlierCalls) return this.#sendAfterOthers(lane, request);
    const reply = lane.sendAtOnce(request) ?? this.#wait(lane, request);
    if (!mayBlock) lane.lastReply = reply;
    return reply;
  }

  async #sendAfterOthers(lane: Lane, request: LaneRequest): Promise<Reply> {
    await Promise.allSettled(request.route.slice(1).flatMap((other) => this.#lanes.get(other)?.lastReply ?? []));
    request.call.check();
    return lane.sendAtOnce(request) ?? this.#wait(lane, request);
  }

  #wait(lane: Lane, request: LaneRequest): Promise<Reply> {
    if (this.#waitingBytes + request.sizeBytes > MAX_WAITING_BYTES) {
      const text = `${MAX_WAITING_BYTES} bytes of calls are waiting to be sent: await some of them, or use putMany`;
      return Promise.reject(new TorcError('busy', text));
    }
    this.#waitingBytes += request.sizeBytes;
    return new Promise((resolve) => {
      lane.enqueue(request, (reply) => {
        this.#waitingBytes -= request.sizeBytes;
        resolve(reply);
      });
    });
  }
}

class Lane {
  /** The reply to the latest request, until the lane is idle. Replies arrive in order. */
  lastReply: Promise<Reply> | undefined;
  readonly #clock: CallTimeoutClock;
  /** In the order of arrival, each with the function that is called when it leaves. */
  readonly #waiting = new Map<LaneRequest, (reply: Promise<Reply>) => void>();
  /** The requests in flight to the node that the lane currently uses. */
  #window: { readonly endpoint: Endpoint; requests: number; bytes: number } | undefined;
  #recheck: Timer | undefined;
  #isDrainScheduled = false;

  constructor(clock: CallTimeoutClock) {
    this.#clock = clock;
  }

  sendAtOnce(request: LaneRequest): Promise<Reply> | undefined {
    return this.#waiting.size === 0 ? this.#trySend(request) : undefined;
  }

  enqueue(request: LaneRequest, leave: (reply: Promise<Reply>) => void): void {
    this.#waiting.set(request, leave);
    // The calls in flight may all have ended, and then only this one can notice that their connection is dead.
    if (this.#window !== undefined && this.#window.requests > 0) this.#window.endpoint.failIfSilent(request.call);
    request.call.whenInterrupted(() => {
      if (!this.#waiting.delete(request)) return;
      leave(Promise.reject(new TorcError('aborted', 'the request was cancelled before it was sent')));
      this.#wake();
    });
  }

  #trySend(request: LaneRequest): Promise<Reply> | undefined {
    const endpoint = this.#choose(request);
    if (endpoint === undefined) {
      this.#recheck ??= this.#clock.setTimer(RECHECK_MS, this.#wake);
      return undefined;
    }
    if (this.#window?.endpoint !== endpoint) {
      if (this.#window?.endpoint.isConnected === true && this.#window.requests > 0) return undefined;
      this.#window = { endpoint, requests: 0, bytes: 0 };
    }
    if (request.mayBlock) return request.send(endpoint);
    const window = this.#window;
    if (window.requests >= WINDOW.requests || window.bytes + request.sizeBytes > WINDOW.bytes) return undefined;
    window.requests += 1;
    window.bytes += request.sizeBytes;
    const release = (): void => {
      window.requests -= 1;
      window.bytes -= request.sizeBytes;
      if (this.#waiting.size > 0) this.#wake();
      else if (window === this.#window && window.requests === 0) this.lastReply = undefined;
    };
    const reply = request.send(endpoint);
    reply.then(release, release);
    return reply;
  }

  /** Opens connections as needed. Returns `undefined` if the request should wait for one. */
  #choose({ route, call }: LaneRequest): Endpoint | undefined {
    const [preferred] = route;
    if (preferred.isConnected || route.length === 1) return preferred;
    preferred.connect(this.#wake);
    if (preferred.firstAttemptMs < Math.min(HEAD_START_MS, call.leftMs)) return undefined;
    const connected = route.find(({ isConnected }) => isConnected);
    if (connected !== undefined) return connected;
    for (const endpoint of route) endpoint.connect(this.#wake);
    if (route.some(({ isConnecting }) => isConnecting)) return undefined;
    // All nodes have just failed. The request makes an attempt of its own, whose error its caller gets.
    return route.find(({ isKnownRoute }) => isKnownRoute) ?? preferred;
  }

  /** Drains the queue once for all replies of a chunk. */
  readonly #wake = (): void => {
    if (this.#isDrainScheduled) return;
    this.#isDrainScheduled = true;
    void Promise.resolve().then(() => this.#drain());
  };

  #drain(): void {
    this.#isDrainScheduled = false;
    this.#recheck?.cancel();
    this.#recheck = undefined;
    for (const [request, leave] of this.#waiting) {
      const reply = this.#trySend(request);
      if (reply === undefined) return;
      this.#waiting.delete(request);
      leave(reply);
    }
  }
}
