/** A node's options. */
import { type Advice, SERVER_ADVICE } from '@torc/base/advice';
import type { TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import { DEFAULT_ENGINE_OPTIONS, type EngineOptions } from '@torc/storage/options';
import { DEFAULT_BUCKETS, type Bucket } from './bucket.ts';
import type { BudgetFlags } from './eviction/budget-flags.ts';
import type { Levels } from './levels/default-levels.ts';
import { DEFAULT_LIMITS, type NodeLimits } from './limits.ts';
import type { WorkMemoryLimits } from './memory/work-memory.ts';

export interface NodeOptions {
  readonly engine: EngineOptions;
  readonly limits: NodeLimits;
  readonly buckets: readonly Bucket[];
  readonly advice: Advice;
  /** The initial value of `notify-keyspace-events`, as bit flags (`pubsub/keyspace-events.ts`). Default: 0. */
  readonly eventClasses?: number;
  /** The flags `--maxmemory` and `--maxmemory-policy`. Default: the stored settings stay as they are. */
  readonly maxmemory?: BudgetFlags | undefined;
  /** The levels that this node's flags choose. Default: `quorum`, or `sloppy` in a database with siblings. */
  readonly levels?: Partial<Levels> | undefined;
  /** Stops the expiry clock at this time, which must be above 0. A node that replays old commands uses it. */
  readonly frozenExpiryClockMs?: number;
  /** The page sizes of collections. Default: `DEFAULT_TREE_SIZE_LIMITS`. Tests use tiny pages. */
  readonly treeSizes?: TreeSizeLimits;
  /** Overrides the budget for work in progress, which follows from the engine's memory. Tests lower it. */
  readonly workMemory?: Partial<WorkMemoryLimits> | undefined;
}

export const DEFAULT_NODE_OPTIONS: NodeOptions = {
  engine: DEFAULT_ENGINE_OPTIONS,
  limits: DEFAULT_LIMITS,
  buckets: DEFAULT_BUCKETS,
  advice: SERVER_ADVICE,
};
