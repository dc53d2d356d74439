/** The layout flags of test rings. */

/**
 * Shards every database, so that a test's keys have leaders on all nodes of a small ring. Returns no flags if the
 * test's own `flags` choose layouts; `--sharded none` chooses the defaults.
 */
export function shardAllDatabasesByDefaultFlags(flags: readonly string[]): string[] {
  return flags.includes('--sharded') || flags.includes('--unsharded') ? [] : ['--unsharded', 'none'];
}
