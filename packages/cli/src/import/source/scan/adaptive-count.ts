/**
 * An adaptive batch size. It starts small, and at most doubles each time until a batch's replies total `targetBytes`.
 */
export interface CountLimits {
  readonly first: number;
  readonly max: number;
  readonly targetBytes: number;
}

export class AdaptiveCount {
  count: number;
  readonly #limits: CountLimits;

  constructor(limits: CountLimits) {
    this.#limits = limits;
    this.count = limits.first;
  }

  /** Adjusts `count` after a batch of `itemCount` items whose replies totalled `sizeBytes`. */
  observe(itemCount: number, sizeBytes: number): void {
    const { max, targetBytes } = this.#limits;
    const fitting = sizeBytes === 0 ? max : Math.floor((targetBytes * itemCount) / sizeBytes);
    this.count = Math.max(1, Math.min(fitting, 2 * this.count, max));
  }
}
