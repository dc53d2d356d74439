/**
 * Implements `table.sort` as a quicksort with a median-of-three pivot. The sort is not stable, so it makes the same
 * comparisons as Lua's: items that compare equal then end up in the same order as in Redis.
 */
import type { Arguments } from '../runtime/host-function.ts';
import { lessThan } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { LuaTable } from '../runtime/table.ts';
import {
  firstResultOf,
  isTruthy,
  NO_VALUES,
  type LuaFunction,
  type CallResults,
  type Value,
} from '../runtime/values.ts';
import { rawSet } from './raw-access.ts';

export function sort(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const sorter = new Sorter(runtime, table, args.values[1] === undefined ? undefined : args.callback(1));
  const caller = runtime.enterHostFrame();
  const isOrderValid = sorter.sort();
  runtime.frame = caller;
  if (!isOrderValid) throw runtime.error('invalid order function for sorting');
  return NO_VALUES;
}

class Sorter {
  readonly #runtime: Runtime;
  readonly #table: LuaTable;
  readonly #comparator: LuaFunction | undefined;

  constructor(runtime: Runtime, table: LuaTable, comparator: LuaFunction | undefined) {
    this.#runtime = runtime;
    this.#table = table;
    this.#comparator = comparator;
  }

  /** Returns false if the comparator contradicted itself. */
  sort(): boolean {
    const pending: [low: number, high: number][] = [[1, this.#runtime.lengthOf(this.#table)]];
    for (let range = pending.pop(); range !== undefined; range = pending.pop()) {
      const [low, high] = range;
      if (low >= high) continue;
      if (this.#isLessAt(high, low)) this.#swap(low, high);
      if (high - low === 1) continue;
      const middle = Math.floor((low + high) / 2);
      if (this.#isLessAt(middle, low)) this.#swap(middle, low);
      else if (this.#isLessAt(high, middle)) this.#swap(middle, high);
      if (high - low === 2) continue;
      const pivot = this.#partition(low, middle, high);
      if (pivot === undefined) return false;
      // The smaller side is sorted first, which bounds the number of pending ranges.
      if (pivot - low < high - pivot) pending.push([pivot + 1, high], [low, pivot - 1]);
      else pending.push([low, pivot - 1], [pivot + 1, high]);
    }
    return true;
  }

  /** Returns the final index of the item at `middle`, or `undefined` if a scan left the range. */
  #partition(low: number, middle: number, high: number): number | undefined {
    const table = this.#table;
    const pivot = table.get(middle);
    this.#swap(middle, high - 1);
    let up = low;
    let down = high - 1;
    for (;;) {
      for (up += 1; this.#isLess(table.get(up), pivot); up += 1) if (up > high) return undefined;
      for (down -= 1; this.#isLess(pivot, table.get(down)); down -= 1) if (down < low) return undefined;
      if (down < up) break;
      this.#swap(up, down);
    }
    this.#swap(high - 1, up);
    return up;
  }

  #isLessAt(a: number, b: number): boolean {
    return this.#isLess(this.#table.get(a), this.#table.get(b));
  }

  #isLess(a: Value, b: Value): boolean {
    this.#runtime.spend(1);
    if (this.#comparator === undefined) return lessThan(this.#runtime, a, b);
    return isTruthy(firstResultOf(this.#comparator.invoke([a, b])));
  }

  #swap(a: number, b: number): void {
    const first = this.#table.get(a);
    rawSet(this.#runtime, this.#table, a, this.#table.get(b));
    rawSet(this.#runtime, this.#table, b, first);
  }
}
