/** A map whose keys are request ids. It builds no strings, and relies on the ids coming from few runs of nodes. */
import type { RequestId } from './messages.ts';

interface Origin<Value> {
  readonly node: number;
  readonly boot: number;
  /** Never empty. */
  readonly byCount: Map<number, Value>;
}

export class RequestIdMap<Value> {
  #origins: Origin<Value>[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: RequestId): Value | undefined {
    return this.#originOf(id)?.byCount.get(id.count);
  }

  set(id: RequestId, value: Value): void {
    let origin = this.#originOf(id);
    if (origin === undefined) this.#origins.push((origin = { node: id.node, boot: id.boot, byCount: new Map() }));
    const before = origin.byCount.size;
    this.#size += origin.byCount.set(id.count, value).size - before;
  }

  delete(id: RequestId): void {
    const origin = this.#originOf(id);
    if (origin?.byCount.delete(id.count) !== true) return;
    this.#size -= 1;
    if (origin.byCount.size === 0) this.#origins = this.#origins.filter((other) => other !== origin);
  }

  /** The order is that of insertion only among the ids of one run of a node. */
  *values(): Generator<Value> {
    for (const { byCount } of this.#origins) yield* byCount.values();
  }

  #originOf({ node, boot }: RequestId): Origin<Value> | undefined {
    for (const origin of this.#origins) if (origin.boot === boot && origin.node === node) return origin;
    return undefined;
  }
}
