/** Formats a command for COMMAND and COMMAND DOCS, with the same structure and order as Redis 7.0. */
import { SimpleStringReply, type ReplyValue } from '@torc/wire/resp/reply-buffer';
import type { Command, KeySpec } from '../command.ts';
import { parseSyntax, type SyntaxArgument } from './syntax.ts';

/** Redis's ACL categories, in Redis's order. Some of them contain no Torc commands. */
export const CATEGORIES: readonly string[] = [
  'keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub',
  'admin fast slow blocking dangerous connection transaction scripting json search',
].flatMap((names) => names.split(' '));

/** The command's declared ACL categories, and those that its flags imply. */
export function categoriesOf(command: Command): readonly string[] {
  const { flags, categories, script } = command;
  const found = new Set<string>(categories);
  if (flagsOf(command).includes('write')) found.add('write');
  if (flags.includes('readonly') && script === undefined) found.add('read');
  if (flags.includes('pubsub')) found.add('pubsub');
  if (flags.includes('blocking')) found.add('blocking');
  if (flags.includes('admin')) found.add('admin').add('dangerous');
  found.add(flags.includes('fast') ? 'fast' : 'slow');
  return CATEGORIES.filter((name) => found.has(name));
}

/** As in Redis, a script does not count as a write, because the commands that it calls are checked one by one. */
export function flagsOf({ writes, flags, script }: Command): readonly string[] {
  return writes && script === undefined ? ['write', ...flags] : flags;
}

/** An element of COMMAND and COMMAND INFO. */
export function describeCommand(command: Command): ReplyValue {
  // As in Redis, a shard channel is described like a key, because cluster clients choose a node by its slot.
  const last = command.channels?.kind === 'shard' ? command.channels.last : undefined;
  const specs =
    last === undefined ? command.keySpecs : [{ flags: ['not_key'], first: 1, last: Math.min(last, 0), step: 1 }];
  return [
    command.name,
    command.arity,
    simpleStringSetReply(flagsOf(command)),
    ...(last === undefined ? command.keys : [1, last, 1]),
    simpleStringSetReply(categoriesOf(command).map((name) => `@${name}`)),
    new Set(command.tips),
    new Set(specs.map(describeKeys)),
    new Set(command.subcommands?.map(describeCommand)),
  ];
}

export function simpleStringSetReply(words: readonly string[]): ReplyValue {
  return new Set(words.map((word) => new SimpleStringReply(word)));
}

function describeKeys({ flags, first, last, step, countAt, find, keyword, limit = 0, notes }: KeySpec): ReplyValue {
  if (find !== undefined && keyword === undefined) {
    const unknown = { type: 'unknown', spec: {} };
    return { notes, flags: simpleStringSetReply(flags), begin_search: unknown, find_keys: unknown };
  }
  return {
    notes,
    flags: simpleStringSetReply(flags),
    begin_search:
      keyword === undefined
        ? { type: 'index', spec: { index: countAt ?? first } }
        : { type: 'keyword', spec: { keyword, startfrom: first } },
    find_keys:
      countAt === undefined
        ? { type: 'range', spec: { lastkey: last, keystep: step, limit } }
        : { type: 'keynum', spec: { keynumidx: 0, firstkey: first - countAt, keystep: step } },
  };
}

/** The entry that follows a command's name in the reply to COMMAND DOCS. */
export function commandDocsReply({ summary, since, group, complexity, syntax, subcommands }: Command): ReplyValue {
  return {
    summary,
    since,
    group,
    complexity,
    arguments: documentArguments(parseSyntax(syntax)),
    subcommands: subcommands && new Map(subcommands.map((row) => [row.name, commandDocsReply(row)])),
  };
}

function documentArguments(given: readonly SyntaxArgument[]): ReplyValue | undefined {
  if (given.length === 0) return undefined;
  return given.map(({ name, type, token, isOptional, isMultiple, arguments: parts }) => {
    const words = [...(isOptional ? ['optional'] : []), ...(isMultiple ? ['multiple'] : [])];
    const flags = words.length > 0 ? simpleStringSetReply(words) : undefined;
    return { name, type, token, flags, arguments: documentArguments(parts) };
  });
}
