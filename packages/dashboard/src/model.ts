/**
 * The JSON that a node sends to its live page. Both come from the same release, so this is not a public interface.
 *
 * Keys and values are already text: printable ones as they are, and all others in quotes with `\xNN` escapes. The page
 * names a key by sending the same text back. Times are in ms since 1970, by the node's clock.
 */

/** The reply of `GET /page/access`. With `optional`, the page works as `default`, but the node has other users too. */
export interface SignInPolicy {
  readonly signIn: 'required' | 'optional' | 'none';
}

/** One server-sent event of `GET /page/feed`. */
export interface DashboardFeedEvent {
  readonly user: string;
  /** The databases in which the user may read some keys. */
  readonly databases: readonly number[];
  /** The page sends no query that the user may not run, because each denial is logged. */
  readonly mayScan: boolean;
  readonly mayExplain: boolean;
  /** Null if the user may not run TORC.STATUS. */
  readonly snapshot: DashboardSnapshot | null;
  /** The samples that are new or have changed, oldest first. They replace all samples from their first time on. */
  readonly samples: readonly ChartSample[];
}

export interface DashboardSnapshot extends ClusterOverview {
  /** One warning for each database with a contended key. It has the key's prefix if the user may see that. */
  readonly contention: readonly string[];
  /** These lists are null if the user may not run the command that reports them. */
  readonly hotKeys: readonly HotKey[] | null;
  readonly slowCommands: readonly SlowCommand[] | null;
  /** The names of the commands that clients have sent in the last hour, and that Torc does not have. */
  readonly unknownCommands: readonly string[] | null;
  readonly autoscaler: AutoscalerStatus | null;
  readonly shardingFindings: readonly ReasonNotToShardDatabase[] | null;
  readonly databases: readonly DatabaseSummary[] | null;
}

/** The part of a snapshot that is the same for all users. */
export interface ClusterOverview {
  readonly timeMs: number;
  /** The name of the node that serves the page. */
  readonly self: string;
  readonly version: string;
  readonly headline: ClusterStatusHeadline;
  readonly nodes: readonly NodeSummary[];
  /** The number of partitions of all databases, or 0 on a standalone node. */
  readonly partitions: number;
  /** The number of those partitions that are reserved for unsharded databases, one per database. */
  readonly unshardedPartitions: number;
  /** The replication factor, and the numbers of zones and data centres. Empty on a standalone node. */
  readonly replication: string;
  /** The leaders of equal parts of the sharded hash space, as indexes into `nodes`, or -1 where there is none. */
  readonly leaders: readonly number[];
  readonly tasks: readonly BackgroundTask[];
  /** Null if no member has run a command across slots since it started. */
  readonly crossSlot: CrossSlotActivity | null;
  /** The number of waiting commands by reason, the most frequent first. */
  readonly waiting: Readonly<Record<string, number>>;
  readonly budgets: readonly BudgetUse[];
  /** The most recent first. */
  readonly errors: readonly ErrorSummary[];
  /** Oldest first. */
  readonly marks: readonly ChartMark[];
}

/** The commands across slots of all members. */
export interface CrossSlotActivity {
  readonly perSecond: Readonly<Record<'committed' | 'readOnly' | 'failed' | 'conflicts', number>>;
  readonly running: number;
  readonly waiting: number;
  readonly locks: number;
  readonly intents: number;
  readonly commitRecords: number;
  readonly keysInDoubt: number;
  readonly partitionsInDoubt: number;
  /** A sentence that gives its member, its age and its primary. */
  readonly oldestIntent: string | null;
}

export interface ClusterStatusHeadline {
  /** `busy` is a state that ends without an operator's help. */
  readonly tone: 'ok' | 'busy' | 'warning' | 'critical';
  readonly sentence: string;
  readonly advice: string;
  /** Further problems, each with its remedy. */
  readonly more: readonly string[];
}

export type NodeState =
  | 'up'
  | 'down'
  | 'not responding'
  | 'starting'
  | 'catching up'
  | 'rebuilding'
  | 'leaving'
  | 'out of service'
  | 'quiesced';

export interface NodeSummary {
  readonly name: string;
  /** The data centre and rack. Empty if all nodes have the same. */
  readonly location: string;
  readonly state: NodeState;
  readonly replicas: number;
  /** Null if the node sent no report. */
  readonly keys: number | null;
  readonly leads: number;
  /** The time since the node last showed a sign of life. */
  readonly silentMs: number;
  /** A lower bound on the writes that the node lacks. */
  readonly missedWrites: number;
  readonly freeDiskBytes: number | null;
  /** Null if the node sent no report. */
  readonly load: NodeLoadMetrics | null;
}

export interface NodeLoadMetrics {
  readonly commandsPerSecond: number;
  readonly errorsPerSecond: number;
  /** A hit is a read of an existing key, a miss one of a missing key. */
  readonly hitsPerSecond: number;
  readonly missesPerSecond: number;
  readonly evictionsPerSecond: number;
  readonly clients: number;
  /** The processor time in cores: 0.5 is half of one core. */
  readonly cores: number;
  /** Null if there were too few commands for an estimate. */
  readonly p99Ms: number | null;
  readonly diskBytes: number;
  readonly memoryBytes: number;
}

/** One point of the charts. Rates and clients are sums over all nodes, and the other fields are maximums. */
export interface ChartSample extends Omit<NodeLoadMetrics, 'cores'> {
  readonly timeMs: number;
}

export const CHART_HISTORY_MS: number = 3_600_000;

