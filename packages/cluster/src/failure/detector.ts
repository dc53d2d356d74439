/**
 * The failure detector: a peer is down when it refused a connection or was silent for a second. Down never means
 * removed, only that no request waits for it.
 */

/** Monotonic ms. Four beats are missed by then. */
export const SILENT_MS = 1000;

/** So long after it said that it runs a node is taken to run still. */
export const SURE_MS = 500;

interface LastContact {
  atMs: number;
  isRefused: boolean;
}

export class SilenceDetector {
  readonly #heard = new Map<number, LastContact>();
  /** When this node last said that it runs. */
  #ranMs = Number.POSITIVE_INFINITY;

  /**
   * To be called twice in `SURE_MS`. A pause of this node does not count as silence of its peers, whose messages have
   * not been read yet.
   */
  runs(nowMs: number): void {
    const sleptMs = nowMs - this.#ranMs - SURE_MS;
    if (sleptMs > 0) for (const heard of this.#heard.values()) heard.atMs = Math.min(heard.atMs + sleptMs, nowMs);
    this.#ranMs = nowMs;
  }

  heard(actor: number, nowMs: number): void {
    this.#heard.set(actor, { atMs: nowMs, isRefused: false });
  }

  refused(actor: number, nowMs: number): void {
    this.#at(actor, nowMs).isRefused = true;
  }

  /** A node that is asked about for the first time gets the benefit of the doubt for as long as any other. */
  isDown(actor: number, nowMs: number): boolean {
    const { atMs, isRefused } = this.#at(actor, nowMs);
    return isRefused || Math.min(nowMs, this.#ranMs + SURE_MS) - atMs >= SILENT_MS;
  }

  #at(actor: number, nowMs: number): LastContact {
    let heard = this.#heard.get(actor);
    if (heard === undefined) {
      heard = { atMs: nowMs, isRefused: false };
      this.#heard.set(actor, heard);
    }
    return heard;
  }
}
