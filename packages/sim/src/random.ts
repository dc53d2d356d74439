/**
 * The simulator's random number generator: sfc32 (Chris Doty-Humphrey, PractRand). `fork` creates a child generator
 * with a label. A stream of numbers is identified by the seed and the labels of the forks that led to it.
 *
 * 1. The same seed and labels give the same stream, however many numbers the parent has produced. `fork` derives the
 *    child from the parent's fixed key, not from its current state.
 * 2. The generator uses no outside input, such as the clock or `Math.random`.
 *
 * Caveat: two consumers that fork the same parent with the same label get identical streams.
 */
import { assert } from '@torc/base/assert';
import { mix32 } from '@torc/base/hash';
import { type Random, AbstractRandomGenerator } from '@torc/base/ports/random';

/** Four 32-bit words that identify a stream of random numbers. They are also the generator's initial state. */
export type RandomStreamKey = readonly [number, number, number, number];

export class SimRandom extends AbstractRandomGenerator implements Random {
  readonly #key: RandomStreamKey;
  #a: number;
  #b: number;
  #c: number;
  #counter: number;

  constructor(seed: number | string | RandomStreamKey) {
    super();
    this.#key = typeof seed === 'object' ? seed : absorb(INITIAL_KEY, String(seed));
    [this.#a, this.#b, this.#c, this.#counter] = this.#key;
    for (let round = 0; round < 12; round++) this.uint32();
  }

  uint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  fork(label: string): SimRandom {
    return new SimRandom(absorb(this.#key, label));
  }

  /** True with the given probability. */
  chance(probability: number): boolean {
    return probability > 0 && this.fraction() < probability;
  }

  /** Returns a random element of a non-empty list. */
  pick<T>(from: readonly T[]): T {
    assert(from.length > 0, 'random.pick: nothing to pick from');
    return from[this.below(from.length)] as T;
  }
}

const INITIAL_KEY: RandomStreamKey = [0x9e3779b9, 0x243f6a88, 0xb7e15162, 0x6a09e667];

/**
 * Derives the key (seed) of a child random stream by hashing `label` into the parent's key. The label's length is
 * hashed too, so that the labels `a` and then `b` give a different key than the single label `ab`.
 */
function absorb(key: RandomStreamKey, label: string): RandomStreamKey {
  let [a, b, c, d] = key;
  for (let i = 0; i <= label.length; i++) {
    const unit = i < label.length ? label.charCodeAt(i) : label.length ^ 0x5bf03635;
    a = b ^ Math.imul(a ^ unit, 0x85ebca6b);
    b = c ^ Math.imul(b ^ unit, 0xc2b2ae35);
    c = d ^ Math.imul(c ^ unit, 0x27d4eb2f);
    d = a ^ Math.imul(d ^ unit, 0x165667b1);
    a = (a << 13) | (a >>> 19);
    c = (c << 7) | (c >>> 25);
  }
  return [mix32(a ^ c) | 0, mix32(b ^ d ^ a) | 0, mix32(c ^ b) | 0, mix32(d ^ a ^ c) | 0];
}
