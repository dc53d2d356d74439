/**
 * Checks that a job queue neither loses nor repeats an element. Every element is pushed at most once. It is then
 * popped, or moved to a list of work in progress and later removed from there.
 *
 * A pop whose outcome is unknown excuses the loss of one element. A move excuses none.
 */
export type OperationOutcome = 'applied' | 'rejected' | 'unknown';

export class JobQueueChecker {
  readonly #pushes = new Map<string, OperationOutcome>();
  readonly #popped: string[] = [];
  readonly #moved: string[] = [];
  readonly #removals = new Map<string, OperationOutcome>();
  #unknownPops = 0;
  #unknownMoves = 0;

  pushed(element: string, outcome: OperationOutcome): void {
    this.#pushes.set(element, outcome);
  }

  /** `element` is undefined if the reply had none. */
  popped(element: string | undefined, outcome: OperationOutcome): void {
    if (outcome === 'unknown') this.#unknownPops += 1;
    else if (element !== undefined) this.#popped.push(element);
  }

  moved(element: string | undefined, outcome: OperationOutcome): void {
    if (outcome === 'unknown') this.#unknownMoves += 1;
    else if (element !== undefined) this.#moved.push(element);
  }

  /** Records the one attempt to remove a moved element from the work in progress. */
  removed(element: string, outcome: OperationOutcome): void {
    this.#removals.set(element, outcome);
  }

  /** Returns the violations, given the final contents of the queue and of the list of work in progress. */
  check(waiting: readonly string[], inProgress: readonly string[]): string[] {
    const violations: string[] = [];
    const moved = new Set(this.#moved);
    // An element that a client has received from a move is expected once in the work in progress.
    const unclaimed = inProgress.filter((element) => !moved.delete(element));
    const found = new Set<string>();
    for (const element of [...this.#popped, ...this.#moved, ...waiting, ...unclaimed]) {
      if (found.has(element)) violations.push(`${element} was pushed once, but came out twice`);
      else if ((this.#pushes.get(element) ?? 'rejected') === 'rejected') violations.push(`${element} was never pushed`);
      found.add(element);
    }
    for (const element of moved) {
      if ((this.#removals.get(element) ?? 'rejected') === 'rejected') violations.push(`${element} was lost in a move`);
    }
    for (const element of inProgress) {
      if (this.#removals.get(element) === 'applied') violations.push(`${element} came back after its removal`);
    }
    if (unclaimed.length > this.#unknownMoves) {
      violations.push(`[${unclaimed.join(' ')}] were moved by ${this.#unknownMoves} moves of unknown outcome`);
    }
    const lost = [...this.#pushes].flatMap(([one, outcome]) => (outcome === 'applied' && !found.has(one) ? [one] : []));
    if (lost.length > this.#unknownPops) {
      violations.push(`[${lost.join(' ')}] were lost, with ${this.#unknownPops} pops of unknown outcome`);
    }
    return violations;
  }
}
