/**
 * Sends each command over a socket to the leader of its key's partition, and retries failed attempts where that is
 * safe.
 *
 * 1. A read is retried whenever a node was unreachable or unavailable.
 * 2. A write is retried if it was never sent, or if a node replied that nothing was written.
 * 3. A write that may have reached a node is retried if it has an operation id and a causal context, because the retry
 *    cannot then overwrite another client's intervening write. Without a context, such a write fails with `unknown`,
 *    unless `retryBlindWrites` is set.
 * 4. All retries share one token bucket. When it is empty, failures are reported to the caller without a retry.
 */
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { PendingCall } from '../api/call.ts';
import type { KeyTracking, MessageSink, SubscriptionTopics } from '../api/driver.ts';
import { indexProgressOf, TorcError } from '../api/errors.ts';
import { ConnectionLost } from '../connection/pipeline.ts';
import type { ClientPlatform } from '../connection/platform.ts';
import { formatHostPort } from '../connection/redis-url.ts';
import { isAuthError } from '../connection/setup.ts';
import { errorOfReply, toUnknownOutcomeError } from '../driver/reply-parsers.ts';
import type { CommandChannel, Request } from '../driver/channel.ts';
import type { Endpoint } from './endpoint.ts';
import type { RingEndpoints } from './endpoints.ts';
import { HedgedReads } from './hedged-reads.ts';
import { Lanes, type Route } from './lanes.ts';
import { NodeRotation } from './node-rotation.ts';
import type { RetryBudget } from './retry-budget.ts';
import { SubscriberLink } from './subscriber-link.ts';
import { TrackingLink } from './tracking-link.ts';

/** The delay before the first retry. Published in `docs/reference/limits.md`. */
const FIRST_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 500;
/** Maximum number of retries after the first attempt. */
const MAX_ATTEMPTS = 5;
/**
 * Maximum number of MOVED redirects to follow in one attempt. Servers send them when started with `--redirect moved`. A
 * redirected command has not been executed, so following a redirect does not count as a retry.
 */
const MAX_REDIRECTS = 16;

const MOVED = /^MOVED \d+ (\S+):(\d+)$/;

export class ClusterCommandChannel implements CommandChannel {
  readonly #platform: ClientPlatform;
  readonly #endpoints: RingEndpoints;
  readonly #budget: RetryBudget;
  readonly #lanes: Lanes;
  readonly #hedgedReads: HedgedReads;
  readonly #tracking: TrackingLink;

  constructor(platform: ClientPlatform, endpoints: RingEndpoints, budget: RetryBudget) {
    this.#platform = platform;
    this.#endpoints = endpoints;
    this.#budget = budget;
    this.#lanes = new Lanes(platform.clock);
    this.#hedgedReads = new HedgedReads(platform.clock);
    this.#tracking = new TrackingLink(platform, endpoints);
  }

  close(): Promise<void> {
    this.#tracking.close();
    return this.#endpoints.close();
  }

  track(key: Uint8Array, onChange: () => void): KeyTracking {
    return this.#tracking.track(key, onChange);
  }

  subscribe(topics: SubscriptionTopics, sink: MessageSink, call: PendingCall): Promise<void> {
    call.subject = { args: ['SUBSCRIBE'], key: topics.names[0] };
    const nodes = new NodeRotation(this.#endpoints, this.#platform.fraction());
    return new SubscriberLink(this.#platform, { setup: this.#endpoints.setup, topics, sink, call, nodes }).ready;
  }

  /** Sends a request, and retries it on other nodes where that is safe. */
  ask(request: Request, call: PendingCall): Promise<Reply> {
    const { levelDenial } = this.#endpoints;
    call.subject = request;
    // Fail without sending if the request needs another level than `quorum` and the user lacks permission for
    // TORC.LEVEL, which sets that level. The command would be pipelined behind the rejected TORC.LEVEL, and would run
    // at the wrong level.
    if (levelDenial !== undefined && (request.connectionLevel ?? 'quorum') !== 'quorum') {
      throw new TorcError('denied', levelDenial);
    }
    const first = this.#readInZone(request, call) ?? this.#send(this.#next(request, call), request, call);
    // Nearly every first attempt succeeds, and that case costs less without an asynchronous function.
    const recover = (): Promise<Reply> => this.#recover(first, request, call);
    return first.reply.then((reply) => {
      if (reply instanceof ErrorReply) return recover();
      this.#budget.succeeded();
      return reply;
    }, recover);
  }

  /** Sends a read to a replica in the client's zone, if there is one and the level allows it. */
  #readInZone(request: Request, call: PendingCall): Sent | undefined {
    const { key, mayBlock, readsAnyReplica, readsLocalReplica } = request;
    if (readsAnyReplica !== true && readsLocalReplica !== true) return undefined;
    if (key === undefined || call.isWrite || mayBlock === true) return undefined;
    const replicas = this.#endpoints.replicasByZone(key) ?? [];
    const [nearest] = replicas;
    if (nearest === undefined) return undefined;
    const others = this.#endpoints.inOrder(key);
    call.node = nearest.address;
    const reply = this.#hedgedReads.read(
      replicas,
      call,
      (replica, attempt) => this.#send([replica, ...others], request, attempt).reply,
    );
    return { nodes: { preferred: nearest, used: nearest }, reply };
  }

