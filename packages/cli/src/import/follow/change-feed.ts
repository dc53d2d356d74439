/**
 * The interface through which `--follow` copies the source, and then applies its changes to the target. It is
 * implemented with replication (`ReplicationFeed`) and with keyspace notifications (`NotificationFeed`).
 */
import type { Reply } from '@torc/wire/resp/reply';
import type { DatabaseMap } from '../database-map.ts';
import type { KeyFilter } from '../key-filter.ts';
import type { KeyWriter } from '../key-writer.ts';
import { infoField } from '../reply-fields.ts';
import type { RdbEventBatches, ReadProgress } from '../source/source.ts';
import type { ImportTally } from '../tally.ts';
import type { TargetDatabaseChecker } from '../target/target-database-checker.ts';
import type { ImportTarget } from '../target/target.ts';

/** The components that write to the target. The initial copy and the later changes share them. */
export interface FollowTarget {
  readonly target: ImportTarget;
  readonly map: DatabaseMap;
  readonly databases: TargetDatabaseChecker;
  readonly filter: KeyFilter;
  readonly writer: KeyWriter;
  readonly tally: ImportTally;
  readonly note: (line: string) => void;
}

/** The state of the source at one moment. */
export interface SourcePosition {
  /** See `writeCounterOf`. */
  readonly writeCounter: string | undefined;
  /** Whether the target has applied all changes up to this position. */
  isReached(): boolean;
}

export interface ChangeFeed {
  readonly changeCount: number;
  /** The number of changes so far that were certainly made by a client, and not by expiry. */
  readonly writeCount: number;
  /** False while it is unknown whether the source reports its changes at all. */
  readonly isWorking: boolean;
  /** For the status line, such as "lag 4 KiB". */
  readonly lagText: string;
  /** Reads all keys. Every change made after this copy has started is delivered by `apply`. */
  firstCopy(progress: ReadProgress, stop: AbortSignal): RdbEventBatches;
  /** Applies changes until `close`. */
  apply(): Promise<void>;
  /**
   * Fetches the source's current position. `isLast` marks the final poll before the import ends. Throws a
   * `SourceConnectionError` if the source cannot be reached.
   */
  poll(isLast: boolean): Promise<SourcePosition>;
  close(): void;
}

/**
 * Returns the source's write counter from INFO. The counter reveals deletions by clients, which a feed cannot tell from
 * expiries. Returns `undefined` for a replica, whose counter includes expiries too.
 */
export function writeCounterOf(info: Reply): string | undefined {
  return infoField(info, 'role') === 'master' ? infoField(info, 'rdb_changes_since_last_save') : undefined;
}
