/**
 * Runs the work of a key lock (`key-lock.ts`) in slices, and yields to the event loop between them. Long commands, long
 * scripts and the relocation of collections all run this way.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { WorkMemory } from '../memory/work-memory.ts';
import { sleep } from '../time/sleep.ts';
import type { KeyLock } from './key-lock.ts';
import { CollectionPageBuilder, type CollectionPageBuilderHost } from './collection-page-builder.ts';

/** A slice ends after this time, or after this many calls of `slice` and yields. */
const SLICE_MS = 2;
const SLICE_STEPS = 256;

/** Thrown instead of running a slice if the lock is no longer valid. */
export const KEY_LOCK_NO_LONGER_HELD_ERROR: Error = new Error('the key lock of a long run has ended');

type Steps = Generator<void, void, void>;

export class KeyLockTimeSlicer {
  readonly #node: CollectionPageBuilderHost;
  readonly #clock: Clock;
  readonly #lock: KeyLock;
  /** The simulator makes slices tiny, so that faults can fall between them. */
  readonly #isTiny: boolean;
  #builder: CollectionPageBuilder | undefined;
  /** Reports the memory of the work, and returns a promise if it must wait before it grows further. */
  #reportMemory: (() => Promise<void> | undefined) | undefined;
  #sliceMs = 0;
  #sliceSteps = 0;

  constructor(node: CollectionPageBuilderHost, clock: Clock, lock: KeyLock) {
    this.#node = node;
    this.#clock = clock;
    this.#lock = lock;
    this.#isTiny = node.probe.cruel('tiny-slices');
  }

  /** Makes `pause` store the pages of new collections. That invalidates savepoints, so the work must not need any. */
  storePagesEarly(): void {
    this.#builder = new CollectionPageBuilder(this.#node, this.#clock, this.#lock, this.#isTiny);
  }

  /** Counts the lock's memory and `replyBytes` as work in progress. `pause` then waits until they may grow. */
  countMemory(workMemory: WorkMemory, replyBytes: () => number): void {
    const lock = this.#lock;
    const holding = workMemory.execution.growingHolding();
    void lock.ended.then(() => holding.release());
    this.#reportMemory = () => {
      if (lock.end === undefined) holding.set(lock.writes.heldBytes + replyBytes());
      return holding.mayGrow ? undefined : new Promise((resolve) => workMemory.whenMayGrow(holding, resolve));
    };
  }

  /**
   * Runs a generator to its end. A read that needs the disk normally throws, and its command starts again. That would
   * end the generator and lose its progress, so each slice runs in `withLoaded`, where such a read blocks instead.
   */
  async run(steps: Steps): Promise<void> {
    for (let isDone = false; !isDone;) {
      if (this.isSliceOver) await this.pause();
      isDone = this.#node.engine.withLoaded(() => this.slice(() => steps)) === undefined;
    }
  }

  /** Calls `start`, and runs its generator until the slice is over. Returns the generator unless it has ended. */
  slice(start: () => Steps | undefined): Steps | undefined {
    this.requireLock();
    const clock = this.#clock;
    let steps: Steps | undefined;
    let lastMs = clock.monotonicMs();
    this.#lock.run(() => {
      steps = start();
      do {
        if (steps?.next().done === true) steps = undefined;
        const nowMs = clock.monotonicMs();
        this.#sliceMs += nowMs - lastMs;
        this.#sliceSteps += 1;
        lastMs = nowMs;
      } while (steps !== undefined && !this.isSliceOver);
    });
    return steps;
  }

  get isSliceOver(): boolean {
    const maxSteps = this.#isTiny ? 2 : SLICE_STEPS;
    return this.#sliceSteps >= maxSteps || this.#sliceMs >= SLICE_MS || this.#builder?.isEntryFull() === true;
  }

  /** Waits until the next slice may begin. */
  async pause(): Promise<void> {
    await this.#builder?.storePages();
    const room = this.#reportMemory?.();
    if (room !== undefined) await room;
    await (this.#isTiny ? sleep(this.#clock, 1) : this.#node.engine.pause());
    this.#sliceMs = 0;
    this.#sliceSteps = 0;
  }

  requireLock(): void {
    if (!this.#lock.isValid) throw KEY_LOCK_NO_LONGER_HELD_ERROR;
  }
}
