/** FUNCTION: manages libraries of Lua functions, which are durable and the same on every node. */
import { latin1Bytes } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import { Glob } from '@torc/base/glob';
import { sleep } from '@torc/node/time/sleep';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import { subcommandSyntaxError, CommandAborted, TorcLimitError } from '../errors.ts';
import { hasValidFlushMode } from '../keys/flush.ts';
import type { ReplyRenderer } from '../render.ts';
import { simpleStringSetReply } from '../table/description.ts';
import type { ContainerCommandRow, Subcommand } from '../table/row.ts';
import { scriptSourceArg } from './invocation.ts';
import type { Library, RestorePolicy } from './libraries.ts';
import type { LibraryEntry } from './libraries-document.ts';
import { decodeFunctionDumpPayload, encodeFunctionDumpPayload } from './libraries-payload.ts';
import { kill } from './script.ts';
import type { RunningFunction } from './scripts.ts';

const ON_ALL_SHARDS = ['request_policy:all_shards', 'response_policy:all_succeeded'];

const RESTORE_POLICIES: readonly RestorePolicy[] = ['append', 'replace', 'flush'];

/** The interpreter's steps after which FUNCTION RESTORE continues to compile in a later event-loop turn. */
const STEPS_PER_TURN = 100_000;

const OK: ReplyRenderer = (reply) => reply.ok();

export const functionCommand: ContainerCommandRow = {
  name: 'function',
  since: '7.0.0',
  summary: 'Manages libraries of Lua functions.',
  helpSince: '7.0.0',
  shared: { flags: ['noscript'] },
  subcommands: {
    load: {
      flags: ['denyoom', 'noscript'],
      summary: 'Stores a library on every node, and returns its name.',
      syntax: '[REPLACE] function-code',
      ...changing(load),
    },
    delete: {
      summary: 'Deletes a library on every node.',
      syntax: 'library-name',
      ...changing(({ args, server }) => server.scripts.libraries.delete(argText(args, 2)).then(() => OK)),
    },
    flush: {
      summary: 'Deletes all libraries on every node.',
      complexity: 'O(N)',
      syntax: '[ASYNC | SYNC]',
      ...changing(async (call) => {
        checkFlush(call);
        await call.server.scripts.libraries.flush();
        return OK;
      }),
      // Inside a transaction, the command cannot wait for the disk. It is allowed there if it has nothing to delete.
      mayQueue: ({ server }) => server.scripts.libraries.all.length === 0,
      run(call): void {
        if (call.result !== undefined) return call.reply.ok();
        checkFlush(call);
        if (call.server.scripts.libraries.all.length === 0) return call.reply.ok();
        throw new TorcLimitError('ERR FUNCTION FLUSH cannot delete libraries inside a transaction');
      },
    },
    dump: {
      summary: 'Returns all libraries as a payload for FUNCTION RESTORE.',
      complexity: 'O(N)',
      run: ({ reply, server }) =>
        reply.value(encodeFunctionDumpPayload(server.scripts.libraries.all.map(({ source }) => source))),
    },
    restore: {
      flags: ['denyoom', 'noscript'],
      summary: 'Stores the libraries of a payload from FUNCTION DUMP on every node: all of them, or none.',
      complexity: 'O(N)',
      syntax: 'serialized-value [FLUSH | APPEND | REPLACE]',
      ...changing(restore),
    },
    list: {
      tips: ['nondeterministic_output_order'],
      summary: 'Lists the libraries and their functions.',
      complexity: 'O(N)',
      syntax: '[LIBRARYNAME library-name-pattern] [WITHCODE]',
      run: list,
    },
    stats: {
      flags: ['noscript', 'allow_busy'],
      tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
      summary: 'Returns the function that has been running longest on this node, and counts libraries and functions.',
      run: stats,
    },
    kill,
  },
};

/**
 * Builds a subcommand that changes the libraries. It replies once the change is on the disks of all reachable nodes,
 * which must be a majority.
 */
