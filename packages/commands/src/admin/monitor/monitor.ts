/** MONITOR: streams one line for each command that this node's clients send. */
import { KEY_READ_PERMISSION } from '../../acl/user.ts';
import type { AdminCommandRow } from '../admin-server.ts';

export const monitor: AdminCommandRow = {
  name: 'monitor',
  needsConnection: true,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '1.0.0',
  summary: 'Streams the commands that clients send to this node, without passwords, until RESET.',
  complexity: '',
  everyKeyAccess: KEY_READ_PERMISSION,
  databases: () => 'all',
  // This empty `begin` function exists only to make MULTI reject MONITOR: no command with a `begin` function can be
  // queued. MONITOR must not be part of a transaction, because a transaction may run on another node.
  begin: () => undefined,
  comesAfterAll: true,
  run(call): void {
    call.server.monitors.add(call.session);
    call.reply.ok();
  },
};
