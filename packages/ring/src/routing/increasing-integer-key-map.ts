/**
 * A map for short-lived values with increasing integer keys. It replaces `Map`, which in V8 links each outgrown hash
 * table to its successor. Once one such table reaches the old generation, it keeps all later values alive until a major
 * garbage collection. That cost a third of the time spent on forwarding commands.
 */
export class IncreasingIntegerKeyMap<T> {
  size = 0;
  readonly #values: (T | undefined)[] = [];
  /**
   * The key whose value is stored at index 0 of `#values`. The next field, `#first`, is a lower bound on the keys that
   * are still in the map.
   */
  #base = 0;
  #first = 0;

  get(serial: number): T | undefined {
    return serial < this.#first ? undefined : this.#values[serial - this.#base];
  }

  /** Adds a value under the key `serial`, which must be greater than all earlier keys. */
  add(serial: number, value: T): void {
    const values = this.#values;
    if (this.size === 0) this.#first = serial;
    if (this.#first - this.#base > Math.max(values.length / 2, 1024)) {
      values.splice(0, this.#first - this.#base);
      this.#base = this.#first;
    }
    while (values.length < serial - this.#base) values.push(undefined);
    values.push(value);
    this.size += 1;
  }

  take(serial: number): T | undefined {
    const value = this.get(serial);
    if (value === undefined) return undefined;
    this.#values[serial - this.#base] = undefined;
    this.size -= 1;
    while (this.size > 0 && this.get(this.#first) === undefined) this.#first += 1;
    return value;
  }

  /** Visits the values, oldest first. `visit` may call `add` and `take`. */
  forEach(visit: (value: T, serial: number) => void): void {
    for (let serial = this.#first; this.size > 0 && serial < this.#base + this.#values.length; serial += 1) {
      const value = this.get(serial);
      if (value !== undefined) visit(value, serial);
    }
  }
}
