/**
 * The oracle of the crash tests. It records attempted and acknowledged writes, and derives the values that a key may
 * hold.
 *
 * Each key has a single writer, whose writes are acknowledged in order. A key's writes therefore form a list, and the
 * server has executed some prefix of that list. Two rules are checked:
 *
 * 1. The prefix includes the last acknowledged write. It also includes the last write that any reader has seen, because
 *    the server must make a value durable before returning it.
 * 2. The state recovered after a crash is final. If an unacknowledged write is missing after one restart, it must not
 *    reappear after a later restart.
 *
 * Every value written to a key must be unique, so that the value identifies its write. This file does no I/O.
 */

/** A key's value, or null if the key does not exist. */
export type ValueOrNull = string | null;

export type ViolationKind =
  /** An acknowledged value is missing, and no later write replaced it. */
  | 'lost'
  /** A value that an acknowledged delete had removed is back. */
  | 'resurrected'
  /** The key holds an old value, although a newer write was acknowledged. */
  | 'stale'
  /** A value that was never written to this key. */
  | 'invented';

export interface WriteLedgerViolation {
  readonly fault: ViolationKind;
  readonly key: string;
  readonly found: ValueOrNull;
  /**
   * The values that the key was allowed to hold: the last one acknowledged or read, followed by those of later writes.
   */
  readonly allowed: readonly ValueOrNull[];
}

interface History {
  /**
   * The values that the key has been given, in write order. `states[0]` has sequence number `first`. The server must
   * hold the value with sequence number `floor` or a later one.
   */
  states: ValueOrNull[];
  /** The sequence number of `states[0]`. States keep their numbers when older ones are dropped. */
  first: number;
  floor: number;
  /**
   * Values that were sent in earlier writes to this key, and that the key must never hold again. Examples are values
   * that have been overwritten, and the values of rejected writes.
   */
  readonly past: Set<string>;
}

export class AcknowledgedWriteLedger {
  readonly #histories = new Map<string, History>();
  #acknowledged = 0;

  get keys(): readonly string[] {
    return [...this.#histories.keys()];
  }

  /** The total number of acknowledged writes. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Records a write that is about to be sent, with null for a delete. Returns its number for `acknowledge`. */
  attempt(key: string, value: ValueOrNull): number {
    const history = this.#history(key);
    history.states.push(value);
    return history.first + history.states.length - 1;
  }

  acknowledge(key: string, attempt: number): void {
    const history = this.#history(key);
    if (attempt >= history.first + history.states.length) throw new RangeError(`${key}: ${attempt} was not attempted`);
    history.floor = Math.max(history.floor, attempt);
    this.#acknowledged += 1;
  }

  /** Records that the server rejected an attempt, so the key keeps its previous state. */
  refuse(key: string, attempt: number): void {
    const { states, first, past } = this.#history(key);
    const refused = states[attempt - first] ?? null;
    if (refused !== null) past.add(refused);
    states[attempt - first] = this.before(key, attempt);
  }

  /**
   * Returns the value that the key had just before the write with sequence number `attempt`. The result is reliable
   * only after the server has replied to all earlier writes to the key.
   */
  before(key: string, attempt: number): ValueOrNull {
    const { states, first } = this.#history(key);
    return states[attempt - first - 1] ?? null;
  }

  /** The sequence number of the oldest state of the key that a read sent now may return. */
  floorOf(key: string): number {
    return this.#history(key).floor;
  }

  /**
   * Returns the value that the key has once all writes sent so far have been executed. The next command from the key's
   * writer will see this value.
   */
  latest(key: string): ValueOrNull {
    return this.#history(key).states.at(-1) ?? null;
  }

  /**
   * Returns the sequence number of the newest value in the key's write history, which is the value that `latest`
   * returns.
   */
  latestOf(key: string): number {
    const { first, states } = this.#history(key);
    return first + states.length - 1;
  }

  /**
   * Checks the result of a read. `from` is what `floorOf` returned when the read was sent. From now on, the key must
   * not revert to a state older than the observed one.
   */
  observe(key: string, found: ValueOrNull, from: number): WriteLedgerViolation | undefined {
    const history = this.#history(key);
    const seen = indexFrom(history, found, from);
    if (seen < 0) return violation(history, key, found, from);
    history.floor = Math.max(history.floor, history.first + seen);
    return undefined;
  }

  /**
   * Checks the value that a key holds after a server restart. Later checks take this value as the key's state, even if
   * it is a violation.
   */
  recover(key: string, found: ValueOrNull): WriteLedgerViolation | undefined {
    const history = this.#history(key);
    const wrong =
      indexFrom(history, found, history.floor) < 0 ? violation(history, key, found, history.floor) : undefined;
    for (const state of history.states) if (state !== null && state !== found) history.past.add(state);
    history.first += history.states.length;
    history.states = [found];
    history.floor = history.first;
    return wrong;
  }

  #history(key: string): History {
    let history = this.#histories.get(key);
    if (history === undefined) {
      history = { states: [null], first: 0, floor: 0, past: new Set() };
      this.#histories.set(key, history);
    }
    return history;
  }
}

/** Formats a violation as one line for a failure message. */
export function describeViolation({ fault, key, found, allowed }: WriteLedgerViolation): string {
  const may = allowed.slice(0, 5).map((state) => show(state));
  const more = allowed.length > 5 ? ` and ${allowed.length - 5} more` : '';
  return `${fault}: ${key} holds ${show(found)}; it may hold ${may.join(' or ')}${more}`;
}

function show(state: ValueOrNull): string {
  if (state === null) return 'nothing';
  return state.length <= 60 ? JSON.stringify(state) : `${JSON.stringify(state.slice(0, 60))} (${state.length} chars)`;
}

/**
 * Finds the value `found` in a key's history of values, starting at sequence number `from`. Returns its index in
 * `history.states`, or -1.
 */
function indexFrom(history: History, found: ValueOrNull, from: number): number {
  return history.states.indexOf(found, Math.max(0, from - history.first));
}

function violation(history: History, key: string, found: ValueOrNull, from: number): WriteLedgerViolation {
  const allowed = history.states.slice(Math.max(0, from - history.first));
  const fault = faultOf(history, found, allowed[0] ?? null);
  return { fault, key, found, allowed };
}

function faultOf(history: History, found: ValueOrNull, acknowledged: ValueOrNull): ViolationKind {
  if (found === null) return 'lost';
  if (!history.past.has(found) && !history.states.includes(found)) return 'invented';
  return acknowledged === null ? 'resurrected' : 'stale';
}
