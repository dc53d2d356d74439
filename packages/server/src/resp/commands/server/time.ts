/** TIME: the time that expiry is judged by. */
import type { Command } from '../../command.ts';

export const time: Command = {
  name: 'time',
  writes: false,
  arity: 1,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: 'Answers the time: seconds of Unix time and microseconds.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { node, reply } = session;
    const wallMs = node.wallMs();
    reply.array(2);
    reply.text(String(Math.floor(wallMs / 1000)));
    reply.text(String((wallMs % 1000) * 1000));
  },
};