/** An event that the charts mark. */
export interface ChartMark {
  readonly timeMs: number;
  readonly kind: 'down' | 'up' | 'change';
  readonly text: string;
}

/** The error replies with one code in the last hour. */
export interface ErrorSummary {
  /** Null for the row that combines unknown codes, and codes beyond the limit on rows. */
  readonly code: string | null;
  readonly count: number;
  /** The time, node and command of the most recent error. `command` is null if it is unknown. */
  readonly lastMs: number;
  readonly node: string;
  readonly command: string | null;
}

export interface BudgetUse {
  /** Null for `maxmemory`, which the databases without their own budget share. */
  readonly db: number | null;
  /** The limit on each node, or 0 for none. */
  readonly maxBytes: number;
  readonly policy: string;
  /** The live data on the fullest node. Null if no node reports it. */
  readonly liveBytes: number | null;
}

export interface DatabaseSummary {
  readonly db: number;
  readonly layout: 'sharded' | 'unsharded';
  /** Null for a sharded database, and on a standalone node. */
  readonly leader: string | null;
  /** `keys` and `sizeBytes` count each key once, not once per replica. They are null if no replica answered. */
  readonly keys: number | null;
  /** The estimated size of one copy, as in `torc db`. */
  readonly sizeBytes: number | null;
  /** The live data on the fullest node. Null without a budget, because it is then not counted. */
  readonly liveBytes: number | null;
  /** Null without a change feed, and `unknown` if one of its leaders has not answered. */
  readonly feed: FeedSummary | 'unknown' | null;
  /** Null if no node has one. */
  readonly keyIndex: KeyIndexSummary | null;
}

export interface FeedSummary {
  /** Whether a start or a stop has not reached every partition. */
  readonly isPartial: boolean;
  readonly keepSeconds: number;
  /** How far the slowest reader of the last minute was behind, or 0. */
  readonly lagSeconds: number;
  readonly sizeBytes: number;
}

/** The key index of the node where it is least usable. */
export interface KeyIndexSummary {
  readonly state: 'complete' | 'building' | 'disk-full' | 'damaged';
  /** From 0 to 1. */
  readonly progress: number;
  /** The number of reporting nodes that have no index. */
  readonly nodesWithout: number;
}

/** Background work: a membership change, a catch-up, a repair, or the delivery of hints. */
export interface BackgroundTask {
  readonly title: string;
  /** The plural name of the things that `done` and `total` count. */
  readonly unit: string;
  readonly done: number;
  readonly total: number;
  /** Null until the work has advanced, and while it is blocked. */
  readonly endMs: number | null;
  readonly waitsFor: string | null;
}

export interface DatabaseAndKey {
  readonly db: number;
  readonly key: string;
}

export interface HotKey extends DatabaseAndKey {
  readonly perSecond: number;
}

export interface SlowCommand {
  readonly node: string;
  readonly timeMs: number;
  readonly tookMs: number;
  readonly command: string;
}

/** A reason not to shard an unsharded database. */
export interface ReasonNotToShardDatabase {
  /** Several only with `unknown`, which means that the record of their use is incomplete. */
  readonly databases: readonly number[];
  readonly effect: 'fails' | 'slower' | 'loses-atomicity' | 'unknown';
  readonly timeMs: number;
  /** Empty with `unknown`, and if the user may not read all keys of the database. */
  readonly example: string;
}

export interface AutoscalerStatus {
  /** Whether a node that reports has a scaling policy. */
  readonly isConfigured: boolean;
  /** Newest first. */
  readonly decisions: readonly { readonly timeMs: number; readonly text: string }[];
}

/** The reply of `POST /page/replicas`, whose body is a `DatabaseAndKey`. */
export interface KeyReplicas {
  readonly slot: number;
  /** The key's place in the hash space, from 0 to 1. */
  readonly position: number;
  /** Null on a standalone node, and in an unsharded database. */
  readonly partition: number | null;
  readonly replicas: readonly Replica[];
  /** Whether the key is known not to exist. Replicas may still hold a deleted or expired version. */
  readonly isMissing: boolean;
}

export interface Replica {
  /** Null on a standalone node. */
  readonly node: string | null;
  readonly isLeader: boolean;
  /** Compares the replica's versions with the leader's. */
  readonly match: 'same' | 'differs' | 'unknown';
  /** The versions, such as `n1:129 5 bytes`, or the reason why there are none. */
  readonly held: string;
}

export const KEY_TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'ReJSON-RL'] as const;

/** The body of `POST /page/keys`. */
export interface KeyListQuery {
  readonly db: number;
  /** A glob pattern, or with `isPrefix` the literal start of the keys. If it is empty, all keys match. */
  readonly pattern: string;
  readonly isPrefix: boolean;
  readonly type: (typeof KEY_TYPES)[number] | null;
  /** Null for the first page. */
  readonly cursor: string | null;
}

export interface KeyListPage {
  readonly keys: readonly KeyMetadata[];
  /** Null after the last page. */
  readonly cursor: string | null;
}

/** A fact is null if the user may not run the command that reports it. */
export interface KeyMetadata {
  readonly key: string;
  readonly type: string | null;
  /** The time left, or -1 if the key does not expire. */
  readonly ttlMs: number | null;
  readonly sizeBytes: number | null;
}

/** The body of `POST /page/value`. */
export interface KeyContentsQuery extends DatabaseAndKey {
  readonly cursor: string | null;
}

export interface KeyContentsPage extends KeyMetadata {
  /** The number of bytes of a string, or of elements of a collection. */
  readonly length: number;
  /** The titles of a collection's columns. A string has none, and its value is the only cell. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly cursor: string | null;
}
