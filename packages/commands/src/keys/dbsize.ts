/** DBSIZE. */
import type { Row } from '../table/row.ts';
import { eachKey } from './walk.ts';

export const dbsize: Row = {
  name: 'dbsize',
  flags: ['readonly', 'fast'],
  group: 'server',
  categories: ['keyspace'],
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary:
    'Counts the keys of the bucket. A standalone node stops counting a key within seconds of its expiry; a ring scans all keys.',
  run(session): void {
    session.waitForAll();
    session.reply.integer(session.node.engine.valueCount(session.db));
  },
  comesAfterAll: true,
  /** Every key is walked: a count of what each node holds would count copies, and what it lacks. */
  async onRing(session) {
    let count = 0;
    const counted = (): boolean => {
      count += 1;
      return false;
    };
    // All keys, whatever the user may read: a lone node counts so, too.
    const failed = await eachKey(session, {}, counted, () => true);
    return failed ?? ((reply) => reply.integer(count));
  },
};