  /** Handles the failure of the first attempt. */
  async #recover(first: Sent, request: Request, call: PendingCall): Promise<Reply> {
    const tried = new Set<Endpoint>();
    // True once a write has been sent without a reply arriving. From then on the write may have been applied, so the
    // call must not fail with an error code that means "nothing was written".
    let isOpen = false;
    // The last error reply from a node. It is more informative than a later connection failure, so it is preferred.
    let refusal: TorcError | undefined;
    for (let attempt = 0; ; attempt += 1) {
      const sent = attempt === 0 ? first : this.#send(this.#next(request, call, tried), request, call);
      const outcome = await this.#outcomeOf(sent, request, call);
      if ('reply' in outcome) {
        this.#budget.succeeded();
        return outcome.reply;
      }
      tried.add(sent.nodes.preferred).add(sent.nodes.used);
      const { mayTryAgain, isLost } = outcome;
      const isUnreached = outcome.error.cause instanceof ConnectionLost;
      if (!isUnreached) refusal = outcome.error;
      const error = isUnreached && !isLost ? (refusal ?? outcome.error) : outcome.error;
      isOpen ||= isLost && call.isWrite;
      call.mayHaveTakenEffect = isOpen;
      if (!mayTryAgain || attempt >= MAX_ATTEMPTS || !this.#budget.take())
        throw isOpen ? toUnknownOutcomeError(error, call) : error;
      if (isLost) this.#endpoints.refreshInBackground();
      await call.sleep(this.#backoffMs(attempt));
      call.check();
    }
  }

  /** Orders the nodes for the next attempt, with those that this call has already tried at the end. */
  #next({ key, readsAnyReplica }: Request, { isWrite }: PendingCall, tried?: Set<Endpoint>): Route {
    const read = readsAnyReplica === true ? 'reads-any-copy' : undefined;
    const endpoints = this.#endpoints.inOrder(key, isWrite ? 'writes' : read);
    if (tried === undefined) return endpoints as Route;
    if (endpoints.every((one) => tried.has(one))) tried.clear();
    return endpoints.toSorted((a, b) => Number(tried.has(a)) - Number(tried.has(b))) as readonly Endpoint[] as Route;
  }

  #send(route: Route, request: Request, call: PendingCall): Sent {
    const { args } = request;
    // If the command specifies no consistency level, remove the connection's level. Otherwise the command
    // would run at the level that an earlier call set on this connection.
    const wanted = request.connectionLevel ?? (request.hasLevelOption === true ? undefined : 'default');
    const connectionLevel = this.#endpoints.levelDenial === undefined ? wanted : undefined;
    const nodes = { preferred: route[0], used: route[0] };
    call.node = route[0].address;
    const reply = this.#lanes.send(route, request, call, (endpoint) => {
      nodes.used = endpoint;
      call.node = endpoint.address;
      try {
        return request.mayBlock === true
          ? endpoint.askOnOwnConnection(args, call, connectionLevel)
          : endpoint.ask(args, call, connectionLevel);
      } catch (error) {
        return Promise.reject(error);
      }
    });
    return { nodes, reply };
  }

  async #outcomeOf(sent: Sent, request: Request, call: PendingCall, redirects = 0): Promise<Attempt> {
    try {
      const reply = await sent.reply;
      if (!(reply instanceof ErrorReply)) return { reply };
      const [, host, port] = MOVED.exec(reply.text) ?? [];
      if (host !== undefined && redirects < MAX_REDIRECTS) {
        call.check();
        const target = this.#endpoints.redirected(formatHostPort(host, Number(port)));
        return await this.#outcomeOf(this.#send([target], request, call), request, call, redirects + 1);
      }
      const error = errorOfReply(reply, call) as TorcError;
      const isTransient = error.code === 'unavailable' || (error.code === 'timed-out' && !call.isWrite);
      // A listing waits for an index itself, for longer than one call may take.
      return { error, mayTryAgain: isTransient && indexProgressOf(error) === undefined, isLost: false };
    } catch (error) {
      if (error instanceof TorcError) return { error, mayTryAgain: false, isLost: false };
      if (!(error instanceof ConnectionLost)) throw error;
      const { wasSent, message } = error;
      if (error.isRefusal && isAuthError(message)) {
        return { error: new TorcError('denied', message), mayTryAgain: false, isLost: false };
      }
      const lost = new TorcError('unavailable', `no node can be reached: ${message}`, { cause: error });
      return { error: lost, mayTryAgain: !wasSent || !call.isWrite || request.mayRepeat, isLost: wasSent };
    }
  }

  #backoffMs(attempt: number): number {
    const maxMs = Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** Math.min(attempt, 10));
    return maxMs * (0.5 + this.#platform.fraction() / 2);
  }
}

/** A request that was handed to a lane. */
interface Sent {
  /** `used` is set when the request leaves its lane. */
  readonly nodes: { readonly preferred: Endpoint; readonly used: Endpoint };
  readonly reply: Promise<Reply>;
}

/** The result of one attempt. `isLost` means that the request may have arrived but no reply was received. */
type Attempt =
  { readonly reply: Reply } | { readonly error: TorcError; readonly mayTryAgain: boolean; readonly isLost: boolean };
