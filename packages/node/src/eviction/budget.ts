/** A size budget and its eviction policy, under the names that Redis gives them (`docs/using/cache.md`). */

/** The index of a policy is stored on disk, so new policies must be appended. */
export const EVICTION_POLICIES = [
  'noeviction',
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
] as const;

export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

export interface Budget {
  /** The limit on the live data that one node stores, or 0 for none. */
  readonly maxBytes: number;
  readonly policy: EvictionPolicy;
}

export const NO_BUDGET: Budget = { maxBytes: 0, policy: 'noeviction' };

/** The text of Redis's OOM error. */
export const OVER_BUDGET = "command not allowed when used memory > 'maxmemory'.";

/** One pebibyte, so that sums of sizes stay exact. */
export const MAX_BUDGET_BYTES: number = 2 ** 50;

/** A budget and its usage on one node. The field names appear in JSON output, and must not change. */
export interface BudgetStatus extends Budget {
  /** The database that has this budget to itself. Null for `maxmemory`, which all other databases share. */
  readonly db: number | null;
  /** Null if the budget has neither a limit nor a policy that evicts, because sizes are then not counted. */
  readonly liveBytes: number | null;
}

/** The state of eviction on one node. The field names appear in JSON output, and must not change. */
export interface EvictionStatus {
  /** `maxmemory` first, and then the databases with their own budgets. */
  readonly budgets: readonly BudgetStatus[];
  /** The live data that this node stores in each database whose size is counted. */
  readonly databases: readonly { readonly db: number; readonly liveBytes: number }[];
  /** The keys that this node has evicted since it started. On a ring, only leaders evict. */
  readonly evictedKeys: number;
}

export function evictionPolicyNamed(name: string): EvictionPolicy | undefined {
  return EVICTION_POLICIES.find((policy) => policy === name.toLowerCase());
}

/** Parses a size as Redis does: `1k` is 1,000 bytes and `1kb` is 1,024. Returns `undefined` if it is invalid. */
export function parseRedisSize(text: string): number | undefined {
  const [, amount, letter = '', binary = ''] = /^(\d{1,16})([kmgt])?(b)?$/.exec(text.toLowerCase()) ?? [];
  const bytes = Number(amount) * (binary === '' ? 1000 : 1024) ** ['', 'k', 'm', 'g', 't'].indexOf(letter);
  return bytes <= MAX_BUDGET_BYTES ? bytes : undefined;
}

export function evicts({ policy }: Budget): boolean {
  return policy !== 'noeviction';
}

/** Whether the policy evicts only keys that have an expiry. */
export function isVolatile({ policy }: Budget): boolean {
  return policy.startsWith('volatile');
}

export function evictsAnyKey({ policy }: Budget): boolean {
  return policy.startsWith('allkeys');
}

export function ranksByReads({ policy }: Budget): boolean {
  return policy.endsWith('lru') || policy.endsWith('lfu');
}
