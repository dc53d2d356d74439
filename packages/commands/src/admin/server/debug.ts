/** DEBUG SLEEP, ERROR and HELP, for tests. Disabled unless the node was started with `--enable-debug-command`. */
import { subcommandSyntaxError } from '../../errors.ts';
import { helpLines } from '../../table/syntax.ts';
import type { AdminCommandRow } from '../admin-server.ts';

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

const HELP = helpLines('debug', [
  { name: 'debug|error', syntax: '<string>', summary: 'Return an error with the given text.' },
  { name: 'debug|sleep', syntax: '<seconds>', summary: 'Block this connection. Other connections are not affected.' },
  { name: 'debug|help', syntax: '', summary: 'Print this help.' },
]);

/** Maximum duration of DEBUG SLEEP: one hour. */
const MAX_SLEEP_MS = 3_600_000;

export const debug: AdminCommandRow = {
  name: 'debug',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '1.0.0',
  summary: 'Provides testing aids; requires --enable-debug-command.',
  complexity: 'Depends on subcommand',
  syntax: '<SLEEP seconds:double | ERROR text | HELP>',
  comesAfterAll: true,
  timesAsyncWork: true,
  begin(call): Promise<void> | undefined {
    if (!call.server.debugAllowed || call.args.count !== 3 || !call.isWord(1, 'sleep')) return undefined;
    const sleepMs = Math.min(MAX_SLEEP_MS, Number(call.text(2)) * 1000);
    return sleepMs > 0 ? new Promise((resolve) => void call.server.clock.setTimer(sleepMs, resolve)) : undefined;
  },
  run(call): void {
    const { args, server, reply } = call;
    if (!server.debugAllowed) return reply.error(NOT_ALLOWED);
    if (call.isWord(1, 'sleep') && args.count === 3) return reply.ok();
    if (call.isWord(1, 'error') && args.count === 3) return reply.error(call.text(2));
    if (call.isWord(1, 'help') && args.count === 2) return reply.value(HELP);
    reply.error(subcommandSyntaxError(call.args, 'DEBUG'));
  },
};
