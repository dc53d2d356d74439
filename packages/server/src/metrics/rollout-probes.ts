/** The verdicts of `/caught-up` and `/can-stop`. Each is the reason for a 503, or `undefined` for a 200. */
import type { RingApi } from '@torc/node/admin/ring-api';
import type { RolloutStatus } from '@torc/node/admin/rollout';
import type { Observed } from './observation.ts';

export class RolloutProbes {
  readonly #observed: Observed;
  #survey: Promise<RolloutStatus> | undefined;

  constructor(observed: Observed) {
    this.#observed = observed;
  }

  async whyNotCaughtUp(): Promise<string | undefined> {
    const { ring } = this.#observed;
    if (ring === undefined) return undefined;
    if (!ring.isReady) return 'it is not ready';
    const { behind } = await this.#status(ring);
    return behind === 0 ? undefined : `${behind} of its replicas are behind or have no leader`;
  }

  async whyNeeded(): Promise<string | undefined> {
    const { ring } = this.#observed;
    // A member whose disk the others have not accepted is part of no majority.
    if (ring?.recoveryStatus !== 'sound') return undefined;
    const { needed } = await this.#status(ring);
    return needed === 0 ? undefined : `${needed} partitions have no majority without it`;
  }

  /** A survey asks every member, so concurrent requests share one. */
  #status(ring: RingApi): Promise<RolloutStatus> {
    this.#survey ??= ring.rolloutStatus().finally(() => (this.#survey = undefined));
    return this.#survey;
  }
}
