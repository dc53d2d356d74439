/** What COMMAND tells of a row, in the shape and the order that Redis 7.0 has. */
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Command, KeySpec } from '../command.ts';
import { parseSyntax, type SyntaxArgument } from './command-syntax.ts';

/** The categories in the order in which Redis lists them. */
const CATEGORIES = [
  'keyspace',
  'read',
  'write',
  'string',
  'bitmap',
  'admin',
  'fast',
  'slow',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
] as const;

/** ACL-style categories: some follow from the flags, the rest stands in the row. */
export function categoriesOf(command: Command): readonly string[] {
  const { flags, writes, categories = [] } = command;
  const found = new Set<string>(categories);
  if (writes) found.add('write');
  if (flags.includes('readonly')) found.add('read');
  if (flags.includes('admin')) found.add('admin').add('dangerous');
  found.add(flags.includes('fast') ? 'fast' : 'slow');
  return CATEGORIES.filter((name) => found.has(name));
}

export function flagsOf({ writes, flags }: Command): readonly string[] {
  return writes ? ['write', ...flags] : flags;
}

/** An element of COMMAND and COMMAND INFO. */
export function describeCommand(reply: ReplyBuffer, command: Command): void {
  reply.array(10);
  reply.text(command.name);
  reply.integer(command.arity);
  statuses(reply, flagsOf(command));
  for (const place of command.keys) reply.integer(place);
  statuses(
    reply,
    categoriesOf(command).map((name) => `@${name}`),
  );
  reply.set(command.tips?.length ?? 0);
  for (const tip of command.tips ?? []) reply.text(tip);
  reply.set(command.keySpecs?.length ?? 0);
  for (const spec of command.keySpecs ?? []) describeKeys(reply, spec);
  reply.set(command.subcommands?.length ?? 0);
  for (const subcommand of command.subcommands ?? []) describeCommand(reply, subcommand);
}

function statuses(reply: ReplyBuffer, words: readonly string[]): void {
  reply.set(words.length);
  for (const word of words) reply.status(word);
}

function describeKeys(reply: ReplyBuffer, { flags, first, last, step, notes }: KeySpec): void {
  reply.map(notes === undefined ? 3 : 4);
  if (notes !== undefined) {
    reply.text('notes');
    reply.text(notes);
  }
  reply.text('flags');
  statuses(reply, flags);
  for (const [name, type, fields] of [
    ['begin_search', 'index', [['index', first]]],
    [
      'find_keys',
      'range',
      [
        ['lastkey', last],
        ['keystep', step],
        ['limit', 0],
      ],
    ],
  ] as const) {
    reply.text(name);
    reply.map(2);
    reply.text('type');
    reply.text(type);
    reply.text('spec');
    reply.map(fields.length);
    for (const [field, value] of fields) {
      reply.text(field);
      reply.integer(value);
    }
  }
}

/** An element of COMMAND DOCS, behind its name. */
export function documentCommand(reply: ReplyBuffer, command: Command): void {
  const { summary, since, group, complexity, syntax, subcommands } = command;
  const given = parseSyntax(syntax);
  reply.map(4 + (given.length > 0 ? 1 : 0) + (subcommands === undefined ? 0 : 1));
  for (const [name, text] of [
    ['summary', summary],
    ['since', since],
    ['group', group],
    ['complexity', complexity],
  ] as const) {
    reply.text(name);
    reply.text(text);
  }
  if (given.length > 0) {
    reply.text('arguments');
    reply.array(given.length);
    for (const argument of given) documentArgument(reply, argument);
  }
  if (subcommands === undefined) return;
  reply.text('subcommands');
  reply.map(subcommands.length);
  for (const subcommand of subcommands) {
    reply.text(subcommand.name);
    documentCommand(reply, subcommand);
  }
}

function documentArgument(reply: ReplyBuffer, argument: SyntaxArgument): void {
  const { name, type, token, isOptional, isMultiple } = argument;
  const flags = [...(isOptional ? ['optional'] : []), ...(isMultiple ? ['multiple'] : [])];
  const parts = argument.arguments;
  reply.map(2 + (token === undefined ? 0 : 1) + (flags.length > 0 ? 1 : 0) + (parts.length > 0 ? 1 : 0));
  reply.text('name');
  reply.text(name);
  reply.text('type');
  reply.text(type);
  if (token !== undefined) {
    reply.text('token');
    reply.text(token);
  }
  if (flags.length > 0) {
    reply.text('flags');
    statuses(reply, flags);
  }
  if (parts.length === 0) return;
  reply.text('arguments');
  reply.array(parts.length);
  for (const part of parts) documentArgument(reply, part);
}
