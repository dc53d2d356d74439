/** DBSIZE. */
import type { Command } from '../../command.ts';
import { keyScope } from '../../led/key-scope.ts';
import { failure } from '../../ring/outcomes.ts';
import { walkKeys } from '../../ring/walk-keys.ts';

export const dbsize: Command = {
  name: 'dbsize',
  writes: false,
  arity: 1,
  flags: ['readonly', 'fast'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['keyspace'],
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary:
    'Answers how many keys the bucket has. Alone, expired ones count until they are forgotten; on a ring every key is walked.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.waitForAll();
    session.reply.integer(session.node.engine.valueCount(session.db));
  },
  comesAfterAll: true,
  /** Every key is walked: a count of what each node holds would count copies, and what it lacks. */
  async onRing(session, ring, host) {
    let count = 0;
    const take = (keys: readonly Uint8Array[]): boolean => {
      count += keys.length;
      return false;
    };
    const failed = await walkKeys(session, ring, { db: session.db, isWanted: keyScope(host, session.db), take });
    return failed === undefined ? (reply) => reply.integer(count) : failure(failed);
  },
};
