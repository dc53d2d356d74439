/** The types of requests between nodes, and the state of a request that is waiting for its reply. */
import type { Reply, Request } from '@torc/wire/peer/envelope';
import type { PeerMessage, PeerRefusalCode } from '@torc/wire/peer/messages';
import { Deadline, type Deadlines } from '@torc/node/time/deadlines';

/**
 * The reason for a missing reply. With `unreachable` nothing was sent. Otherwise the request may have been executed.
 */
export type NoReplyReason = 'unreachable' | 'lost' | 'timed-out';

export type PeerRequest = Extract<PeerMessage, Request>;
export type PeerReply = Exclude<Extract<PeerMessage, Reply>, PeerRequest>;
type WithoutHead<T> = T extends Request ? Omit<T, 'id' | 'stamp' | 'remainingMs'> : never;
type WithoutReplyHead<T> = T extends PeerReply ? Omit<T, 'id' | 'stamp'> : never;
/** A request before its header fields (id, timestamp and deadline) are added for sending. */
export type RequestBody = WithoutHead<PeerRequest>;
/** A reply before its header fields are added for sending. */
export type ReplyBody = WithoutReplyHead<PeerReply>;

export function refusalReply(code: PeerRefusalCode, text: string): Extract<ReplyBody, { kind: 'refused' }> {
  return { kind: 'refused', code, text };
}

/** Called once, with the reply or the reason why there is none. */
export type OnReply = (reply: PeerReply | NoReplyReason) => void;

export class PendingRequest extends Deadline {
  readonly #pending: Map<number, PendingRequest>;
  readonly #id: number;
  readonly #deadlines: Deadlines;
  readonly #onReply: OnReply;

  constructor(among: Map<number, PendingRequest>, id: number, deadlines: Deadlines, onReply: OnReply) {
    super();
    this.#pending = among;
    this.#id = id;
    this.#deadlines = deadlines;
    this.#onReply = onReply;
  }

  resolve(reply: PeerReply | NoReplyReason): void {
    if (!this.#pending.delete(this.#id)) return;
    this.#deadlines.cancel(this);
    this.#onReply(reply);
  }

  override expired(): void {
    this.resolve('timed-out');
  }
}
