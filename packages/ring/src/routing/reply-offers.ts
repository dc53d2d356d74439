/**
 * Flow control for the large replies of forwarded commands (`docs/internals/work-memory.md`). The size of a reply is
 * known only at the leader, and only the coordinator knows whether it has room. The leader therefore offers the reply,
 * and sends it once the coordinator has reserved memory and accepted it.
 *
 * 1. An offer belongs to one connection. When that closes, both ends forget it, and the command is retried as if its
 *    reply had been lost.
 * 2. Every offer is accepted eventually, even if its request has ended, so the leader needs no timeout.
 * 3. The leader sends a reply only when the connection's queue is short, so other messages wait for one reply at most.
 */
import { EMPTY_RANGE } from '@torc/base/byte-range';
import { ByteWriter } from '@torc/base/byte-writer';
import { largeBuffers } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import type { WorkMemory } from '@torc/node/memory/work-memory';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { Peers } from '../peers/peers.ts';
import { type AttemptId, type ForwardedResult, writeAcceptances } from './command-codec.ts';
import type { ForwardedRequest } from './forwarded-request.ts';

/** No further reply is sent while the connection has this much queued. */
const MAX_QUEUED_BYTES: number = 4 * 1024 * 1024;

/** The interval between checks of a connection whose queue is too long. */
const RETRY_MS = 2;

export interface ReplyOffersDeps {
  readonly clock: Clock;
  readonly workMemory: WorkMemory;
  readonly peers: Pick<Peers, 'send' | 'answerConnectionTo'>;
  readonly stamps: Pick<HybridTimestampSource, 'last'>;
  /** Queues a result for the peer. */
  answer(to: number, result: ForwardedResult): void;
  /** Schedules a `flush` for the end of this event-loop turn. */
  wake(): void;
}

interface WithheldReply {
  readonly result: ForwardedResult;
  readonly holding: MemoryHolding;
  /** Whether the reply's buffer may be reused once it has been sent. */
  readonly isLastUse: boolean;
  isAccepted: boolean;
}

/** The leader's end. */
export class WithheldReplies {
  /** Whether there may be a reply. Otherwise `flush` has no work. */
  isActive = false;
  readonly #deps: ReplyOffersDeps;
  /** The replies for each peer, by attempt, oldest first. */
  readonly #byPeer = new Map<number, Map<string, WithheldReply>>();
  #isRetrySet = false;

  constructor(deps: ReplyOffersDeps) {
    this.#deps = deps;
  }

  add(to: number, { count, attempt, kind, leader, reply, role }: ForwardedRequest): void {
    const { workMemory } = this.#deps;
    const replies = this.#byPeer.get(to) ?? new Map<string, WithheldReply>();
    const result = { count, attempt, kind, leader, reply };
    // Shorter replies, and those of commands across slots, may be kept for a retry.
    const isLastUse = role === 'command' && reply.length > 2 * REPLICATION_LIMITS.replyBytes;
    this.#byPeer.set(to, replies);
    this.isActive = true;
    replies.get(textOf(result))?.holding.release();
    replies.set(textOf(result), {
      result,
      holding: workMemory.execution.hold(reply.length),
      isAccepted: false,
      isLastUse,
    });
    this.#deps.answer(to, { ...result, kind: 'offered', leader: reply.length, reply: EMPTY_RANGE });
  }

  onAccepted(from: number, attempts: readonly AttemptId[]): void {
    for (const id of attempts) {
      const withheld = this.#byPeer.get(from)?.get(textOf(id));
      if (withheld !== undefined) withheld.isAccepted = true;
    }
  }

  /** Call when the incoming connection from the peer has closed. */
  left(peer: number): void {
    for (const { holding } of this.#byPeer.get(peer)?.values() ?? []) holding.release();
    this.#byPeer.delete(peer);
  }

  /** Queues the accepted replies for which the connections have room. */
  flush(): void {
    for (const [peer, replies] of this.#byPeer) {
      this.#sendAccepted(peer, replies);
      if (replies.size === 0) this.#byPeer.delete(peer);
    }
    this.isActive = this.#byPeer.size > 0;
  }

  #sendAccepted(peer: number, replies: Map<string, WithheldReply>): void {
    let queuedBytes = this.#deps.peers.answerConnectionTo(peer)?.queuedBytes ?? 0;
    for (const [id, { result, holding, isAccepted, isLastUse }] of replies) {
      if (!isAccepted) continue;
      if (queuedBytes >= MAX_QUEUED_BYTES) return this.#retryLater();
      queuedBytes += result.reply.length;
      replies.delete(id);
      this.#deps.answer(peer, result);
      holding.release();
      if (isLastUse) largeBuffers.give(result.reply.bytes);
    }
  }

