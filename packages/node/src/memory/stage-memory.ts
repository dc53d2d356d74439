/** The memory of the work in one stage of `work-memory.ts`, and the holdings into which it is divided. */
import type { Clock } from '@torc/base/ports/clock';
import { type MemoryClient, StalledClientEvictor } from './stalled-client-evictor.ts';

/** A client that holds at most this much is never evicted, so its memory must not make other work wait either. */
const EVICTION_EXEMPT_BYTES: number = 16 * 1024;

/** Small work cannot give a client this much, so the memory of such a client has been admitted. */
const ADMITTED_CLIENT_BYTES: number = 8 * 1024 * 1024;

/** The maximum room for overtaking work above the share of a stage. */
const MAX_RESERVE_BYTES: number = 48 * 1024 * 1024;

/**
 * Very large replies exceed the share without overtaking, so this much of them is not charged to the reserve. The sum
 * of both limits must stay below the evictor's `MAX_EXCESS_BYTES`.
 */
const MAX_UNCHARGED_BYTES: number = 32 * 1024 * 1024;

/** Work stops overtaking once work of a similar or smaller size holds this fraction of the reserve. */
const SIMILAR_WORK_SHARE = 0.25;

export interface StageMemoryDeps {
  readonly clock: Clock;
  /** Work above this size is large. */
  readonly largeBytes: number;
  /** Returns the next position in the order of arrival. */
  nextTicket(): number;
  onFreed(): void;
}

export class StageMemory {
  readonly maxBytes: number;
  bytes = 0;
  /** The number of clients that were disconnected to free memory. */
  evictions = 0;
  /** The number of commands, replies and holdings that wait for room in this stage. */
  waiterCount = 0;
  /** The part of `bytes` that belongs to clients above `ADMITTED_CLIENT_BYTES`, and is no longer growing. */
  admittedBytes = 0;
  /** The part of `bytes` that belongs to clients below `EVICTION_EXEMPT_BYTES`. */
  #exemptBytes = 0;
  readonly #deps: StageMemoryDeps;
  readonly #evictor: StalledClientEvictor;
  /** The large holdings that are still growing, oldest first. */
  readonly #growing = new Set<MemoryHolding>();
  /** The total of the large holdings in each size class and all smaller ones, without slow uploads. */
  readonly #bytesUpToSizeClass = new Float64Array(34);

  constructor(maxBytes: number, deps: StageMemoryDeps) {
    this.maxBytes = maxBytes;
    this.#deps = deps;
    this.#evictor = new StalledClientEvictor(deps.clock, this);
  }

  /** The bytes above the limit. Negative while the stage has room. */
  get excessBytes(): number {
    return this.bytes - this.#exemptBytes - this.maxBytes;
  }

  get isFull(): boolean {
    return this.excessBytes >= 0;
  }

  get oldestGrowing(): MemoryHolding | undefined {
    return this.#growing.values().next().value;
  }

  /** Counts `bytes` until the holding is released. */
  hold(bytes: number): MemoryHolding {
    const holding = new MemoryHolding(this, false, undefined);
    holding.set(bytes);
    return holding;
  }

  /** Returns an empty holding for work that asks `mayGrow` before each step. */
  growingHolding(client?: MemoryClient): MemoryHolding {
    return new MemoryHolding(this, true, client);
  }

  /** Returns an empty holding for memory that is only counted. Its owner does not wait before it grows. */
  holding(client?: MemoryClient): MemoryHolding {
    return new MemoryHolding(this, false, client);
  }

  isLarge(bytes: number): boolean {
    return bytes > this.#deps.largeBytes;
  }

  /**
   * Whether work of this size may proceed although the stage is full, because much larger work or slow uploads have
   * filled it. `heldBytes` is the large holding that the work already has.
   */
  mayOvertake(sizeBytes: number, heldBytes = 0): boolean {
    const reserveBytes = Math.min(this.maxBytes, MAX_RESERVE_BYTES);
    // The next class is included, because work may hold twice its size.
    const similarBytes = (this.#bytesUpToSizeClass[sizeClassOf(sizeBytes) + 1] as number) - heldBytes;
    if (similarBytes >= reserveBytes * SIMILAR_WORK_SHARE) return false;
    // New work overtakes only if the stage is full even without similar work. Otherwise a stream of it could keep the
    // stage full, and starve the waiters.
    if (heldBytes === 0 && similarBytes > this.excessBytes) return false;
    const unchargedBytes = (this.oldestGrowing?.bytes ?? 0) + Math.min(this.admittedBytes, MAX_UNCHARGED_BYTES);
    return this.excessBytes - unchargedBytes + sizeBytes - heldBytes <= reserveBytes;
  }

  /** @internal */
  onSpeedChanged({ bytes, isSlow }: MemoryHolding): void {
    this.#countInSizeClass(bytes, isSlow ? -1 : 1);
    this.#deps.onFreed();
  }

  #countInSizeClass(bytes: number, sign: 1 | -1): void {
    if (!this.isLarge(bytes)) return;
    const totals = this.#bytesUpToSizeClass;
    for (let i = sizeClassOf(bytes); i < totals.length; i += 1) totals[i] = (totals[i] as number) + sign * bytes;
  }

