/**
 * Collects the outgoing messages of one event-loop turn, and the notifications from the replication protocol to the
 * rest of the node. Vote requests, votes and hinted writes are batched per peer. A message that depends on a disk write
 * is held until that write is durable.
 */
import { assert } from '@torc/base/assert';
import type {
  Ack,
  Append,
  VoteRequest,
  RequestId,
  Hint,
  Message,
  PiggybackedAck,
  VoteRefusal,
  HintCommitAck,
  Vote,
} from './messages.ts';
import { splitMessage } from './codec/message-size.ts';
import type { Term } from './term.ts';

export interface OutgoingMessage {
  readonly to: number;
  readonly message: Message;
  /** If true, the message may wait in the send queue until another message is sent to the same node. */
  readonly isDeferred?: boolean;
}

export type ReplicationNoticeToLocalNode =
  /** The append that a command was waiting for is committed. `token` identifies the command. */
  | { readonly type: 'committed'; readonly token: number }
  /** The leader stepped down before the append was committed, so the command's outcome is unknown. */
  | { readonly type: 'unknown'; readonly token: number }
  /** This node now leads the partition and may run its commands. */
  | { readonly type: 'serves'; readonly partition: number; readonly term: Term }
  | { readonly type: 'left'; readonly partition: number }
  /** A follower has acknowledged its catch-up. */
  | { readonly type: 'caught-up'; readonly partition: number; readonly node: number }
  /** A peer has a different replica configuration for the partition. */
  | { readonly type: 'placement'; readonly partition: number; readonly node: number };

interface MutableBallot {
  readonly voteRequests: VoteRequest[];
  readonly votes: Vote[];
  readonly refusals: VoteRefusal[];
}

interface MutableHints {
  readonly keep: Hint[];
  readonly kept: RequestId[];
  readonly give: Hint[];
  readonly taken: HintCommitAck[];
}

interface Held extends OutgoingMessage {
  readonly batch: number;
}

const NONE: readonly never[] = [];

export class Outbox {
  #sent: OutgoingMessage[] = [];
  #notices: ReplicationNoticeToLocalNode[] = [];
  readonly #held: Held[] = [];
  readonly #immediateBallots = new Map<number, MutableBallot>();
  readonly #ballotsAfterSync = new Map<number, MutableBallot>();
  readonly #hints = new Map<number, MutableHints>();
  /** Acknowledgements queued in this event-loop turn. */
  readonly #acks: { readonly to: number; readonly message: Ack }[] = [];
  /**
   * The piggybacked acknowledgements that must be resent separately at `repeatMs`, by destination node. Only the newest
   * acknowledgement to a node is kept.
   */
  readonly #piggybacked = new Map<number, { readonly ack: Ack; readonly repeatMs: number }>();
  readonly #messageBytes: number;

  constructor(messageBytes: number) {
    this.#messageBytes = messageBytes;
  }

  send(to: number, message: Message, isDeferred = false): void {
    this.#sent.push({ to, message, isDeferred });
  }

  /** Whether an acknowledgement for the node is queued in this event-loop turn. */
  owesAck(node: number): boolean {
    for (const { to } of this.#acks) if (to === node) return true;
    return false;
  }

  acknowledge(to: number, ack: Ack): void {
    this.#acks.push({ to, message: ack });
  }

  /**
   * Sends the queued acknowledgements. If an append is being sent to the same node, an acknowledgement that carries no
   * other information is piggybacked on it. This halves the messages between two nodes that each lead some partitions.
   *
   * If that append is lost, the node that is waiting for the acknowledgement may not notice. The newest piggybacked
   * acknowledgement is therefore sent again, as a separate message, at the time `repeatMs`.
   */
  sendAcks(repeatMs: number): void {
    for (let sent = this.#acks.shift(); sent !== undefined; sent = this.#acks.shift()) {
      const { to, message: ack } = sent;
      const isReceipt = ack.rejected.length + ack.inventories.length + ack.offers.length + ack.condition === 0;
      const carrier = isReceipt && this.#sent.length > 0 ? this.#carrierTo(to) : undefined;
      if (carrier !== undefined) {
        carrier.receipt = ack;
        this.#piggybacked.set(to, { ack, repeatMs: this.#piggybacked.get(to)?.repeatMs ?? repeatMs });
      } else {
        this.#sent.push(sent);
        this.#piggybacked.delete(to);
      }
    }
  }

  #carrierTo(node: number): Append | undefined {
    for (const { to, message, isDeferred } of this.#sent) {
      if (to === node && message.type === 'append' && isDeferred !== true) return message;
    }
    return undefined;
  }

