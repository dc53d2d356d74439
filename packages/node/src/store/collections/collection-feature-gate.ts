/** Decides whether a node may create collections. A ring may not while a member might run an older release. */
import { Refusal } from '@torc/base/errors';

export interface CollectionFeatureGatePolicy {
  /** Explains to a client why the gate is closed. */
  readonly refusal: string;
  /** Returns a short pause if the gate is about to open. The caller then checks again. */
  wait(): Promise<void> | undefined;
}

export class CollectionFeatureGate {
  /** Undefined while the gate is open, as it always is on a standalone node. */
  keeper: CollectionFeatureGatePolicy | undefined;

  /** Throws a `Refusal` if the gate is closed. */
  require(): void {
    if (this.keeper !== undefined) throw new Refusal('unsupported', this.keeper.refusal);
  }
}
