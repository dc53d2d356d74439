/**
 * What all connections together hold of one kind: commands that have not ended, or replies that were not taken. Each connection is
 * bounded by itself, but ten thousand times that bound is no bound. Beyond the total, connections are cut until it fits again: first
 * those that have stood still the longest, so that who half-sends a command, or does not read, cannot keep others from being served.
 *
 * 1. A connection that moves is never cut for one that stands still.
 * 2. What holds little is left alone, and counted all the same: the total is exceeded by at most so much a connection.
 * 3. CLIENT NO-EVICT means last, not never: anybody may say it, so it must not lift the bound.
 */

/** A connection, as far as this is concerned. */
export interface Holder {
  readonly session: { readonly noEvict: boolean };
}

/** Held so far, or less, a connection is not cut. */
export const SMALL_HELD_BYTES: number = 16 * 1024;

export class HeldMemory<H extends Holder> {
  readonly mostBytes: number;
  /** Connections that were cut. */
  cutOff = 0;
  readonly #cut: (holder: H) => boolean | void;
  #bytes = 0;
  /** Those that hold more than little; who moved last stands last. */
  readonly #large = new Set<H>();

  /** `cut` has the connection let go of everything, and reports that to `changed`; `false`: it had nothing left, and lives on. */
  constructor(mostBytes: number, cut: (holder: H) => boolean | void) {
    this.mostBytes = mostBytes;
    this.#cut = cut;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** A connection holds `now` bytes and held `before`; `moved`: because its client sent or took something. */
  changed(holder: H, before: number, now: number, moved: boolean): void {
    this.#bytes += now - before;
    if (before > SMALL_HELD_BYTES && (moved || now <= SMALL_HELD_BYTES)) this.#large.delete(holder);
    if (now > SMALL_HELD_BYTES) this.#large.add(holder);
    if (this.#bytes > this.mostBytes && now > before) this.#makeRoom(holder);
  }

  #makeRoom(asking: H): void {
    for (const isKept of [false, true]) {
      for (const holder of this.#large) {
        if (this.#bytes <= this.mostBytes) return;
        if (holder !== asking && holder.session.noEvict === isKept && this.#cut(holder) !== false) this.cutOff += 1;
      }
    }
  }
}

/** What one connection holds of it. */
export class HeldShare<H extends Holder> {
  bytes = 0;
  readonly #memory: HeldMemory<H>;
  readonly #holder: H;

  constructor(memory: HeldMemory<H>, holder: H) {
    this.#memory = memory;
    this.#holder = holder;
  }

  /** `moved`: because the client sent or took something. */
  set(bytes: number, moved: boolean): void {
    const before = this.bytes;
    if (bytes === 0 && before === 0) return;
    this.bytes = bytes;
    this.#memory.changed(this.#holder, before, bytes, moved);
  }
}
