/** TIME: the time that expiry is judged by. */
import type { Row } from '@torc/commands/table/row';

export const time: Row = {
  name: 'time',
  flags: ['loading', 'stale', 'fast'],
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: 'Returns the Unix time, in seconds and microseconds.',
  run(session): void {
    const { node, reply } = session;
    const wallMs = node.wallMs();
    reply.value([Math.floor(wallMs / 1000), (wallMs % 1000) * 1000].map(String));
  },
};
