/** A map whose keys are request ids. It builds no strings. */
import { type ChainedEntry, ChainedTable } from '@torc/base/chained-table';
import type { RequestId } from './messages.ts';

interface Entry<Value> extends ChainedEntry<Entry<Value>> {
  readonly id: RequestId;
  value: Value;
}

export class RequestIdMap<Value> {
  readonly #table = new ChainedTable<Entry<Value>>();

  get size(): number {
    return this.#table.size;
  }

  get(id: RequestId): Value | undefined {
    return this.#find(id)?.value;
  }

  set(id: RequestId, value: Value): void {
    const entry = this.#find(id);
    if (entry === undefined) this.#table.add({ hash: hashOf(id), next: undefined, id, value });
    else entry.value = value;
  }

  delete(id: RequestId): void {
    const entry = this.#find(id);
    if (entry !== undefined) this.#table.delete(entry);
  }

  /** Returns the values in no particular order. */
  values(): Value[] {
    return this.#table.entries().map(({ value }) => value);
  }

  #find(id: RequestId): Entry<Value> | undefined {
    for (let entry = this.#table.chainOf(hashOf(id)); entry !== undefined; entry = entry.next)
      if (entry.id.count === id.count && entry.id.node === id.node && entry.id.boot === id.boot) return entry;
    return undefined;
  }
}

/** The result has 30 bits, so that V8 stores it without a box. */
function hashOf({ node, boot, count }: RequestId): number {
  return (count ^ (node << 20) ^ (boot << 12)) & 0x3fff_ffff;
}
