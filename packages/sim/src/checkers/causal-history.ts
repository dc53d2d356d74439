/**
 * The true causal history of one key: each write and its context, recorded independently of the store. The store's
 * version vectors are checked against it.
 *
 * A version is superseded only by a write whose writer had seen it. A version that no later writer had seen must remain
 * as a sibling.
 */
import type { Dot } from '@torc/base/record/dot';

/** The ids (dots) of the writes that a client or replica has seen, including their whole causal past. */
export type SeenWriteIds = ReadonlySet<string>;

export function formatDot(dot: Dot): string {
  return `${dot.actor}@${dot.stamp}`;
}

export class CausalHistory {
  /** Maps each write's id to the ids of the writes that its writer had seen. */
  readonly #contexts = new Map<string, SeenWriteIds>();
  readonly violations: string[] = [];

  /**
   * Records a write. `dot` is its unique id (node and timestamp), and `context` holds the writes that its writer had
   * seen.
   */
  wrote(dot: Dot, context: SeenWriteIds): void {
    const name = formatDot(dot);
    if (this.#contexts.has(name)) this.violations.push(`the dot ${name} was assigned twice`);
    this.#contexts.set(name, context);
  }

  /** Returns the given write ids, plus the ids of all writes that their writers had seen. */
  closure(dots: Iterable<string>): Set<string> {
    const seen = new Set<string>();
    for (const name of dots) {
      seen.add(name);
      for (const earlier of this.#contexts.get(name) ?? []) seen.add(earlier);
    }
    return seen;
  }

  /** Returns the versions in `seen` that no other write in `seen` supersedes. */
  current(seen: SeenWriteIds): Set<string> {
    const current = new Set(seen);
    for (const name of seen) for (const earlier of this.#contexts.get(name) ?? []) current.delete(earlier);
    return current;
  }

  /**
   * Checks the concurrent versions (siblings) stored by a replica that has received the writes in `seen`. They must
   * include every one of those writes that no other supersedes.
   */
  check(where: string, seen: SeenWriteIds, siblings: readonly { readonly dot: Dot }[]): void {
    const shown = new Set(siblings.map((sibling) => formatDot(sibling.dot)));
    for (const name of this.current(seen)) {
      if (!shown.has(name)) this.violations.push(`${where} lost ${name}, although no later writer had seen it`);
    }
    for (const name of shown) {
      if (!this.#contexts.has(name)) this.violations.push(`${where} shows ${name}, which was never written`);
    }
  }
}
