/**
 * The simulator's implementation of `TestInstrumentationProbe`, the test hook in production code. It counts the
 * branches reached, randomly forces rarely taken code paths (`cruel`), and enables deliberately injected bugs.
 *
 * Each named path has its own random stream, so adding a call to `cruel` does not change the results of the other
 * calls.
 */
import { PLANTED_BUGS, type PlantedBug, type TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { SimRandom } from './random.ts';

export interface SimCoverageAndFaultProbeOptions {
  readonly random: SimRandom;
  /**
   * Probability, from 0 to 1, that the probe's `cruel` method returns true. Production code calls that method to ask
   * whether it should take a rarely used code path.
   */
  readonly cruelty: number;
  /**
   * Names of rarely taken code paths that the probe forces every time instead of at random. For tests that need a
   * particular path.
   */
  readonly always?: readonly string[];
  readonly planted?: readonly PlantedBug[];
  /** A map in which to count branches, so that several probes can share their totals. */
  readonly counts?: Map<string, number>;
}

export class SimCoverageAndFaultProbe implements TestInstrumentationProbe {
  /** How often each branch was reached. */
  readonly counts: Map<string, number>;
  /**
   * The deliberately injectable bugs whose injection points were reached in this run. A run cannot detect a bug whose
   * injection point it never reaches.
   */
  readonly asked: Set<PlantedBug> = new Set();
  readonly #random: SimRandom;
  readonly #cruelty: number;
  readonly #always: readonly string[];
  readonly #planted: ReadonlySet<PlantedBug>;
  readonly #streams: Map<string, SimRandom> = new Map();

  constructor(options: SimCoverageAndFaultProbeOptions) {
    this.counts = options.counts ?? new Map<string, number>();
    this.#random = options.random;
    this.#cruelty = options.cruelty;
    this.#always = options.always ?? [];
    this.#planted = new Set(options.planted ?? []);
    for (const bug of this.#planted) {
      if (!PLANTED_BUGS.includes(bug)) throw new RangeError(`unknown planted bug: ${bug}`);
    }
  }

  reached(branch: string): void {
    this.counts.set(branch, (this.counts.get(branch) ?? 0) + 1);
  }

  cruel(choice: string): boolean {
    let stream = this.#streams.get(choice);
    if (stream === undefined) {
      stream = this.#random.fork(choice);
      this.#streams.set(choice, stream);
    }
    return stream.chance(this.#cruelty) || this.#always.includes(choice);
  }

  planted(bug: PlantedBug): boolean {
    this.asked.add(bug);
    return this.#planted.has(bug);
  }
}