  #retryLater(): void {
    if (this.#isRetrySet) return;
    this.#isRetrySet = true;
    this.#deps.clock.setTimer(RETRY_MS, () => {
      this.#isRetrySet = false;
      this.#deps.wake();
    });
  }
}

interface Offer extends AttemptId {
  /** The room for the reply, once there is any. */
  holding: MemoryHolding | undefined;
  isAccepted: boolean;
}

/** The coordinator's end. */
export class ReceivedOffers {
  /** Whether there may be an offer. Otherwise `onAnswered` and `flush` have no work. */
  isActive = false;
  readonly #deps: ReplyOffersDeps;
  readonly #onWaiting: (leader: number, id: AttemptId) => void;
  /** The offers of each leader, by attempt. */
  readonly #byPeer = new Map<number, Map<string, Offer>>();

  /** `onWaiting` extends the deadline of a request whose reply is delayed by other large replies. */
  constructor(deps: ReplyOffersDeps, onWaiting: (leader: number, id: AttemptId) => void) {
    this.#deps = deps;
    this.#onWaiting = onWaiting;
  }

  add(from: number, { count, attempt, leader: sizeBytes }: ForwardedResult): void {
    const { workMemory } = this.#deps;
    const offers = this.#byPeer.get(from) ?? new Map<string, Offer>();
    const offer: Offer = { count, attempt, holding: undefined, isAccepted: false };
    this.#byPeer.set(from, offers);
    this.isActive = true;
    offers.get(textOf(offer))?.holding?.release();
    offers.set(textOf(offer), offer);
    this.#onWaiting(from, offer);
    const onRoom = (holding: MemoryHolding): void => {
      if (this.#byPeer.get(from)?.get(textOf(offer)) !== offer) return holding.release();
      offer.holding = holding;
      this.#deps.wake();
    };
    const work = { stage: workMemory.output, mayWrite: false, hasWaited: false, sizeBytes };
    if (workMemory.admits(work)) onRoom(work.stage.hold(sizeBytes));
    else workMemory.reserve(work, sizeBytes, onRoom);
  }

  /** Call when a reply has arrived. Its connection then accounts for it. */
  onAnswered(from: number, id: AttemptId): void {
    const offers = this.#byPeer.get(from);
    const offer = offers?.get(textOf(id));
    if (offers === undefined || offer === undefined) return;
    offer.holding?.release();
    offers.delete(textOf(id));
    if (offers.size === 0) this.#byPeer.delete(from);
    for (const other of offers.values()) if (other.isAccepted) this.#onWaiting(from, other);
  }

  /** Call when the outgoing connection to the peer has closed. */
  lost(peer: number): void {
    for (const { holding } of this.#byPeer.get(peer)?.values() ?? []) holding?.release();
    this.#byPeer.delete(peer);
  }

  /** A request whose reply is waiting for this node does not time out. */
  tick(): void {
    for (const [peer, offers] of this.#byPeer) {
      for (const offer of offers.values()) if (offer.holding === undefined) this.#onWaiting(peer, offer);
    }
    if (this.#byPeer.size > 0) this.#deps.wake();
  }

  /** Accepts the offers for which there is room. If the send queue is full, the next tick tries again. */
  flush(): void {
    const { peers, stamps } = this.#deps;
    this.isActive = this.#byPeer.size > 0;
    for (const [peer, offers] of this.#byPeer) {
      const due = [...offers.values()].filter(({ holding, isAccepted }) => holding !== undefined && !isAccepted);
      if (due.length === 0) continue;
      const writer = new ByteWriter();
      writeAcceptances(writer, due);
      if (!peers.send(peer, { kind: 'run', stamp: stamps.last, body: writer.written })) continue;
      for (const offer of due) offer.isAccepted = true;
    }
  }
}

function textOf({ count, attempt }: AttemptId): string {
  return `${count}:${attempt}`;
}
