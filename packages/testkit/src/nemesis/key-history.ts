/**
 * What one key has been through under the nemesis, and what it may hold by that. Many clients write it at once; all of them
 * are in one process, so a counter that rises with every sending and every answer is an exact order of events.
 *
 * 1. Values are unique. An operation that was acknowledged took place between its sending and its answer; one whose outcome
 *    nobody knows takes place then, later or never; one that was rejected never.
 * 2. A key of a `latest` bucket holds the value of an operation that no acknowledged one came wholly after. Nor may one come
 *    wholly after it that was shown at strict. A read at quorum may be sloppy, and show a write that is never committed.
 * 3. In a `siblings` bucket where all writes carry contexts, an acknowledged value is held, or some other write had seen it.
 * 4. Stamps order a hint among the other writes. Where faults move stamps, rule 2 therefore holds only between writes that
 *    went through a leader. A hint still must not vanish without a rival, nor return after a leader has deleted it.
 *
 * Pure: no clock, no socket.
 */

/** null: no such key. */
export type Held = string | null;

export type Fault =
  /** Something acknowledged, or shown, is not there at the end, and nothing later is. */
  | 'lost'
  /** A read at strict answered what was over before it began. */
  | 'stale'
  /** A value is there, at the end or for a read at strict, after it was deleted. */
  | 'risen'
  /** A counter is higher than all its INCRs can make it. */
  | 'countedTwice'
  /** A value that nobody wrote to this key, or whose write was rejected. */
  | 'forged'
  /** As stale, of a read and writes at quorum: no fault, since either may have been served without a majority. */
  | 'behind'
  /** A write that may have been a hint won or lost against the order of time: no fault, by rule 4. */
  | 'reordered';

export function isViolation({ fault }: Violation): boolean {
  return fault !== 'behind' && fault !== 'reordered';
}

export interface Violation {
  readonly fault: Fault;
  readonly key: string;
  readonly text: string;
}

type Outcome = 'pending' | 'acknowledged' | 'rejected' | 'unknown';

/** What a write with a context had seen. */
export interface Basis {
  readonly values: readonly string[];
}

export interface Write {
  /** null deletes. */
  readonly value: Held;
  /** Known to go through a leader: it was sent at strict, or its reply said so. */
  isLed: boolean;
  /** A leader found nothing to delete, and wrote nothing. */
  isVoid: boolean;
  readonly basis: Basis | undefined;
  readonly sent: number;
  outcome: Outcome;
  /** When it was over: never, for what may still take place. */
  over: number;
}

/** The newest that must be seen: by when they were sent, of all writes and of those that set a value. */
interface Floor {
  any: number;
  set: number;
}

export interface ReadMark {
  readonly isStrict: boolean;
  readonly strict: Readonly<Floor>;
  readonly quorum: Readonly<Floor>;
}

export class KeyHistory {
  readonly key: string;
  readonly #writes: Write[] = [];
  readonly #byValue = new Map<string, Write>();
  /** Of the writes that leaders have acknowledged or shown, and of all acknowledged writes. */
  readonly #strict: Floor = { any: 0, set: 0 };
  readonly #quorum: Floor = { any: 0, set: 0 };
  readonly #reordersHints: boolean;

  /** `reordersHints`: rule 4 applies. */
  constructor(key: string, reordersHints: boolean = false) {
    this.key = key;
    this.#reordersHints = reordersHints;
  }

  get writes(): readonly Write[] {
    return this.#writes;
  }

  sent(at: number, value: Held, isStrict: boolean, basis?: Basis): Write {
    const write: Write = { value, isLed: isStrict, isVoid: false, basis, sent: at, outcome: 'pending', over: Infinity };
    this.#writes.push(write);
    if (value !== null) this.#byValue.set(value, write);
    return write;
  }

  /** Without a call the outcome stays unknown. */
  acknowledged(write: Write, at: number, isLed: boolean = write.isLed): void {
    write.isLed = isLed;
    write.outcome = 'acknowledged';
    write.over = at;
    this.#raise(write, isLed);
  }

  /** A delete that found no value. A leader writes nothing then, so an older hint that it has not merged yet survives. */
  foundNothing(write: Write, at: number): void {
    write.isVoid = write.isLed;
    write.outcome = 'acknowledged';
    write.over = at;
  }

  unknown(write: Write): void {
    write.outcome = 'unknown';
  }

  rejected(write: Write): void {
    write.outcome = 'rejected';
  }

