/** FLUSHALL [ASYNC | SYNC]: a delete of every key of every bucket; both words mean the same. */
import { flush, flushThere } from './flush-command.ts';
import { type Command, SYNTAX_ERROR } from '../../command.ts';

export const flushall: Command = {
  name: 'flushall',
  writes: true,
  arity: -1,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Deletes every key of every bucket.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  begin: (session) =>
    flush(
      session,
      session.node.buckets.map(({ db }) => db),
    ),
  run(session): void {
    const { reply } = session;
    if (session.brought === SYNTAX_ERROR) return reply.error(SYNTAX_ERROR);
    session.waitForAll();
    reply.ok();
  },
  comesAfterAll: true,
  onRing: (session, ring, host) => flushThere(session, host, ring.buckets),
};
