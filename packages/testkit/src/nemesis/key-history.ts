/**
 * Records the operations on one key during a fault injection run, and checks which values the key may hold. Many
 * clients write the key concurrently. They all run in one process and share one logical clock, which advances at every
 * send and reply. The order of these events is therefore known exactly.
 *
 * The checks follow these rules:
 *
 * 1. Every write has a unique value. An acknowledged operation took effect between its send and its reply. An operation
 *    with an unknown outcome may take effect at any time after its send, or never. A rejected operation never takes
 *    effect.
 * 2. In a `latest` (last-write-wins) database, a key must not hold the value of a superseded write. Write A is
 *    superseded if a write B started after A completed, and B is known to have taken effect. That is known if B was
 *    acknowledged, or if a read at consistency level `strict` returned B's value. A read at level `sloppy` proves
 *    nothing, because it may use a sloppy quorum and return a write that ends up not being committed.
 * 3. A `siblings` database keeps concurrent values. If all writes carry causal contexts, an acknowledged value must
 *    either still be stored or be covered by the context of another write.
 * 4. A write that was accepted without a leader is called a hint. Its timestamp alone orders it among other writes. So
 *    in runs whose faults can skew timestamps, rule 2 applies only between writes that went through a leader. Even in
 *    those runs, a hint must not disappear unless another write competes with it, and must not reappear after a leader
 *    has deleted it.
 *
 * This file does no I/O.
 */

/** A key's value, or null if the key does not exist. */
export type ValueOrNull = string | null;

/**
 * How far a run's faults can make timestamps disagree with real time. With `ties`, two nodes that cannot reach each
 * other may give the writes of one millisecond either order. With `skew`, clock or disk faults shift the timestamps.
 */
export type StampDisorder = 'none' | 'ties' | 'skew';

export type AnomalyKind =
  /** A write that was acknowledged or read is missing at the end, and no later write replaced it. */
  | 'lost'
  /** A read at `strict` returned a value that had been overwritten before the read began. */
  | 'stale'
  /** A deleted value reappeared, either in the final check or in a read at consistency level `strict`. */
  | 'risen'
  /** A counter is higher than the number of INCRs that can have run. */
  | 'countedTwice'
  /** The key held a value that was never written to it, or whose write was rejected. */
  | 'forged'
  /**
   * A stale read at consistency level `sloppy`: the value had been overwritten before the read began. This is not a
   * violation, because at that level the read or the write may have been served without a majority of replicas.
   */
  | 'behind'
  /**
   * Two writes took effect in the opposite of their real-time order, and one of them may have been accepted without a
   * leader. This is not a violation, because a write accepted without a leader is ordered only by its timestamp, which
   * a fault may have skewed. See rule 4 in the file header.
   */
  | 'reordered';

export function isForbiddenAnomaly({ fault }: ConsistencyAnomaly): boolean {
  return fault !== 'behind' && fault !== 'reordered';
}

export interface ConsistencyAnomaly {
  readonly fault: AnomalyKind;
  readonly key: string;
  readonly text: string;
}

type Outcome = 'pending' | 'acknowledged' | 'rejected' | 'unknown';

/**
 * The values that a client had read when it obtained the causal context for a write. The write is allowed to replace
 * these values.
 */
export interface CausalContextValues {
  readonly values: readonly string[];
}

export interface RecordedWrite {
  /** The value that was written, or null if the write is a delete. */
  readonly value: ValueOrNull;
  /**
   * Whether the write is known to go through a partition leader. That is the case if it was sent at consistency level
   * `strict`, or if its reply reported a leader.
   */
  isThroughLeader: boolean;
  /** True for a delete that found no value. */
  isVoid: boolean;
  readonly basis: CausalContextValues | undefined;
  readonly sent: number;
  outcome: Outcome;
  /** The time at which the write completed, or Infinity if it may still take effect. */
  over: number;
}

/**
 * The send times of the newest writes that a read must reflect. `any` is the time of the newest set or delete, and
 * `set` is the time of the newest set.
 */
interface Floor {
  any: number;
  set: number;
}

export interface ReadFreshnessLowerBound {
  readonly isStrict: boolean;
  readonly strict: Readonly<Floor>;
  readonly sloppy: Readonly<Floor>;
}