function changing(
  change: (call: Call) => Promise<ReplyRenderer>,
): Pick<Subcommand, 'writes' | 'tips' | 'begin' | 'run'> {
  return {
    writes: true,
    tips: ON_ALL_SHARDS,
    begin: (call) =>
      change(call).catch((error: unknown) => {
        if (!(error instanceof DiskError && error.code === 'full')) throw error;
        throw new CommandAborted('DISKFULL the disk is full: the libraries were not changed');
      }),
    run: ({ reply, result }) => (result as ReplyRenderer)(reply),
  };
}

async function load(call: Call): Promise<ReplyRenderer> {
  const { args, server } = call;
  for (let arg = 2; arg < args.count - 1; arg += 1) {
    if (!call.isWord(arg, 'replace')) throw new CommandAborted(`ERR Unknown option given: ${call.text(arg)}`);
  }
  const source = scriptSourceArg(call, args.count - 1);
  const { name, functions } = server.scripts.describe(source);
  await server.scripts.libraries.load({ name, source, functions }, args.count > 3);
  return (reply) => reply.text(name);
}

async function restore(call: Call): Promise<ReplyRenderer> {
  const { args, server } = call;
  const { clock, scripts } = server;
  if (args.count > 4) throw new CommandAborted(subcommandSyntaxError(args, 'FUNCTION'));
  const policy = args.count === 3 ? 'append' : RESTORE_POLICIES.find((word) => call.isWord(3, word));
  if (policy === undefined) {
    throw new CommandAborted('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
  }
  const libraries = new Map<string, Library>();
  let turnBeganAt = scripts.interpreter.work;
  for (const source of decodeFunctionDumpPayload(call.copy(2))) {
    const { name, functions } = scripts.describe(source);
    if (libraries.has(name)) throw new CommandAborted(`ERR Library '${name}' already exists`);
    libraries.set(name, { name, source, functions });
    if (scripts.interpreter.work - turnBeganAt < STEPS_PER_TURN) continue;
    await sleep(clock, 1);
    turnBeganAt = scripts.interpreter.work;
  }
  await scripts.libraries.restore([...libraries.values()], policy);
  return OK;
}

function checkFlush(call: Call): void {
  if (call.args.count > 3) throw new CommandAborted(subcommandSyntaxError(call.args, 'FUNCTION'));
  if (!hasValidFlushMode(call, 2)) throw new CommandAborted('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
}

function list(call: Call): void {
  const { args, reply, server } = call;
  let glob: Glob | undefined;
  let withCode = false;
  for (let arg = 2; arg < args.count; arg += 1) {
    if (!withCode && call.isWord(arg, 'withcode')) withCode = true;
    else if (glob !== undefined || !call.isWord(arg, 'libraryname')) {
      return reply.error(`ERR Unknown argument ${call.text(arg)}`);
    } else if (arg + 1 === args.count) return reply.error('ERR library name argument was not given');
    else glob = new Glob(call.copy((arg += 1)));
  }
  const listed = server.scripts.libraries.all.filter(
    ({ name }) => glob?.matches(latin1Bytes(name), 0, name.length) ?? true,
  );
  reply.value(listed.map((library) => describe(library, withCode)));
}

function describe({ name, source, functions }: LibraryEntry, withCode: boolean): ReplyValue {
  return {
    library_name: name,
    engine: 'LUA',
    functions: functions.map((one) => ({
      name: one.name,
      description: one.description === undefined ? null : latin1Bytes(one.description),
      flags: simpleStringSetReply(one.flags),
    })),
    library_code: withCode ? latin1Bytes(source) : undefined,
  };
}

function stats({ reply, session, server: { clock, scripts } }: Call): void {
  const [running] = scripts.runningFunctions;
  const { all } = scripts.libraries;
  const functionCount = all.reduce((count, { functions }) => count + functions.length, 0);
  reply.value({
    running_script: running === undefined ? null : describeRunning(running, clock.monotonicMs(), session.readsAllData),
    engines: { LUA: { libraries_count: all.length, functions_count: functionCount } },
  });
}

function describeRunning({ args, beganMs }: RunningFunction, nowMs: number, showsData: boolean): ReplyValue {
  // The keys and values follow FCALL and the function's name.
  const command = Array.from({ length: showsData ? args.count : 2 }, (_, arg) =>
    args.bytes.subarray(args.starts[arg], args.ends[arg]),
  );
  return { name: argText(args, 1), command, duration_ms: Math.floor(nowMs - beganMs) };
}
