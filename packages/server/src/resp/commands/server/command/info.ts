/** COMMAND INFO [name …]. */
import { printableText } from '@torc/base/bytes';
import { COMMANDS } from '../../table.ts';
import { describeCommand } from '../../../table/command-description.ts';
import type { Command } from '../../../command.ts';
import type { Session } from '../../../session.ts';

export const commandInfo: Command = {
  name: 'command|info',
  writes: false,
  arity: -2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  tips: ['nondeterministic_output_order'],
  since: '2.8.13',
  summary: 'Describes commands for client libraries.',
  complexity: 'O(N)',
  syntax: '[command-name ...]',
  run(session): void {
    const { args, reply } = session;
    const asked = args.count === 2 ? COMMANDS.rows : askedRows(session);
    reply.array(asked.length);
    for (const row of asked) {
      if (row === undefined) reply.null();
      else describeCommand(reply, row);
    }
  },
};

function askedRows({ args }: Session): (Command | undefined)[] {
  const rows: (Command | undefined)[] = [];
  for (let at = 2; at < args.count; at += 1) {
    rows.push(COMMANDS.full(printableText(args.bytes, args.starts[at], args.ends[at])));
  }
  return rows;
}
