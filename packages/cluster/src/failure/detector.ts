/**
 * Who is held to be down. Down never means removed: it means that nobody waits for this node now.
 *
 * Until a phi-accrual detector stands behind this interface: a peer is held down when it refused a
 * connection, or when nothing was heard of it for a second.
 */
export interface Detector {
  /** This node runs. To be called twice in `SURE_MS`, from its start on: time in which it did not run is no silence of others. */
  runs(nowMs: number): void;
  /** Something came from this node. */
  heard(actor: number, nowMs: number): void;
  /** It refused a connection: nobody listens there. */
  refused(actor: number, nowMs: number): void;
  isDown(actor: number, nowMs: number): boolean;
}

/** Monotonic ms. Four beats are missed by then. */
export const SILENT_MS = 1000;

/** So long after it said that it runs a node is taken to run still. */
export const SURE_MS = 500;

interface LastContact {
  atMs: number;
  isRefused: boolean;
}

export class SilenceDetector implements Detector {
  readonly #heard = new Map<number, LastContact>();
  /** When this node last said that it runs. */
  #ranMs = Number.POSITIVE_INFINITY;

  /** After a pause everybody gets the time back that it took: what they sent meanwhile has not been read yet. */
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
