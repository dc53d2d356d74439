/**
 * Decides what a node does when a member of another ring expects a member with its name at its address. The node may
 * be that member on a new disk, or an unrelated store. See `docs/internals/protocols/join.md#a-lost-founder`.
 */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';

/** For how long after its creation a store may be taken for the replacement of a lost disk. */
export const NEW_STORE_MS: number = 60 * 60 * 1000;

export interface CalledStore {
  /** The time since this process created the store. `undefined` if the directory already had one. */
  readonly ageMs: number | undefined;
  /** Whether the caller has peer credentials, or could stop the node in another way. */
  readonly trustsCaller: boolean;
}

export class RingCallPolicy {
  readonly #neverStops: boolean;

  constructor(probe: TestInstrumentationProbe) {
    this.#neverStops = probe.planted('grown-node-serves-alone');
  }

  /** A store that is not stopped only logs the call. */
  stops({ ageMs, trustsCaller }: CalledStore): boolean {
    return trustsCaller && ageMs !== undefined && ageMs < NEW_STORE_MS && !this.#neverStops;
  }
}
