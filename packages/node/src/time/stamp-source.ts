/**
 * Stamps for new dots: strictly increasing, across restarts too.
 *
 * A ceiling is durable before any stamp at or below it is given; a restart begins above the ceiling, so a stamp whose
 * write was lost in a crash, but seen by somebody, is never given again.
 *
 * A restart therefore moves the stamps ahead of the wall clock, by as much as the ceiling was. On a ring, stamps order
 * writes on different sides of a partition, so a member keeps its ceiling close and waits for the clock when it starts.
 */
import { MAX_STAMP, STAMPS_PER_MS, stampAt, wallMsOf } from '@torc/base/record/dot';
import { Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';

/**
 * How far ahead the ceiling is set. It costs one log entry per half of this time, and an extra sync for the first write
 * after a longer pause.
 */
const STANDALONE_AHEAD_STAMPS: number = 10_000 * STAMPS_PER_MS;
const MEMBER_AHEAD_STAMPS: number = 1000 * STAMPS_PER_MS;

/** No command begins with less than this share of that distance left: its writes must not reach the ceiling. */
const MIN_AHEAD_SHARE = 0.1;

/** How far ahead the highest stamp that was heard of is saved. */
const HEARD_AHEAD_STAMPS: number = 10_000 * STAMPS_PER_MS;

/** How far ahead the ceiling is set for the stamps of other nodes. */
const COVERED_AHEAD_STAMPS: number = 100 * STAMPS_PER_MS;

/** What a peer's clock says that is further ahead than that, ten years, is no time, and would use up the stamps that there are. */
const FURTHEST_MS = 3652 * 86_400_000;

/** Where the ceiling is kept. */
export interface CeilingStore {
  /** Makes it durable in this turn; `false` when it could not be written. */
  now(ceiling: number): boolean;
  /** Makes it durable with the next sync that is due; `settled` says whether it is. */
  later(ceiling: number, settled: (isDurable: boolean) => void): void;
  /** What earlier starts gave to `hears`: 0 for nothing. */
  readonly heard: number;
  /** No higher stamp than this was heard of. As `later`. */
  saveHeard(stamp: number, settled: (isDurable: boolean) => void): void;
}

/** What a new stamp has to be above. */
export interface Seen {
  readonly highest: number;
}

export class StampSource {
  readonly #clock: Clock;
  readonly #store: CeilingStore;
  /** The planted bug: stamps are wall time and nothing else. */
  readonly #isWallOnly: boolean;
  readonly #turnEnded = (): void => {
    this.#wallIsKnown = false;
    this.#calmBelow = 0;
  };
  /** Every time that a peer tells is adopted. */
  #believesAll = false;
  /** From the start a number: in a field that ever held something else, each new stamp is an object. */
  #last = 0;
  #ceiling = 0;
  #aheadStamps = STANDALONE_AHEAD_STAMPS;
  /** The highest ceiling that is on its way to the disk; 0: none is. */
  #raisingTo = 0;
  /** The highest stamp that a peer told, adopted or not. */
  #heard = 0;
  /** What is on the disk of it: somewhat more, so that it is seldom written. */
  #heardCeiling = 0;
  /** The first stamp of the wall's millisecond, read once a turn. */
  #wallStamp = 0;
  #wallIsKnown = false;
  /** In this turn the ceiling is far enough ahead while the last stamp is below this. */
  #calmBelow = 0;

  /** `ceiling` is the last one made durable: 0 on a fresh disk. */
  constructor(clock: Clock, ceiling: number, store: CeilingStore, isWallOnly = false) {
    this.#isWallOnly = isWallOnly;
    this.#clock = clock;
    this.#store = store;
    this.#ceiling = ceiling;
    this.#heard = store.heard;
    this.#heardCeiling = store.heard;
    this.#last = Math.max(ceiling, stampAt(clock.wallMs()));
  }

  /** From now on the ceiling is set only as far ahead as a member's start is willing to wait. */
  enterRing(): void {
    this.#aheadStamps = MEMBER_AHEAD_STAMPS;
  }

  /**
   * How long a start has to wait until the wall clock has reached the stamps. A lead beyond the distance of the ceiling
   * has another cause, such as a clock that was set back, and is not waited for.
   */
  get startDelayMs(): number {
    const leadMs = wallMsOf(this.#last) - this.#clock.wallMs();
    return Math.min(Math.max(leadMs, 0), this.#aheadStamps / STAMPS_PER_MS);
  }

  /** The highest stamp given or adopted so far. */
  get last(): number {
    return this.#last;
  }

  /** The highest stamp that this node knows of, whoever gave it: for one that has forgotten its own. */
  get highest(): number {
    return Math.max(this.#last, this.#heard);
  }

  /**
   * Raises the ceiling in good time. Called before a command that writes, so that within one command no write has to stop
   * for it. While it is still ahead nobody waits for its sync, and a disk without room is no matter.
   */
  refresh(): void {
    if (this.#last < this.#calmBelow) return;
    this.#raiseInTime();
  }

  /** On its own: a function that may make a closure makes an object for what that one knows in every call. */
  #raiseInTime(): void {
    const next = this.#following(0);
    if (next + this.#aheadStamps / 2 <= this.#ceiling) {
      this.#calmBelow = this.#ceiling - this.#aheadStamps / 2;
      return;
    }
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (next + MIN_AHEAD_SHARE * this.#aheadStamps > this.#ceiling) {
      if (this.#store.now(ceiling)) this.#ceiling = ceiling;
      return;
    }
    if (this.#raisingTo === 0) this.#raiseLater(ceiling);
  }

  /**
   * As `adopt`, and the next start knows a stamp as high if the open batch is durable. Replicas forget the names of
   * commands when they start, and must not take a command whose changes they hold for one that was sent since.
   */
  cover(stamp: number, skewMs: number): void {
    this.adopt(stamp, skewMs);
    if (this.#last <= this.#ceiling || this.#last <= this.#raisingTo) return;
    try {
      this.#raiseLater(Math.min(this.#last + COVERED_AHEAD_STAMPS, MAX_STAMP));
    } catch (error) {
      // A log that has stopped takes no changes either.
      if (!(error instanceof Refusal)) throw error;
    }
  }

  #raiseLater(ceiling: number): void {
    this.#raisingTo = ceiling;
    this.#store.later(ceiling, (isDurable) => {
      if (this.#raisingTo === ceiling) this.#raisingTo = 0;
      if (isDurable) this.#ceiling = Math.max(this.#ceiling, ceiling);
    });
  }

  /**
   * Makes sure that the next stamp above the highest one seen may be given. `true` when that took a durable write: then what was found
   * in the engine before may have moved.
   */
  prepare(seen: Seen): boolean {
    const next = this.#following(seen.highest);
    if (next <= this.#ceiling) return false;
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (next >= MAX_STAMP || !this.#store.now(ceiling)) {
      throw new Refusal('disk-full', 'no room to write the stamp ceiling ahead: nothing was written');
    }
    this.#ceiling = ceiling;
    return true;
  }

  /** As `prepare`, for so many stamps in this turn. */
  reserve(seen: Seen, count: number): void {
    this.prepare({ highest: this.#following(seen.highest) + count });
  }

  /** Makes sure that the next start begins above all that is known now; `false` where the disk has no room to say so. */
  secure(): boolean {
    const next = this.#following(0);
    if (next <= this.#ceiling) return true;
    const ceiling = Math.min(next + this.#aheadStamps, MAX_STAMP);
    if (!this.#store.now(ceiling)) return false;
    this.#ceiling = ceiling;
    return true;
  }

  /** A stamp above the highest one seen and above every one given before. `prepare` came first, in the same turn. */
  next(seen: Seen): number {
    this.#last = this.#following(seen.highest);
    return this.#last;
  }

  /** Moves on to the present, and answers a stamp above the last `highest + 1`. It orders a write, and is no dot. */
  advance(): number {
    this.#last = this.#following(0);
    if (this.#heard >= this.#last) this.#heard += 1;
    return this.highest + 1;
  }

  /**
   * Time that a peer told. It is adopted unless it is further ahead of the wall clock than `skewMs`: then the peer's clock is
   * wrong, and not to be believed.
   */
  adopt(stamp: number, skewMs: number): void {
    if (stamp <= this.#last) return;
    const wallMs = this.#clock.wallMs();
    if (stamp > stampAt(wallMs + FURTHEST_MS)) return;
    if (this.#believesAll || stamp <= stampAt(wallMs + skewMs)) this.#last = stamp;
    // However far: this node's own clock may be the wrong one, or have been while it gave stamps that it has forgotten.
    else if (stamp > this.#heard) this.#raiseHeard(stamp);
  }

  /**
   * While a replica is rebuilding, a write may be acknowledged by it and by others that have missed what it has lost. Nobody tells its writer of
   * something newer then: so it has to be above all that was heard of by itself.
   */
  believeAll(doesSo: boolean): void {
    this.#believesAll = doesSo;
    if (doesSo) this.#last = Math.max(this.#last, Math.min(this.#heard, MAX_STAMP - 1));
  }

  /** Whoever gave it may lose its disk after this node was started again: then it asks here how far it had come. */
  #raiseHeard(stamp: number): void {
    this.#heard = stamp;
    if (stamp <= this.#heardCeiling) return;
    this.#heardCeiling = Math.min(stamp + HEARD_AHEAD_STAMPS, MAX_STAMP);
    this.#store.saveHeard(this.#heardCeiling, (isDurable) => {
      // The disk was full: what is heard next is told again.
      if (!isDurable) this.#heardCeiling = 0;
    });
  }

  /**
   * So many ms ahead of everything known, of what was heard and not adopted, too. For a node that has forgotten stamps which it gave:
   * none of them is given again, as long as it gave none so far ahead of what it had told its peers.
   */
  leap(ms: number): void {
    this.#last = Math.min(this.#following(this.#heard) + ms * STAMPS_PER_MS, MAX_STAMP - 1);
  }

  #following(above: number): number {
    if (!this.#wallIsKnown) this.#readWall();
    if (this.#isWallOnly) return this.#wallStamp + ((this.#last + 1) % STAMPS_PER_MS);
    const before = above > this.#last ? above : this.#last;
    return before < this.#wallStamp ? this.#wallStamp : before + 1;
  }

  #readWall(): void {
    this.#wallStamp = stampAt(this.#clock.wallMs());
    this.#wallIsKnown = true;
    this.#clock.onTurnEnd(this.#turnEnded);
  }
}
