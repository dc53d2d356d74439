/** DEBUG SLEEP seconds | ERROR text | PROTOCOL kind: for tests; off unless the node was started with it. */
import { badSubcommand } from '@torc/commands/errors';
import { helpLines } from '@torc/commands/table/help';
import type { Row } from '@torc/commands/table/row';

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

const HELP = helpLines('debug', [
  { name: 'debug|error', syntax: '<string>', summary: 'Answer with an error of that text.' },
  { name: 'debug|sleep', syntax: '<seconds>', summary: 'Let this connection wait, and no other.' },
  { name: 'debug|help', syntax: '', summary: 'Print this help.' },
]);

/** Longer is not for tests. */
const MOST_SLEEP_MS = 3_600_000;

export const debug: Row = {
  name: 'debug',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '1.0.0',
  summary: 'Helps with tests; needs --enable-debug-command.',
  complexity: 'Depends on subcommand',
  syntax: '<SLEEP seconds:double | ERROR text | HELP>',
  comesAfterAll: true,
  begin(session): Promise<void> | undefined {
    if (!session.info.debugAllowed || session.args.count !== 3 || !session.isWord(1, 'sleep')) return undefined;
    const sleepMs = Math.min(MOST_SLEEP_MS, Number(session.text(2)) * 1000);
    return sleepMs > 0 ? new Promise((resolve) => void setTimeout(resolve, sleepMs).unref()) : undefined;
  },
  run(session): void {
    const { args, info, reply } = session;
    if (!info.debugAllowed) return reply.error(NOT_ALLOWED);
    if (session.isWord(1, 'sleep') && args.count === 3) return reply.ok();
    if (session.isWord(1, 'error') && args.count === 3) return reply.error(session.text(2));
    if (session.isWord(1, 'help') && args.count === 2) return reply.value(HELP);
    reply.error(badSubcommand(session, 'DEBUG'));
  },
};
