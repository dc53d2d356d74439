/** COMMAND: describes the rows of the command table. */
import { printableText, asciiBytes } from '@torc/base/bytes';
import { COMMANDS } from '../server-commands.ts';
import { type Command, SYNTAX_ERROR } from '@torc/commands/command';
import { documentCommand, describeCommand, categoriesOf, statuses } from '@torc/commands/table/description';
import type { Session } from '@torc/commands/session';
import { Glob } from '@torc/base/glob';
import { arityFits } from '@torc/commands/dispatch';
import type { Container } from '@torc/commands/table/row';

export const command: Container = {
  name: 'command',
  arity: -1,
  flags: ['loading', 'stale'],
  categories: ['connection'],
  tips: ['nondeterministic_output_order'],
  since: '2.8.13',
  summary: 'Describes the commands.',
  complexity: 'O(N)',
  helpSince: '5.0.0',
  shared: { flags: ['loading', 'stale'] },
  subcommands: {
    count: {
      summary: 'Returns the number of commands.',
      run(session): void {
        session.reply.integer(COMMANDS.rows.length);
      },
    },
    /** COMMAND DOCS [name …]: names that do not exist are left out. */
    docs: {
      tips: ['nondeterministic_output_order'],
      since: '7.0.0',
      summary: 'Returns the documentation of commands.',
      complexity: 'O(N)',
      syntax: '[command-name ...]',
      run(session): void {
        const rows = askedRows(session).filter((row) => row !== undefined);
        session.reply.map(rows.length);
        for (const row of rows) {
          session.reply.text(row.name);
          session.reply.value(documentCommand(row));
        }
      },
    },
    getkeys: {
      arity: -4,
      summary: 'Extracts the keys of a command.',
      complexity: 'O(N)',
      run(session): void {
        const found = askedKeys(session);
        if (typeof found === 'string') return session.reply.error(found);
        session.reply.value(found.map(({ arg }) => session.copy(arg)));
      },
    },
    getkeysandflags: {
      arity: -4,
      complexity: 'O(N)',
      since: '7.0.0',
      summary: 'Extracts the keys of a command, with their access flags.',
      run(session): void {
        const found = askedKeys(session);
        if (typeof found === 'string') return session.reply.error(found);
        session.reply.value(found.map(({ arg, flags }) => [session.copy(arg), statuses(flags)]));
      },
    },
    info: {
      tips: ['nondeterministic_output_order'],
      summary: 'Describes commands for client libraries.',
      complexity: 'O(N)',
      syntax: '[command-name ...]',
      run(session): void {
        session.reply.value(askedRows(session).map((row) => (row === undefined ? null : describeCommand(row))));
      },
    },
    list: {
      tips: ['nondeterministic_output_order'],
      since: '7.0.0',
      summary: 'Returns the names of the commands.',
      complexity: 'O(N)',
      syntax: '[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern:pattern>]',
      run(session): void {
        const { args, reply } = session;
        const filter = args.count === 2 ? (): boolean => true : parse(session);
        if (filter === undefined) return reply.error(SYNTAX_ERROR);
        const names = everyRow()
          .filter((row) => filter(row))
          .map(({ name }) => name);
        reply.value(names);
      },
    },
  },
  run(session): void {
    session.reply.value(COMMANDS.rows.map(describeCommand));
  },
};

interface AskedKey {
  readonly arg: number;
  readonly flags: readonly string[];
}

/** A string is an error reply. */
function askedKeys(session: Session): AskedKey[] | string {
  const { args } = session;
  const count = args.count - 2;
  const name = (arg: number): string => printableText(args.bytes, args.starts[arg], args.ends[arg]);
  const base = COMMANDS.named(name(2));
  const isContainer = base?.subcommands !== undefined && count >= 2;
  const command = isContainer ? COMMANDS.full(`${name(2)}|${name(3)}`) : base;
  if (command === undefined) return 'ERR Invalid command specified';
  if ((command.keySpecs ?? []).length === 0) return 'ERR The command has no key arguments';
  if (!arityFits(command, count)) return 'ERR Invalid number of arguments specified for command';
  return keysOf(command, count);
}

function keysOf(command: Command, count: number): AskedKey[] {
  const found: AskedKey[] = [];
  for (const { flags, first, last, step } of command.keySpecs ?? []) {
    const end = last < 0 ? count + last : first + last;
    for (let arg = first; arg <= end && arg < count; arg += step) found.push({ arg: arg + 2, flags });
  }
  return found;
}

function askedRows({ args }: Session): readonly (Command | undefined)[] {
  if (args.count === 2) return COMMANDS.rows;
  const rows: (Command | undefined)[] = [];
  for (let at = 2; at < args.count; at += 1) {
    rows.push(COMMANDS.full(printableText(args.bytes, args.starts[at], args.ends[at])));
  }
  return rows;
}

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