export class KeyHistory {
  readonly key: string;
  readonly #writes: RecordedWrite[] = [];
  readonly #byValue = new Map<string, RecordedWrite>();
  /**
   * The send times of the newest writes that a read starting now must observe, for each consistency level. `#strict`
   * considers only the writes that a leader has acknowledged or returned to a reader. `#sloppy` considers all
   * acknowledged writes.
   */
  readonly #strict: Floor = { any: 0, set: 0 };
  readonly #sloppy: Floor = { any: 0, set: 0 };
  readonly #disorder: StampDisorder;

  /**
   * Unless `disorder` is `none`, a write accepted without a leader may take effect out of real-time order without
   * counting as a violation.
   */
  constructor(key: string, disorder: StampDisorder = 'none') {
    this.key = key;
    this.#disorder = disorder;
  }

  get writes(): readonly RecordedWrite[] {
    return this.#writes;
  }

  sent(at: number, value: ValueOrNull, isStrict: boolean, basis?: CausalContextValues): RecordedWrite {
    const write: RecordedWrite = {
      value,
      isThroughLeader: isStrict,
      isVoid: false,
      basis,
      sent: at,
      outcome: 'pending',
      over: Infinity,
    };
    this.#writes.push(write);
    if (value !== null) this.#byValue.set(value, write);
    return write;
  }

  /** Records an acknowledgement. Until then the write may or may not take effect. */
  acknowledged(write: RecordedWrite, at: number, isThroughLeader: boolean = write.isThroughLeader): void {
    write.isThroughLeader = isThroughLeader;
    write.outcome = 'acknowledged';
    write.over = at;
    this.#raise(write, isThroughLeader);
  }

  /** Records that a delete was acknowledged but found no value. It still supersedes older hints. */
  foundNothing(write: RecordedWrite, at: number): void {
    write.isVoid = true;
    this.acknowledged(write, at);
  }

  unknown(write: RecordedWrite): void {
    write.outcome = 'unknown';
  }

  rejected(write: RecordedWrite): void {
    write.outcome = 'rejected';
  }