  /**
   * Whether an acknowledgement that was piggybacked on an append must still be resent separately, in case that append
   * was lost.
   */
  get hasAckToResend(): boolean {
    return this.#piggybacked.size > 0;
  }

  repeatAcks(nowMs: number): void {
    if (!this.hasAckToResend) return;
    for (const [to, { ack, repeatMs }] of this.#piggybacked) {
      if (nowMs < repeatMs) continue;
      this.#piggybacked.delete(to);
      this.send(to, ack);
    }
  }

  notify(notice: ReplicationNoticeToLocalNode): void {
    this.#notices.push(notice);
  }

  /**
   * Queues a vote request until the candidate's new term is durable. A pre-vote persists nothing, and is sent at once.
   */
  requestVote(to: number, request: VoteRequest): void {
    ballotOf(request.isPreVote ? this.#immediateBallots : this.#ballotsAfterSync, to).voteRequests.push(request);
  }

  vote(to: number, vote: Vote): void {
    ballotOf(vote.isPreVote ? this.#immediateBallots : this.#ballotsAfterSync, to).votes.push(vote);
  }

  refuse(to: number, refusal: VoteRefusal): void {
    ballotOf(this.#immediateBallots, to).refusals.push(refusal);
  }

  /**
   * Returns the hinted-handoff message that is being assembled for a peer. Its confirmations of stored hints (`kept`)
   * are sent only once those hints are durable.
   */
  hints(to: number): MutableHints {
    return this.#hints.getOrInsertComputed(to, () => ({ keep: [], kept: [], give: [], taken: [] }));
  }

  /** Whether there are messages for `sendAcks`, `seal` or `takeSent`. */
  get hasMessages(): boolean {
    const unsealed = this.#immediateBallots.size + this.#ballotsAfterSync.size + this.#hints.size;
    return this.#sent.length + this.#acks.length + unsealed > 0;
  }

  /** Whether a message waits for a sync. */
  get holdsMessages(): boolean {
    return this.#held.length > 0;
  }

  /** Ends the event-loop turn. `batch` is the number of the storage batch that contains the turn's writes. */
  seal(batch: number): void {
    if (this.#immediateBallots.size + this.#ballotsAfterSync.size + this.#hints.size === 0) return;
    const max = this.#messageBytes;
    assert((this.#held.at(-1)?.batch ?? batch) <= batch, 'messages wait for their batches in order');
    for (const [to, ballot] of this.#immediateBallots)
      for (const part of splitMessage(ballot, max)) this.#sent.push({ to, message: { type: 'ballot', ...part } });
    for (const [to, ballot] of this.#ballotsAfterSync)
      for (const part of splitMessage(ballot, max))
        this.#held.push({ batch, to, message: { type: 'ballot', ...part } });
    for (const [to, { kept, ...others }] of this.#hints) {
      const none = { type: 'hints', keep: [], give: [], taken: [] } as const;
      for (const part of splitMessage({ kept }, max)) this.#held.push({ batch, to, message: { ...none, ...part } });
      for (const part of splitMessage(others, max)) this.#sent.push({ to, message: { ...none, kept: [], ...part } });
    }
    this.#immediateBallots.clear();
    this.#ballotsAfterSync.clear();
    this.#hints.clear();
  }

  /**
   * Releases the messages that were waiting for log batches up to `durable` to be synced. Messages for peers are queued
   * for sending. Messages for this node itself (`node`) are returned.
   */
  release(durable: number, node: number): readonly Message[] {
    let count = 0;
    while (count < this.#held.length && (this.#held[count] as Held).batch <= durable) count += 1;
    if (count === 0) return NONE;
    const due = this.#held.splice(0, count);
    for (const { to, message } of due) if (to !== node) this.#sent.push({ to, message });
    return due.filter(({ to }) => to === node).map(({ message }) => message);
  }

  takeSent(): readonly OutgoingMessage[] {
    if (this.#sent.length === 0) return NONE;
    const sent = this.#sent;
    this.#sent = [];
    return sent;
  }

  takeNotices(): readonly ReplicationNoticeToLocalNode[] {
    if (this.#notices.length === 0) return NONE;
    const notices = this.#notices;
    this.#notices = [];
    return notices;
  }
}

export function piggybackedAckToAckMessage({ stream, number, echoMs }: PiggybackedAck): Ack {
  return { type: 'ack', stream, number, echoMs, rejected: NONE, inventories: NONE, offers: NONE, condition: 0 };
}

function ballotOf(ballots: Map<number, MutableBallot>, to: number): MutableBallot {
  return ballots.getOrInsertComputed(to, () => ({ voteRequests: [], votes: [], refusals: [] }));
}
