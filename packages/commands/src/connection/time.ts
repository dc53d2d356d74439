/** TIME: returns the time of the clock that is used for key expiry. Unlike that clock, it advances during a script. */
import type { CommandTableRow } from '../table/row.ts';

export const time: CommandTableRow = {
  name: 'time',
  flags: ['loading', 'stale', 'fast'],
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: 'Returns the Unix time, in seconds and microseconds.',
  run(call): void {
    const { node, reply } = call;
    const wallMs = node.runningWallMs();
    reply.value([Math.floor(wallMs / 1000), (wallMs % 1000) * 1000].map(String));
  },
};
