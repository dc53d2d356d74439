/** TIME: the time that expiry is judged by. */
import type { Row } from '../../table/row.ts';

export const time: Row = {
  name: 'time',
  arity: 1,
  flags: ['loading', 'stale', 'fast'],
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: 'Answers the time: seconds of Unix time and microseconds.',
  run(session): void {
    const { node, reply } = session;
    const wallMs = node.wallMs();
    reply.array(2);
    reply.text(String(Math.floor(wallMs / 1000)));
    reply.text(String((wallMs % 1000) * 1000));
  },
};
