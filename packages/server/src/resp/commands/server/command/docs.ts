/** COMMAND DOCS [name …]: names that do not exist are left out. */
import { printableText } from '@torc/base/bytes';
import { COMMANDS } from '../../table.ts';
import { documentCommand } from '../../../table/command-description.ts';
import type { Command } from '../../../command.ts';

export const commandDocs: Command = {
  name: 'command|docs',
  writes: false,
  arity: -2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  tips: ['nondeterministic_output_order'],
  since: '7.0.0',
  summary: 'Documents commands for people and their tools.',
  complexity: 'O(N)',
  syntax: '[command-name ...]',
  run(session): void {
    const { args, reply } = session;
    const rows: Command[] = args.count === 2 ? [...COMMANDS.rows] : [];
    for (let at = 2; at < args.count; at += 1) {
      const row = COMMANDS.full(printableText(args.bytes, args.starts[at], args.ends[at]));
      if (row !== undefined) rows.push(row);
    }
    reply.map(rows.length);
    for (const row of rows) {
      reply.text(row.name);
      documentCommand(reply, row);
    }
  },
};
