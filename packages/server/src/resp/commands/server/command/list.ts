/** COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]. */
import { COMMANDS } from '../../table.ts';
import { asciiBytes } from '@torc/base/bytes';
import { categoriesOf } from '../../../table/command-description.ts';
import { type Command, SYNTAX_ERROR } from '../../../command.ts';
import { Glob } from '../../../values/glob.ts';
import type { Session } from '../../../session.ts';

export const commandList: Command = {
  name: 'command|list',
  writes: false,
  arity: -2,
  flags: ['loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  categories: ['connection'],
  tips: ['nondeterministic_output_order'],
  since: '7.0.0',
  summary: 'Answers the names of the commands.',
  complexity: 'O(N)',
  syntax: '[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern:pattern>]',
  run(session): void {
    const { args, reply } = session;
    const filter = args.count === 2 ? (): boolean => true : parse(session);
    if (filter === undefined) return reply.error(SYNTAX_ERROR);
    const names = everyRow()
      .filter((row) => filter(row))
      .map(({ name }) => name);
    reply.array(names.length);
    for (const name of names) reply.text(name);
  },
};

function everyRow(): Command[] {
  return COMMANDS.rows.flatMap((row) => [row, ...(row.subcommands ?? [])]);
}

function parse(session: Session): ((row: Command) => boolean) | undefined {
  const { args } = session;
  if (args.count !== 5 || !session.isWord(2, 'filterby')) return undefined;
  const text = session.text(4).toLowerCase();
  if (session.isWord(3, 'module')) return () => false;
  if (session.isWord(3, 'aclcat')) return (row) => categoriesOf(row).includes(text);
  if (!session.isWord(3, 'pattern')) return undefined;
  const glob = new Glob(asciiBytes(text));
  return ({ name }) => glob.matches(asciiBytes(name), 0, name.length);
}
