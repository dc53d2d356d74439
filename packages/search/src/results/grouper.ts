/**
 * Groups records and reduces each group. A partition sends the state of its reducers instead of their results, because
 * averages and distinct counts cannot be merged. A partial record is a group's keys, followed for each reducer by its
 * total, its count, the number of its distinct values, and those values.
 */
import type { Steps } from '@torc/json/steps';
import { refuse } from '../errors.ts';
import { MAX_RESULTS } from '../limits.ts';
import { asNumber, type Value } from '../values.ts';
import { MemoryLimit, NAME_SLOT, type ResultRecord } from './record.ts';

export const REDUCERS = ['COUNT', 'COUNT_DISTINCT', 'SUM', 'MIN', 'MAX', 'AVG'] as const;

/** The slot that a step reads in each record, and the slot that it writes in the group's record. */
export interface Transfer {
  readonly from: number;
  readonly to: number;
}

export interface Reducer extends Transfer {
  readonly name: (typeof REDUCERS)[number];
}

export interface Grouping {
  readonly kind: 'group';
  readonly keys: readonly Transfer[];
  readonly reducers: readonly Reducer[];
}

interface Group {
  readonly keys: readonly Value[];
  readonly tallies: readonly Tally[];
}

export class Grouper {
  readonly #grouping: Grouping;
  readonly #groups = new Map<string, Group>();
  readonly #memory = new MemoryLimit();

  constructor(grouping: Grouping) {
    this.#grouping = grouping;
  }

  add(record: ResultRecord): void {
    const { tallies } = this.#groupOf(this.#grouping.keys.map(({ from }) => record[from] ?? null));
    for (const tally of tallies) tally.add(record[tally.reducer.from]);
  }

  *partial(): Generator<ResultRecord, void, void> {
    for (const { keys, tallies } of this.#groups.values())
      yield [...keys, ...tallies.flatMap((tally) => tally.state())];
  }

  merge(partial: ResultRecord): void {
    let at = this.#grouping.keys.length;
    for (const tally of this.#groupOf(partial.slice(0, at)).tallies) at = tally.merge(partial, at);
  }

  *finish(): Steps<ResultRecord[]> {
    const records: ResultRecord[] = [];
    for (const [name, { keys, tallies }] of this.#groups) {
      const record: ResultRecord = [];
      record[NAME_SLOT] = name;
      for (const [index, { to }] of this.#grouping.keys.entries()) record[to] = keys[index];
      for (const tally of tallies) record[tally.reducer.to] = tally.result();
      records.push(record);
      yield;
    }
    return records;
  }

  #groupOf(keys: readonly Value[]): Group {
    // The name is a copy of all keys, which may share one long string.
    new MemoryLimit().add(keys);
    const name = keys.map((key) => (typeof key === 'string' ? `${key.length}:${key}` : `${key};`)).join('');
    let group = this.#groups.get(name);
    if (group === undefined) {
      if (this.#groups.size === MAX_RESULTS) refuse(`GROUPBY has more than ${MAX_RESULTS} groups: narrow the query`);
      group = { keys, tallies: this.#grouping.reducers.map((reducer) => new Tally(reducer, this.#memory)) };
      this.#memory.add([name, ...keys, ...group.tallies.flatMap((tally) => tally.state())]);
      this.#groups.set(name, group);
    }
    return group;
  }
}

/** The state of one reducer in one group. Arithmetic skips the values that are not numbers. */
class Tally {
  readonly reducer: Reducer;
  readonly #memory: MemoryLimit;
  #total: number;
  #count = 0;
  #distinct: Set<Value> | undefined;

  constructor(reducer: Reducer, memory: MemoryLimit) {
    this.reducer = reducer;
    this.#memory = memory;
    const { name } = reducer;
    this.#total = name === 'MIN' ? Number.POSITIVE_INFINITY : name === 'MAX' ? Number.NEGATIVE_INFINITY : 0;
  }

  add(value: Value): void {
    if (this.reducer.name === 'COUNT_DISTINCT') return this.#addDistinct(value);
    const number = this.reducer.name === 'COUNT' ? 1 : asNumber(value);
    if (number !== undefined) this.#combine(number, 1);
  }

  state(): Value[] {
    return [this.#total, this.#count, this.#distinct?.size ?? 0, ...(this.#distinct ?? [])];
  }

  /** Adds the state that begins at `start`, and returns its end. */
  merge(partial: ResultRecord, start: number): number {
    this.#combine(partial[start] as number, partial[start + 1] as number);
    const end = start + 3 + (partial[start + 2] as number);
    for (const value of partial.slice(start + 3, end)) this.#addDistinct(value);
    return end;
  }

  result(): number {
    if (this.reducer.name === 'COUNT_DISTINCT') return this.#distinct?.size ?? 0;
    return this.reducer.name === 'AVG' ? this.#total / this.#count : this.#total;
  }

  #combine(total: number, count: number): void {
    if (this.reducer.name === 'MIN') this.#total = Math.min(this.#total, total);
    else if (this.reducer.name === 'MAX') this.#total = Math.max(this.#total, total);
    else this.#total += total;
    this.#count += count;
  }

  #addDistinct(value: Value): void {
    this.#distinct ??= new Set();
    if (value === undefined || value === null || this.#distinct.has(value)) return;
    this.#memory.add([value]);
    this.#distinct.add(value);
  }
}
