/**
 * A map for short-lived values under rising numbers. A `Map` that keeps changing links each outgrown table to the next,
 * so one table in the old generation keeps all later values alive: collecting those took a third of forwarding.
 */
export class SerialMap<T> {
  size = 0;
  readonly #values: (T | undefined)[] = [];
  /** The number of `#values[0]`, and the lowest that may have a value. */
  #base = 0;
  #first = 0;

  get(serial: number): T | undefined {
    return serial < this.#first ? undefined : this.#values[serial - this.#base];
  }

  /** `serial` is higher than all before. */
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

  /** Oldest first. `visit` may add and take. */
  forEach(visit: (value: T, serial: number) => void): void {
    for (let serial = this.#first; serial < this.#base + this.#values.length; serial += 1) {
      const value = this.get(serial);
      if (value !== undefined) visit(value, serial);
    }
  }
}
