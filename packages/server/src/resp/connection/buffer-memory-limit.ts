/**
 * Limits the total buffer memory of all connections. One instance covers incomplete commands, and another covers unread
 * replies. Per-connection limits are not enough with ten thousand connections. Above the limit, connections are
 * evicted, starting with the one that has been stalled longest. A client that stops sending or reading therefore cannot
 * deny service to others.
 *
 * 1. A connection that is making progress is never evicted in favour of a stalled one.
 * 2. Connections with at most `MAX_EVICTION_EXEMPT_BUFFER_BYTES` are counted but never evicted, so the total can exceed
 *    the limit by that much per connection.
 * 3. CLIENT NO-EVICT only makes a connection the last to be evicted. It grants no exemption, so clients cannot use it
 *    to bypass the limit.
 */

/** A client connection, as seen by the code that closes connections to free buffer memory. */
export interface EvictableClient {
  readonly session: { readonly noEvict: boolean };
}

/** A holder of both input and output buffers. `dropOutput` returns false if there was nothing to free. */
export interface EvictableBufferOwner extends EvictableClient {
  dropInput(): void;
  dropOutput(): boolean;
}

/** A connection that holds at most this much is never evicted. */
export const MAX_EVICTION_EXEMPT_BUFFER_BYTES: number = 16 * 1024;

export class BufferMemoryLimit<H extends EvictableClient> {
  readonly maxBytes: number;
  /** The number of evicted connections. */
  evictions = 0;
  readonly #evict: (holder: H) => boolean | void;
  #bytes = 0;
  /**
   * The connections that hold more than `MAX_EVICTION_EXEMPT_BUFFER_BYTES`, and so may be closed to free memory. The
   * most recently active one is last.
   */
  readonly #large = new Set<H>();

  /**
   * `evict` is called to evict a connection. It must free the connection's memory and report the new usage through
   * `changed`. It returns `false` if there was nothing to free and the connection stays open.
   */
  constructor(maxBytes: number, evict: (holder: H) => boolean | void) {
    this.maxBytes = maxBytes;
    this.#evict = evict;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Records that a connection's buffer memory changed from `before` to `now` bytes. `madeProgress` is true if the
   * client has just sent or read data, which makes the connection the last candidate for eviction.
   */
  changed(holder: H, before: number, now: number, madeProgress: boolean): void {
    this.#bytes += now - before;
    if (before > MAX_EVICTION_EXEMPT_BUFFER_BYTES && (madeProgress || now <= MAX_EVICTION_EXEMPT_BUFFER_BYTES))
      this.#large.delete(holder);
    if (now > MAX_EVICTION_EXEMPT_BUFFER_BYTES) this.#large.add(holder);
    if (this.#bytes > this.maxBytes && now > before) this.#makeRoom(holder);
  }

  #makeRoom(asking: H): void {
    for (const isKept of [false, true]) {
      for (const holder of this.#large) {
        if (this.#bytes <= this.maxBytes) return;
        if (holder !== asking && holder.session.noEvict === isKept && this.#evict(holder) !== false)
          this.evictions += 1;
      }
    }
  }
}

/** One connection's share of a `BufferMemoryLimit`. */
export class ConnectionBufferUsage<H extends EvictableClient> {
  bytes = 0;
  readonly #memory: BufferMemoryLimit<H>;
  readonly #holder: H;

  constructor(memory: BufferMemoryLimit<H>, holder: H) {
    this.#memory = memory;
    this.#holder = holder;
  }

  /**
   * Records that the connection now uses `bytes` of buffer memory. `madeProgress` is true if the client has just sent
   * or read data, which shows that it is not stalled.
   */
  set(bytes: number, madeProgress: boolean): void {
    const before = this.bytes;
    if (bytes === 0 && before === 0) return;
    this.bytes = bytes;
    this.#memory.changed(this.#holder, before, bytes, madeProgress);
  }
}