  /**
   * Call this before sending a read. It returns the send times of the newest writes that the read must observe. When
   * the reply arrives, pass that result to the method `checkRead`, which checks the value that was read.
   */
  mark(isStrict: boolean): ReadFreshnessLowerBound {
    return { isStrict, strict: { ...this.#strict }, sloppy: { ...this.#sloppy } };
  }

  /**
   * Checks the value that a read returned, and returns the anomaly if there is one. The second argument says how recent
   * the value must be. The caller obtains it from the method `mark` before sending the read.
   */
  checkRead(found: ValueOrNull, { isStrict, strict, sloppy }: ReadFreshnessLowerBound): ConsistencyAnomaly | undefined {
    const write = found === null ? undefined : this.#byValue.get(found);
    if (found !== null && (write === undefined || write.outcome === 'rejected')) return this.#forged(found, 'a read');
    const isStale = isStrict && this.#isOutdated(write, strict);
    const isBehind = !isStale && this.#isOutdated(write, sloppy);
    if (write !== undefined && isStrict) this.#raise(write, true);
    if (!isStale && !isBehind) return undefined;
    return isStale ? this.#outdated('stale', write, strict, strict) : this.#violation('behind', found, sloppy);
  }

  /** Checks the final value, after all faults have healed. */
  checkFinalValue(found: ValueOrNull): ConsistencyAnomaly | undefined {
    const write = found === null ? undefined : this.#byValue.get(found);
    if (found !== null && (write === undefined || write.outcome === 'rejected')) return this.#forged(found, 'the key');
    if (!this.#isOutdated(write, this.#sloppy)) return undefined;
    return this.#outdated('lost', write, this.#sloppy, this.#strict);
  }

  /**
   * Checks the final siblings (concurrent values) of a key whose writes all carried a causal context. `held` lists the
   * values found on all of the key's replicas.
   */
  checkFinalSiblings(held: readonly string[]): ConsistencyAnomaly[] {
    const violations: ConsistencyAnomaly[] = [];
    for (const value of held) {
      const outcome = this.#byValue.get(value)?.outcome ?? 'rejected';
      if (outcome === 'rejected') violations.push(this.#forged(value, 'a version'));
    }
    const there = new Set(held);
    for (const write of this.#writes) {
      if (write.outcome !== 'acknowledged' || write.value === null || there.has(write.value)) continue;
      if (this.#writes.some((other) => other !== write && other.outcome !== 'rejected' && hadSeen(other, write)))
        continue;
      const text = `${write.value} was acknowledged; it is missing, and was not in the context of any other write`;
      violations.push({ fault: 'lost', key: this.key, text });
    }
    return violations;
  }

  #raise({ value, sent }: RecordedWrite, strictly: boolean): void {
    for (const floor of strictly ? [this.#strict, this.#sloppy] : [this.#sloppy]) {
      floor.any = Math.max(floor.any, sent);
      if (value !== null) floor.set = Math.max(floor.set, sent);
    }
  }

  /**
   * Whether a read returned an outdated result. `write` is the write whose value the read returned, or `undefined` if
   * it found no value. `floor` has the send times of the newest writes that the read had to observe.
   *
   * A returned value is outdated if its write completed before one of those newest writes was sent. A missing value is
   * outdated if the read had to observe a SET, and every delete completed before that SET was sent.
   */
  #isOutdated(write: RecordedWrite | undefined, floor: Readonly<Floor>): boolean {
    if (write !== undefined) return write.over < floor.any;
    if (floor.set === 0) return false;
    return !this.#deletes().some(({ over }) => over > floor.set);
  }

  /** The deletes that may have taken effect. */
  #deletes(): RecordedWrite[] {
    return this.#writes.filter(({ value, outcome }) => value === null && outcome !== 'rejected');
  }

  /**
   * Classifies an outdated read result as a lost write, a stale read, a resurrected value or an allowed reordering.
   * `floor` has the send times of the newest writes that the read had to observe. `led` is like `floor`, but considers
   * only the writes that went through a leader.
   */
  #outdated(
    fault: 'lost' | 'stale',
    write: RecordedWrite | undefined,
    floor: Readonly<Floor>,
    led: Readonly<Floor>,
  ): ConsistencyAnomaly {
    const found = write?.value ?? null;
    const reordersHints = this.#disorder !== 'none';
    if (reordersHints && this.#clockSkewExplains(write, led)) return this.#violation('reordered', found, floor);
    const broken = reordersHints && this.#isOutdated(write, led) ? led : floor;
    const isRisen = found !== null && this.#deletes().some(({ sent }) => sent === broken.any);
    return this.#violation(isRisen ? 'risen' : fault, found, broken);
  }

  #clockSkewExplains(write: RecordedWrite | undefined, led: Readonly<Floor>): boolean {
    if (write === undefined) {
      const deletes = this.#deletes();
      return (
        deletes.some(({ isThroughLeader }) => !isThroughLeader) ||
        (deletes.length > 0 && !this.#isOutdated(undefined, led))
      );
    }
    if (!this.#isOutdated(write, led)) return true;
    // The read returned a value that a later write through a leader should have replaced. Clock skew can explain that
    // only if the value was not known to go through a leader, and several values were written to the key. If it is the
    // only value, the later write is a delete, which has removed it whatever the timestamps, unless it found nothing.
    const isAboveDelete = this.#disorder === 'skew' && this.#deletes().some(({ isVoid }) => isVoid);
    return !write.isThroughLeader && (this.#byValue.size > 1 || isAboveDelete);
  }

  #forged(value: string, where: string): ConsistencyAnomaly {
    const outcome = this.#byValue.get(value)?.outcome;
    const why = outcome === undefined ? 'which was never written to it' : 'whose write was rejected';
    return { fault: 'forged', key: this.key, text: `${where} has ${value}, ${why}` };
  }

  #violation(fault: AnomalyKind, found: ValueOrNull, floor: Readonly<Floor>): ConsistencyAnomaly {
    const sent = found === null ? floor.set : floor.any;
    const missed = this.#writes.find((write) => write.sent === sent);
    const name = missed?.value ?? 'a delete';
    return {
      fault,
      key: this.key,
      text: `found ${found ?? 'nothing'}; ${name} (${missed?.outcome ?? ''}) was sent after that state was written`,
    };
  }
}

function hadSeen({ basis }: RecordedWrite, { value }: RecordedWrite): boolean {
  if (basis === undefined) return false;
  return value !== null && basis.values.includes(value);
}
