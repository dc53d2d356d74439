/** The interface between the primary of a command across slots, and the code that runs Redis commands. */
import type { EngineKey } from '@torc/storage/key';
import type { AcquiredRecords } from './acquired-records.ts';
import type { CommandEffects } from './command-effects.ts';

export { TRANSACTION_ABORTED } from '@torc/cluster/transactions/transaction';

export interface CrossSlotResult {
  /** See `CommandResult.reply`. */
  readonly reply: Uint8Array;
  /** Undefined if the command has failed as a whole. */
  readonly effects: CommandEffects | undefined;
  /** Whether it was killed or stopped, or has met a busy script. It must then not run again. */
  readonly isInterrupted: boolean;
  /** Whether it has run nothing, because its `watchedKey` has changed. */
  readonly hasLost: boolean;
}

/** A decoded command, transaction or script. It is run once for each transaction, until one of them ends well. */
export interface CrossSlotCommand {
  readonly db: number;
  /** A ring position in the slot to which the command was routed. */
  readonly position: number;
  /** The keys that the command names. A script may use others too. */
  readonly keys: readonly EngineKey[];
  /** The first key that an EXEC watches. It is in the primary slot. */
  readonly watchedKey: EngineKey | undefined;
  readonly hasScripts: boolean;
  /** Whether it only reads, watches nothing, and will probably need no more than the records of `keys`. */
  readonly isSimpleRead: boolean;
  /** Whether it has turned out to need a long run. */
  readonly isLong: boolean;
  /** Whether its script has run so long that other commands no longer wait for it. */
  readonly isBusy: boolean;
  /**
   * Acquires the records that it needs, and changes nothing. `isContended` says whether other commands compete for its
   * first key. Throws `TRANSACTION_ABORTED`.
   */
  run(records: AcquiredRecords, isContended: boolean): Promise<CrossSlotResult>;
}
