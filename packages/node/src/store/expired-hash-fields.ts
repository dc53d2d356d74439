/** The key of a hash, with the fields that a command has found expired in it (`RunningCommand.expired`). */
import type { ByteSpan } from '@torc/collections/pages/span';
import type { Hash } from '@torc/collections/types/hash';
import { EngineKey } from '@torc/storage/key';

/** A command that has found more fields than this counts as having found all. */
const MAX_NAMES = 4096;

export class ExpiredHashFields extends EngineKey {
  /** The time at which the command read the hash. */
  readonly cutoffMs: number;
  /** Undefined if the command's result depends on all fields that have expired at `cutoffMs`. */
  names: ByteSpan[] | undefined = [];

  constructor(cutoffMs: number) {
    super();
    this.cutoffMs = cutoffMs;
  }

  /** Adds one field, or without a name all expired fields. */
  add(name: ByteSpan | undefined): void {
    if (name === undefined || this.names?.length === MAX_NAMES) this.names = undefined;
    else this.names?.push(name.copy());
  }

  /** Deletes some of the fields. Returns how many it has dealt with, which is below `maxCount` only if none is left. */
  deleteFrom(hash: Hash, maxCount: number): number {
    const names = this.names?.splice(0, maxCount);
    for (const name of names ?? []) hash.deleteIfExpired(name);
    return names?.length ?? hash.deleteExpired(maxCount);
  }
}
