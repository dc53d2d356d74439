/** MONITOR: the connection is sent a line for each command of this node's clients. */
import type { Row } from '@torc/commands/table/row';

export const monitor: Row = {
  name: 'monitor',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '1.0.0',
  summary: 'Streams the commands that clients send to this node, without passwords, until RESET.',
  complexity: '',
  // Keeps it out of MULTI, whose commands may run on another node.
  begin: () => undefined,
  comesAfterAll: true,
  run(session): void {
    session.info.monitors.add(session);
    session.reply.ok();
  },
};