  /** Before a read is sent. */
  mark(isStrict: boolean): ReadMark {
    return { isStrict, strict: { ...this.#strict }, quorum: { ...this.#quorum } };
  }

  /** What a read answered. */
  shown(found: Held, { isStrict, strict, quorum }: ReadMark): Violation | undefined {
    const write = found === null ? undefined : this.#byValue.get(found);
    if (found !== null && (write === undefined || write.outcome === 'rejected')) return this.#forged(found, 'a read');
    const isStale = isStrict && this.#isBelow(write, strict);
    const isBehind = !isStale && this.#isBelow(write, quorum);
    if (write !== undefined && isStrict) this.#raise(write, true);
    if (!isStale && !isBehind) return undefined;
    return isStale ? this.#outdated('stale', write, strict, strict) : this.#violation('behind', found, quorum);
  }

  /** At the end, when everything has healed. */
  atEnd(found: Held): Violation | undefined {
    const write = found === null ? undefined : this.#byValue.get(found);
    if (found !== null && (write === undefined || write.outcome === 'rejected')) return this.#forged(found, 'the key');
    if (!this.#isBelow(write, this.#quorum)) return undefined;
    return this.#outdated('lost', write, this.#quorum, this.#strict);
  }

  /** At the end, of a key that was only written with contexts: everything that its replicas hold. */
  versionsAtEnd(held: readonly string[]): Violation[] {
    const violations: Violation[] = [];
    for (const value of held) {
      const outcome = this.#byValue.get(value)?.outcome ?? 'rejected';
      if (outcome === 'rejected') violations.push(this.#forged(value, 'a version'));
    }
    const there = new Set(held);
    for (const write of this.#writes) {
      if (write.outcome !== 'acknowledged' || write.value === null || there.has(write.value)) continue;
      if (this.#writes.some((other) => other !== write && other.outcome !== 'rejected' && hadSeen(other, write)))
        continue;
      const text = `${write.value} was acknowledged; it is not held, and no other write had seen it`;
      violations.push({ fault: 'lost', key: this.key, text });
    }
    return violations;
  }

  #raise({ value, sent }: Write, strictly: boolean): void {
    for (const floor of strictly ? [this.#strict, this.#quorum] : [this.#quorum]) {
      floor.any = Math.max(floor.any, sent);
      if (value !== null) floor.set = Math.max(floor.set, sent);
    }
  }

  /** Whether something that must be seen came wholly after it; `undefined` stands for an absent key. */
  #isBelow(write: Write | undefined, floor: Readonly<Floor>): boolean {
    if (write !== undefined) return write.over < floor.any;
    if (floor.set === 0) return false;
    return !this.#deletes().some(({ over }) => over > floor.set);
  }

  /** Those that may have taken effect. */
  #deletes(): Write[] {
    return this.#writes.filter(({ value, outcome, isVoid }) => value === null && outcome !== 'rejected' && !isVoid);
  }

  /** Names the fault of a write that is below `floor`. `led` is the floor of the leaders at the same moment. */
  #outdated(
    fault: 'lost' | 'stale',
    write: Write | undefined,
    floor: Readonly<Floor>,
    led: Readonly<Floor>,
  ): Violation {
    const found = write?.value ?? null;
    if (this.#reordersHints && this.#stampsExplain(write, led)) return this.#violation('reordered', found, floor);
    const broken = this.#reordersHints && this.#isBelow(write, led) ? led : floor;
    const isRisen = found !== null && this.#deletes().some(({ sent }) => sent === broken.any);
    return this.#violation(isRisen ? 'risen' : fault, found, broken);
  }

  #stampsExplain(write: Write | undefined, led: Readonly<Floor>): boolean {
    if (write === undefined) {
      const deletes = this.#deletes();
      return deletes.some(({ isLed }) => !isLed) || (deletes.length > 0 && !this.#isBelow(undefined, led));
    }
    if (!this.#isBelow(write, led)) return true;
    // The delete of a key that only ever had one value has seen that value, so no stamp brings it back.
    return !write.isLed && this.#byValue.size > 1;
  }

  #forged(value: string, where: string): Violation {
    const outcome = this.#byValue.get(value)?.outcome;
    const why = outcome === undefined ? 'which nobody wrote to it' : 'whose write was rejected';
    return { fault: 'forged', key: this.key, text: `${where} has ${value}, ${why}` };
  }

  #violation(fault: Fault, found: Held, floor: Readonly<Floor>): Violation {
    const sent = found === null ? floor.set : floor.any;
    const missed = this.#writes.find((write) => write.sent === sent);
    const name = missed?.value ?? 'a delete';
    return {
      fault,
      key: this.key,
      text: `found ${found ?? 'nothing'}; ${name} (${missed?.outcome ?? ''}) came after it was over`,
    };
  }
}

function hadSeen({ basis }: Write, { value }: Write): boolean {
  if (basis === undefined) return false;
  return value !== null && basis.values.includes(value);
}
