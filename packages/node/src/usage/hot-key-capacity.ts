/** The throughput of commands across slots that share one key. */

/**
 * The approximate capacity for commands that cross slots and all write one key, in each layout: the scripts of
 * `npm run bench -- overload --workload job-queue`. The threshold for automatic sharding and the expected slowdown
 * follow from it. All three are published in `docs/using/databases.md`.
 */
export const HOT_KEY_COMMANDS_PER_SECOND = { sharded: 80, unsharded: 3600 } as const;

/** The share of that capacity which a key may need on average over a minute. The rest is for bursts and growth. */
export const MAX_KEY_UTILIZATION: number = 1 / 8;
