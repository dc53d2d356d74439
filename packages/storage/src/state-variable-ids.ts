/**
 * The numeric ids of the state variables that a node persists in its storage engine. The ids are part of the on-disk
 * format, and are never reused. They are defined in the storage package so that the tools that inspect data files can
 * show the variables by name.
 */
export const STATE_HLC_STAMP_CEILING = 1;
export const STATE_BOOT_COUNT = 2;
export const STATE_VERSION_VECTOR_ACTOR_ID = 3;
/**
 * Id of the persisted variable that holds the wall-clock time used for key expiry. Expiry cannot use the persisted
 * upper bound of the hybrid logical clock (`STATE_HLC_STAMP_CEILING`) instead, because after a quick restart that bound
 * is still in the future.
 */
export const STATE_EXPIRY_CLOCK_MS = 4;
/**
 * Id of a persisted variable of the hybrid logical clock. The clock does not advance to a peer's timestamp if that
 * timestamp is too far in the future. This variable holds an upper bound on all such timestamps that the node has
 * received.
 */
export const STATE_MAX_PEER_HLC_STAMP = 5;
/**
 * This id and the next three record where the commit log ended at a clean shutdown
 * (`commit-log/clean-shutdown-marker.ts`). They are stored only in the manifest, and only until the next startup.
 */
export const STATE_LOG_END_SEGMENT = 6;
export const STATE_LOG_END_BYTE_OFFSET = 7;
export const STATE_LOG_END_BATCH_NUMBER = 8;
export const STATE_LOG_END_CHECKSUM = 9;
/**
 * The first log segment that is retained although recovery no longer needs it (`maintenance/log-retention.ts`). Stored
 * only in the manifest.
 */
export const STATE_FIRST_RETAINED_SEGMENT = 10;
/** 1 while the directory may hold keys from before a change of their database's layout, and otherwise 0. */
export const STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS = 11;
/** The time at which `torc backup create` last reported a complete backup to this node, in ms since 1970. */
export const STATE_LAST_BACKUP_MS = 12;
/** The number by which backups recognize the store that this node belongs to, or 0 before its first backup. */
export const STATE_STORE_ID = 13;
/**
 * The last boot that the record of database uses accounts for. Earlier releases do not advance it, which reveals that
 * one of them has run.
 */
export const STATE_LAST_BOOT_THAT_RECORDED_DB_USE = 14;
/** The last switch of a database's layout in which this directory took part, and how far it got. */
export const STATE_SHARDING_LAYOUT_SWITCH_PROGRESS = 15;
/** The flags `--maxmemory` and `--maxmemory-policy` (as an index) of the last start, to detect a changed flag. */
export const STATE_MAXMEMORY_FLAG = 16;
export const STATE_MAXMEMORY_POLICY_FLAG = 17;
/** Which of these two flags were given (`docs/internals/formats/commit-log.md`). Release 0.3 did not record it. */
export const STATE_MAXMEMORY_FLAGS_GIVEN = 18;
/**
 * When a member found that it had lost the only replica of some partitions, in ms since 1970, and their number. Both
 * are 0 once the operator has accepted the loss.
 */
export const STATE_DATA_LOSS_MS = 19;
export const STATE_DATA_LOSS_PARTITIONS = 20;
/** The number of the last loss of writes that a member has learned of in its ring (`loss-numbers.ts`). */
export const STATE_LAST_LOSS_IN_RING = 21;
/** The number of the last loss that a start has found. This id and the next are stored only in the manifest. */
export const STATE_LAST_LOSS_AT_START = 22;
/** Present if the node was last started with `--sync-every`. */
export const STATE_SYNCS_PERIODICALLY = 23;
/** The number of the last loss after which the node has invalidated the cursors of all change feeds. */
export const STATE_LAST_LOSS_WITH_RENEWED_FEEDS = 24;
/** 1 from a salvage or a discarded block until the node has marked its search indexes for a new build. */
export const STATE_INDEX_ROWS_IN_DOUBT = 25;
/** The record of a member that was restored from a copy of its directory. All are 0 if there is none. */
export const STATE_RESTORE_MS = 32;
export const STATE_RESTORE_COPY_MS = 33;
export const STATE_RESTORE_HORIZON_MS = 34;
export const STATE_RESTORE_EPOCH = 35;
export const STATE_RESTORE_DROPPED_INTENTS = 36;
export const STATE_RESTORE_DROPPED_REPLICAS = 37;
export const STATE_RESTORE_PLACEMENT_HASH = 38;
/** While `torc backup restore` is unfinished: the start time of its backup in ms, and one bit for each database. */
export const STATE_RESTORING_BACKUP_MS = 39;
export const STATE_RESTORING_DATABASES = 40;
export const STATE_RESTORING_SINCE_MS = 41;
/** The latest time that `torc backup follow` has reported to this node as restorable, in ms since 1970. */
export const STATE_LAST_RECOVERY_POINT_MS = 42;
/** For each kind of ring-wide settings, a digest of the last version that every member has confirmed to this one. */
export const STATE_CONFIRMED_LEVELS = 48;
export const STATE_CONFIRMED_EVICTION = 49;
export const STATE_CONFIRMED_USERS = 50;
export const STATE_CONFIRMED_FUNCTIONS = 51;
export const STATE_CONFIRMED_INDEXES = 52;
