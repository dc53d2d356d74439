/**
 * A local failure detector, used for routing requests. A peer is considered down if it refused a connection, or has
 * sent nothing for a second despite a pending request. The ring-wide status of a member comes from gossip instead.
 */
import { BusyNodes } from './busy-nodes.ts';

/** How long a peer must have sent nothing before it can be considered down. */
export const SILENT_MS = 1000;

/**
 * A peer is considered down only after a request to it has gone unanswered for this long, even if the peer was already
 * silent before the request.
 */
export const ANSWER_MS = 750;

/**
 * The longest normal interval between two of the periodic calls to `runs`. If an interval is longer, this process is
 * considered to have been paused for the excess time.
 */
export const SURE_MS = 500;

interface Contact {
  heardMs: number;
  /** When the oldest unanswered request was sent; infinite if there is none. */
  askedMs: number;
  isRefused: boolean;
}

export class SilenceDetector {
  /** The silence of a peer that has announced a long turn is counted from the end of its notice. */
  readonly busy: BusyNodes = new BusyNodes();
  readonly #contacts = new Map<number, Contact>();
  /** When `runs` was last called. It is called periodically, so a long gap means that this process was paused. */
  #ranMs = Number.POSITIVE_INFINITY;

  /**
   * Detects pauses of this process; call it every `SURE_MS / 2`. A pause is not counted as silence of the peers,
   * because their messages may be waiting unread.
   */
  runs(nowMs: number): void {
    const sleptMs = nowMs - this.#ranMs - SURE_MS;
    this.#ranMs = nowMs;
    if (sleptMs <= 0) return;
    for (const contact of this.#contacts.values()) {
      contact.heardMs = Math.min(contact.heardMs + sleptMs, nowMs);
      if (Number.isFinite(contact.askedMs)) contact.askedMs = Math.min(contact.askedMs + sleptMs, nowMs);
    }
  }

  heard(actor: number, nowMs: number): void {
    const contact = this.#at(actor, nowMs);
    contact.heardMs = nowMs;
    contact.askedMs = Number.POSITIVE_INFINITY;
    contact.isRefused = false;
  }

  /** Records that the peer was sent a request that needs an immediate reply, or that there is no connection to it. */
  asked(actor: number, nowMs: number): void {
    const contact = this.#at(actor, nowMs);
    contact.askedMs = Math.min(contact.askedMs, nowMs);
  }

  refused(actor: number, nowMs: number): void {
    this.#at(actor, nowMs).isRefused = true;
  }

  owesAnswer(actor: number): boolean {
    return Number.isFinite(this.#contacts.get(actor)?.askedMs);
  }

  /**
   * Whether the peer refused a connection, or has been silent too long while a request was pending. A peer that this
   * detector has not seen before starts out as up.
   */
  isDown(actor: number, nowMs: number): boolean {
    const { heardMs, askedMs, isRefused } = this.#at(actor, nowMs);
    const awakeMs = Math.min(nowMs, this.#ranMs + SURE_MS);
    const silentMs = awakeMs - Math.max(heardMs, this.busy.untilMs(actor));
    return isRefused || (silentMs >= SILENT_MS && awakeMs - askedMs >= ANSWER_MS);
  }

  /**
   * Returns the earliest time at which the peer could be declared down for being silent. A refused connection can mark
   * it down sooner.
   */
  upUntilMs(actor: number, nowMs: number): number {
    const { heardMs, askedMs } = this.#at(actor, nowMs);
    return Math.max(heardMs + SILENT_MS, Math.min(askedMs, nowMs) + ANSWER_MS);
  }

  #at(actor: number, nowMs: number): Contact {
    let contact = this.#contacts.get(actor);
    if (contact === undefined) {
      contact = { heardMs: nowMs, askedMs: nowMs, isRefused: false };
      this.#contacts.set(actor, contact);
    }
    return contact;
  }
}
