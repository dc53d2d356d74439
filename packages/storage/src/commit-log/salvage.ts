/** The policy for damage found on startup: fail, or in salvage mode record a gap and continue. */
import type { DamageError } from '@torc/base/errors';

/** A damaged region that a salvage skipped. It is reported so that an operator can see which data may be missing. */
export interface SkippedDamagedRegion {
  readonly path: string;
  readonly fromBytes: number;
  readonly toBytes: number;
  /**
   * `firstBatch` to `lastBatch` number the frames lost in the damaged region: batches in the log, edits in a manifest.
   * `lastBatch` is absent if no valid frame follows the region.
   */
  readonly firstBatch: number;
  readonly lastBatch?: number;
  readonly detail: string;
}

export class StartupDamagePolicy {
  readonly salvage: boolean;
  readonly gaps: SkippedDamagedRegion[] = [];

  constructor(salvage: boolean) {
    this.salvage = salvage;
  }

  /**
   * Handles damage found during recovery. Normally it throws `error`. In salvage mode it instead records the damaged
   * region in `gaps`, using the error's location and message for any field that `gap` omits.
   */
  handle(error: DamageError, gap: Partial<SkippedDamagedRegion>): void {
    if (!this.salvage) throw error;
    const { path, offset, message } = error;
    this.gaps.push({ path, fromBytes: offset, toBytes: offset, firstBatch: 0, detail: message, ...gap });
  }
}