  /** @internal */
  onResized(holding: MemoryHolding, beforeBytes: number): void {
    const { bytes, client } = holding;
    this.bytes += bytes - beforeBytes;
    if (!holding.isSlow) {
      this.#countInSizeClass(beforeBytes, -1);
      this.#countInSizeClass(bytes, 1);
    }
    if (holding.grows && (this.isLarge(bytes) || this.isLarge(beforeBytes))) this.#updateOrder(holding, beforeBytes);
    if (client !== undefined) this.#updateClient(client, beforeBytes, bytes);
    if (client !== undefined && !holding.grows)
      this.admittedBytes += admittedPartOf(bytes) - admittedPartOf(beforeBytes);
    if (bytes < beforeBytes) this.#deps.onFreed();
    else if (this.isFull) this.#evictor.watch();
  }

  #updateClient(client: MemoryClient, beforeBytes: number, bytes: number): void {
    const wasExempt = beforeBytes <= EVICTION_EXEMPT_BYTES;
    const isExempt = bytes <= EVICTION_EXEMPT_BYTES;
    this.#exemptBytes += (isExempt ? bytes : 0) - (wasExempt ? beforeBytes : 0);
    if (wasExempt && !isExempt) this.#evictor.add(client);
    if (isExempt && !wasExempt) this.#evictor.delete(client);
  }

  /** A holding that loses most of its size has finished one piece of work, so its next piece goes to the back. */
  #updateOrder(holding: MemoryHolding, beforeBytes: number): void {
    const isLarge = this.isLarge(holding.bytes);
    if (!isLarge || holding.bytes < beforeBytes / 4) this.#growing.delete(holding);
    if (!isLarge || this.#growing.has(holding)) return;
    holding.ticket = this.#deps.nextTicket();
    this.#growing.add(holding);
  }
}

/** Sizes between two powers of two form a class. */
function sizeClassOf(bytes: number): number {
  return 32 - Math.clz32(bytes);
}

function admittedPartOf(clientBytes: number): number {
  return clientBytes > ADMITTED_CLIENT_BYTES ? clientBytes : 0;
}

/** The memory that one connection, command or reply has in a stage. */
export class MemoryHolding {
  readonly stage: StageMemory;
  readonly grows: boolean;
  readonly client: MemoryClient | undefined;
  bytes = 0;
  /** The position of a large, growing holding in the order of arrival. */
  ticket = 0;
  #isSlow = false;

  constructor(stage: StageMemory, grows: boolean, client: MemoryClient | undefined) {
    this.stage = stage;
    this.grows = grows;
    this.client = client;
  }

  /** Small work may always grow, and so may the oldest large work, which can therefore always finish. */
  get mayGrow(): boolean {
    const { stage } = this;
    if (!stage.isFull || !stage.isLarge(this.bytes) || stage.oldestGrowing === this) return true;
    // A client's buffer grows by doubling.
    return this.client !== undefined && !this.#isSlow && stage.mayOvertake(2 * this.bytes, this.bytes);
  }

  /** A slow upload neither overtakes other work, nor keeps other work from overtaking. */
  get isSlow(): boolean {
    return this.#isSlow;
  }

  set isSlow(isSlow: boolean) {
    if (isSlow === this.#isSlow) return;
    this.#isSlow = isSlow;
    this.stage.onSpeedChanged(this);
  }

  set(bytes: number): void {
    const beforeBytes = this.bytes;
    if (bytes === beforeBytes) return;
    this.bytes = bytes;
    this.stage.onResized(this, beforeBytes);
  }

  /** Idempotent. */
  release(): void {
    this.set(0);
  }
}
