/** The known part of a remote collection's tree of pages. It finds the pages that are worth reading ahead. */

/** Stands for the collection's head, which is the root of the tree. */
export const HEAD = -1;

export class PageTree {
  /** Has an entry for the head, and for each page that has been fetched. */
  readonly #children = new Map<number, number[]>();
  readonly #parents = new Map<number, number>();
  /** Pages whose whole subtree has been fetched. */
  readonly #complete = new Set<number>();

  constructor(childrenOfHead: readonly number[]) {
    this.#link(HEAD, childrenOfHead);
  }

  /** Adds a fetched page. One without a known parent, such as the top of a detached subtree, goes below the head. */
  add(page: number, children: readonly number[]): void {
    if (!this.#parents.has(page)) this.#link(HEAD, [page]);
    this.#link(page, children);
  }

  /** Returns up to `count` pages that have not been fetched, nearest first. A scan may go in either direction. */
  missingNear(start: number, count: number): number[] {
    const found: number[] = [];
    this.#collect(start, found, count);
    for (let page = start; page !== HEAD && found.length < count;) {
      const parent = this.#parents.get(page) ?? HEAD;
      const siblings = this.#children.get(parent) ?? [];
      const at = siblings.indexOf(page);
      for (let distance = 1; distance <= siblings.length && found.length < count; distance += 1) {
        if (at + distance < siblings.length) this.#collect(siblings[at + distance] as number, found, count);
        if (at >= distance) this.#collect(siblings[at - distance] as number, found, count);
      }
      page = parent;
    }
    return found;
  }

  /** A page keeps its first parent, so damaged references cannot form a cycle. */
  #link(parent: number, pages: readonly number[]): void {
    const children = this.#children.getOrInsert(parent, []);
    for (const page of pages) {
      if (this.#parents.has(page)) continue;
      this.#parents.set(page, parent);
      children.push(page);
    }
  }

  #collect(page: number, found: number[], count: number): void {
    if (found.length >= count || this.#complete.has(page)) return;
    const children = this.#children.get(page);
    if (children === undefined) return void found.push(page);
    const foundBefore = found.length;
    for (const child of children) this.#collect(child, found, count);
    if (children.length > 0 && found.length === foundBefore) this.#complete.add(page);
  }
}
