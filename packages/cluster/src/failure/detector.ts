/**
 * A local failure detector, used for routing requests. A peer is considered down if it refused a connection, or has
 * sent nothing for a second despite a pending request. The ring-wide status of a member comes from gossip instead.
 */
import { StallWarningTracker } from './stall-warning-tracker.ts';

/** How long a peer must have sent nothing before it can be considered down. */
export const SILENCE_TIMEOUT_MS = 1000;

/**
 * A peer is considered down only after a request to it has gone unanswered for this long, even if the peer was already
 * silent before the request.
 */
export const REPLY_TIMEOUT_MS = 750;

/**
 * The longest normal interval between two of the periodic calls to `tick`. If an interval is longer, this process is
 * considered to have been paused for the excess time.
 */
export const PROCESS_PAUSE_THRESHOLD_MS = 500;

interface Contact {
  lastMessageMs: number;
  /** When the oldest unanswered request was sent; infinite if there is none. */
  oldestRequestMs: number;
  isRefused: boolean;
}

export class PeerSilenceDetector {
  /** The silence of a peer that has sent a stall warning is counted from the end of that warning. */
  readonly busy: StallWarningTracker = new StallWarningTracker();
  readonly #contacts = new Map<number, Contact>();
  /** When `tick` was last called. It is called periodically, so a long gap means that this process was paused. */
  #tickedMs = Number.POSITIVE_INFINITY;

  /**
   * Detects pauses of this process; call it every `PROCESS_PAUSE_THRESHOLD_MS / 2`. A pause is not counted as silence
   * of the peers, because their messages may be waiting unread.
   */
  tick(nowMs: number): void {
    const sleptMs = nowMs - this.#tickedMs - PROCESS_PAUSE_THRESHOLD_MS;
    this.#tickedMs = nowMs;
    if (sleptMs <= 0) return;
    for (const contact of this.#contacts.values()) {
      contact.lastMessageMs = Math.min(contact.lastMessageMs + sleptMs, nowMs);
      if (Number.isFinite(contact.oldestRequestMs))
        contact.oldestRequestMs = Math.min(contact.oldestRequestMs + sleptMs, nowMs);
    }
  }

  recordMessage(actor: number, nowMs: number): void {
    const contact = this.#contactOf(actor, nowMs);
    contact.lastMessageMs = nowMs;
    contact.oldestRequestMs = Number.POSITIVE_INFINITY;
    contact.isRefused = false;
  }

  /** Records that the peer was sent a request that needs an immediate reply, or that there is no connection to it. */
  recordRequest(actor: number, nowMs: number): void {
    const contact = this.#contactOf(actor, nowMs);
    contact.oldestRequestMs = Math.min(contact.oldestRequestMs, nowMs);
  }

  recordRefusal(actor: number, nowMs: number): void {
    this.#contactOf(actor, nowMs).isRefused = true;
  }

  hasPendingRequest(actor: number): boolean {
    return Number.isFinite(this.#contacts.get(actor)?.oldestRequestMs);
  }

  /**
   * Whether the peer refused a connection, or has been silent too long while a request was pending. A peer that this
   * detector has not seen before starts out as up.
   */
  isDown(actor: number, nowMs: number): boolean {
    const { lastMessageMs, oldestRequestMs, isRefused } = this.#contactOf(actor, nowMs);
    const awakeMs = Math.min(nowMs, this.#tickedMs + PROCESS_PAUSE_THRESHOLD_MS);
    const silentMs = awakeMs - Math.max(lastMessageMs, this.busy.untilMs(actor));
    return isRefused || (silentMs >= SILENCE_TIMEOUT_MS && awakeMs - oldestRequestMs >= REPLY_TIMEOUT_MS);
  }

  /**
   * Returns the earliest time at which the peer could be declared down for being silent. A refused connection can mark
   * it down sooner.
   */
  upUntilMs(actor: number, nowMs: number): number {
    const { lastMessageMs, oldestRequestMs } = this.#contactOf(actor, nowMs);
    return Math.max(lastMessageMs + SILENCE_TIMEOUT_MS, Math.min(oldestRequestMs, nowMs) + REPLY_TIMEOUT_MS);
  }

  #contactOf(actor: number, nowMs: number): Contact {
    let contact = this.#contacts.get(actor);
    if (contact === undefined) {
      contact = { lastMessageMs: nowMs, oldestRequestMs: nowMs, isRefused: false };
      this.#contacts.set(actor, contact);
    }
    return contact;
  }
}
