/** DBSIZE. */
import { keyScope } from '../../forwarding/key-scope.ts';
import { failure } from '../../ring/outcomes.ts';
import { walkKeys } from '../../ring/walk-keys.ts';
import type { Row } from '../../table/row.ts';

export const dbsize: Row = {
  name: 'dbsize',
  arity: 1,
  flags: ['readonly', 'fast'],
  group: 'server',
  categories: ['keyspace'],
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary:
    'Answers how many keys the bucket has. Alone, expired ones count until they are forgotten; on a ring every key is walked.',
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
