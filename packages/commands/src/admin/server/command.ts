/** COMMAND: describes the commands that the server supports. */
import { asciiBytes, printableText } from '@torc/base/bytes';
import { Glob } from '@torc/base/glob';
import type { ReplyBuffer, ReplyValue } from '@torc/wire/resp/reply-buffer';
import { SYNTAX_ERROR } from '../../args.ts';
import type { Command } from '../../command.ts';
import { arityFits } from '../../dispatch.ts';
import { categoriesOf, describeCommand, commandDocsReply, simpleStringSetReply } from '../../table/description.ts';
import { keyIndexesOfSpec } from '../../table/keys.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';

const writeDescription = cachedWriterOf(describeCommand);
const writeDocs = cachedWriterOf(commandDocsReply);

export const command: AdminContainerCommand = {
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
      run(call): void {
        call.reply.integer(call.server.table.rows.length);
      },
    },
    /** Unknown command names are omitted from the reply. */
    docs: {
      tips: ['nondeterministic_output_order'],
      since: '7.0.0',
      summary: 'Returns the documentation of commands.',
      complexity: 'O(N)',
      syntax: '[command-name ...]',
      run(call): void {
        if (call.args.count === 2) call.session.hasAskedForDocs = true;
        const rows = askedRows(call).filter((row) => row !== undefined);
        call.reply.map(rows.length);
        for (const row of rows) {
          call.reply.text(row.name);
          writeDocs(call.reply, row);
        }
      },
    },
    getkeys: {
      arity: -4,
      summary: 'Extracts the keys of a command.',
      complexity: 'O(N)',
      isSecret: (_args, arg) => arg >= 3,
      run(call): void {
        const found = askedKeys(call);
        if (typeof found === 'string') return call.reply.error(found);
        call.reply.value(found.map(({ arg }) => call.copy(arg)));
      },
    },
    getkeysandflags: {
      arity: -4,
      complexity: 'O(N)',
      since: '7.0.0',
      summary: 'Extracts the keys of a command, with their access flags.',
      isSecret: (_args, arg) => arg >= 3,
      run(call): void {
        const found = askedKeys(call);
        if (typeof found === 'string') return call.reply.error(found);
        call.reply.value(found.map(({ arg, flags }) => [call.copy(arg), simpleStringSetReply(flags)]));
      },
    },
    info: {
      tips: ['nondeterministic_output_order'],
      summary: 'Describes commands for client libraries.',
      complexity: 'O(N)',
      syntax: '[command-name ...]',
      run(call): void {
        writeDescriptions(call.reply, askedRows(call));
      },
    },
    list: {
      tips: ['nondeterministic_output_order'],
      since: '7.0.0',
      summary: 'Returns the names of the commands.',
      complexity: 'O(N)',
      syntax: '[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern:pattern>]',
      run(call): void {
        const { args, reply } = call;
        const filter = args.count === 2 ? (): boolean => true : parse(call);
        if (filter === undefined) return reply.error(SYNTAX_ERROR);
        const names = everyRow(call)
          .filter((row) => filter(row))
          .map(({ name }) => name);
        reply.value(names);
      },
    },
  },
  run(call): void {
    writeDescriptions(call.reply, call.server.table.rows);
  },
};

function writeDescriptions(reply: ReplyBuffer, rows: readonly (Command | undefined)[]): void {
  reply.array(rows.length);
  for (const row of rows) {
    if (row === undefined) reply.null();
    else writeDescription(reply, row);
  }
}

/**
 * Encodes each command's reply once for each protocol. redis-cli and cluster clients ask for the whole table when they
 * connect, and rebuilding it each time would delay other clients.
 */
function cachedWriterOf(replyOf: (row: Command) => ReplyValue): (reply: ReplyBuffer, row: Command) => void {
  const byProtocol = { 2: new WeakMap<Command, Uint8Array>(), 3: new WeakMap<Command, Uint8Array>() };
  return (reply, row) => {
    const encoded = byProtocol[reply.protocol];
    const bytes = encoded.get(row);
    if (bytes === undefined) {
      const start = reply.end;
      reply.value(replyOf(row));
      encoded.set(row, new Uint8Array(reply.bytes.subarray(start, reply.end)));
    } else {
      reply.reserveValues(bytes.length);
      reply.raw(bytes);
    }
  };
}

interface AskedKey {
  readonly arg: number;
  readonly flags: readonly string[];
}

/** Returns the keys, or an error reply as a string. */
function askedKeys(call: AdminCall): AskedKey[] | string {
  const { args } = call;
  const count = args.count - 2;
  const name = (arg: number): string => printableText(args.bytes, args.starts[arg], args.ends[arg]);
  const base = call.server.table.findByName(name(2));
  const isContainer = base?.subcommands !== undefined && count >= 2;
  const command = isContainer ? call.server.table.findByFullName(`${name(2)}|${name(3)}`) : base;
  if (command === undefined) return 'ERR Invalid command specified';
  if (command.keySpecs.length === 0) return 'ERR The command has no key arguments';
  if (!arityFits(command, count)) return 'ERR Invalid number of arguments specified for command';
  const inner = { bytes: args.bytes, starts: args.starts.subarray(2), ends: args.ends.subarray(2), count };
  const found = command.keySpecs.flatMap((spec) =>
    keyIndexesOfSpec(spec, inner).map((arg) => ({ arg: arg + 2, flags: spec.flags })),
  );
  return found.length > 0 || command.flags.includes('no_mandatory_keys')
    ? found
    : 'ERR Invalid arguments specified for command';
}

function askedRows(call: AdminCall): readonly (Command | undefined)[] {
  const { args } = call;
  if (args.count === 2) return call.server.table.rows;
  const rows: (Command | undefined)[] = [];
  for (let at = 2; at < args.count; at += 1) {
    rows.push(call.server.table.findByFullName(printableText(args.bytes, args.starts[at], args.ends[at])));
  }
  return rows;
}

function everyRow(call: AdminCall): Command[] {
  return call.server.table.rows.flatMap((row) => [row, ...(row.subcommands ?? [])]);
}

function parse(call: AdminCall): ((row: Command) => boolean) | undefined {
  const { args } = call;
  if (args.count !== 5 || !call.isWord(2, 'filterby')) return undefined;
  const text = call.text(4).toLowerCase();
  if (call.isWord(3, 'module'))
    return ({ group }) => (text === 'rejson' && group === 'json') || (text === 'search' && group === 'search');
  if (call.isWord(3, 'aclcat')) return (row) => categoriesOf(row).includes(text);
  if (!call.isWord(3, 'pattern')) return undefined;
  const glob = new Glob(asciiBytes(text));
  return ({ name }) => glob.matches(asciiBytes(name), 0, name.length);
}
