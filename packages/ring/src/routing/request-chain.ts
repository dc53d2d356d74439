/**
 * The order among one connection's pending requests, on their coordinator. Requests that must take effect in order form
 * a *chain*, a list that is linked through `previous` and `next`. See `docs/internals/pipelines.md`.
 *
 * 1. Only the first request of a chain waits in its partition's queue. A later one is sent in the same message as its
 *    predecessor, or waits until it is the first. The requests at a leader are thus a prefix of the chain.
 * 2. A leader's result is reported only when the request is the first. If an earlier request must be sent again, the
 *    result is discarded, because that request may now run later.
 * 3. Without a leader, only the requests on one key keep their order.
 */
import { assert } from '@torc/base/assert';
import { type KeyHashes, keyHashesOverlap } from '../key-hashes.ts';
import type { RoutedRequest } from '../request.ts';
import { delayOf } from './request-delay.ts';
import { enterState } from './request-state.ts';

/**
 * The maximum size of a batch is halved with each attempt of a request, between these limits. A chain whose commands
 * each wait for the disk is therefore not sent again in full after each of them.
 */
const MAX_BATCH_SIZE = 1024;
const MIN_BATCH_SIZE = 8;

/** The requests of a chain that are sent in one message. */
export class RequestBatch {
  #size = 0;
  #writtenKeys: Set<number> | undefined;
  #writesUnknownKeys = false;

  constructor(first: RoutedRequest) {
    this.add(first);
  }

  hasRoomFor({ attempt }: RoutedRequest): boolean {
    return this.#size < Math.max(MAX_BATCH_SIZE / 2 ** attempt, MIN_BATCH_SIZE);
  }

  /** Whether a request of the batch may write one of these keys. */
  writes(keys: KeyHashes | undefined): boolean {
    return this.#writesUnknownKeys || (this.#writtenKeys !== undefined && keyHashesOverlap(keys, this.#writtenKeys));
  }

  add({ keys, writes }: RoutedRequest): void {
    this.#size += 1;
    if (!writes) return;
    this.#writtenKeys ??= new Set();
    if (keys === undefined) this.#writesUnknownKeys = true;
    else if (typeof keys === 'number') this.#writtenKeys.add(keys);
    else for (const key of keys) this.#writtenKeys.add(key);
  }
}

/** Inserts a request into the chain of its predecessor. */
export function insertIntoRequestChain(request: RoutedRequest, previous: RoutedRequest): void {
  assert(request.next === undefined && request.attempt === 0, 'a request joins a chain once, before it is sent');
  enterState(request, 'following');
  request.next = previous.next;
  if (request.next !== undefined) request.next.previous = request;
  previous.next = request;
}

export function removeFromRequestChain(request: RoutedRequest): void {
  const { previous, next } = request;
  assert(
    (previous?.next ?? request) === request && (next?.previous ?? request) === request,
    'a chain is linked both ways',
  );
  if (previous !== undefined) previous.next = next;
  if (next !== undefined) next.previous = previous;
  request.previous = undefined;
  request.next = undefined;
}

/** Notes that no leader has a request, nor the ones that were sent behind it. */
export function markAsUnsent(request: RoutedRequest): void {
  for (let sent: RoutedRequest | undefined = request; isAtLeader(sent); sent = sent.next) {
    enterState(sent, sent.previous === undefined ? 'ready' : 'following');
    sent.at = undefined;
    if (sent.delay !== undefined) sent.delay.outcome = undefined;
  }
}

/**
 * Notes that a request's attempt may have run, as may those that were sent behind it. These may also still start, and
 * so may the request's own if `mayStillStart` is set.
 */
export function markAsRetry(request: RoutedRequest, mayStillStart: boolean): void {
  delayOf(request).hasLeaderReported = false;
  for (let sent: RoutedRequest | undefined = request; isAtLeader(sent); sent = sent.next) {
    sent.isRetry = true;
    if (sent.writes && (mayStillStart || sent !== request)) delayOf(sent).inFlightUntilMs = sent.sentMs + sent.withinMs;
  }
}

function isAtLeader(request: RoutedRequest | undefined): request is RoutedRequest {
  return request?.state === 'sent' || request?.state === 'answered';
}

/** The timestamp at which the first of the later writes that may have run was sent, or 0 if there is none. */
export function sendTimestampOfNextWriteInChain(request: RoutedRequest): number {
  for (let later = request.next; later !== undefined; later = later.next) {
    if (later.mayHaveWritten) return later.firstSentStamp;
  }
  return 0;
}

/**
 * Whether a request keeps its order if it is served without a leader now. It must not overtake a request that waits for
 * a leader or conflicts with it, and must not see the effect of a later write.
 */
export function canRunLeaderlessWithoutReordering(request: RoutedRequest): boolean {
  const { keys, writes } = request;
  for (let earlier = request.previous; earlier !== undefined; earlier = earlier.previous) {
    if (earlier.leaderless === undefined || ((writes || earlier.writes) && keyHashesOverlap(keys, earlier.keys)))
      return false;
  }
  for (let later = request.next; later !== undefined; later = later.next) {
    if (later.mayHaveWritten && keyHashesOverlap(keys, later.keys)) return false;
  }
  return true;
}
