/** Finds the program that a call of EVAL, EVALSHA or FCALL names, and checks that the call may run it. */
import { argText, NOT_AN_INTEGER, argTexts } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { CommandAborted, TorcLimitError } from '../errors.ts';
import { ScriptResendNeededError } from '../routing/script-context.ts';
import { FIRST_SCRIPT_KEY_ARG_INDEX } from '../table/keys.ts';
import type { ScriptInvocation, LuaProgramSource } from './lua/bridge.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';
import { SHA1_HEX_LENGTH } from './script-cache.ts';

export type ScriptCommand = Pick<Command, 'script' | 'writes'>;

export interface ResolvedScript extends Pick<ScriptInvocation, 'program' | 'functionName'> {
  readonly keyCount: number;
  readonly isReadOnly: boolean;
  readonly allowsOom?: boolean;
  readonly needsUnshardedDatabase?: boolean;
}

const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';

/** Throws a `CommandAborted` with Redis's error reply if the call is invalid. The checks are in Redis's order. */
export function resolveScript(call: Call, { script, writes }: ScriptCommand): ResolvedScript {
  const { bytes, starts, ends } = call.args;
  if (script === 'sha' && (ends[1] as number) - (starts[1] as number) !== SHA1_HEX_LENGTH)
    throw new CommandAborted(NO_SCRIPT);
  const { scripts } = call.server;
  const known =
    script === 'source' ? scripts.cache.findSourceAt(bytes, starts[1] as number, ends[1] as number) : undefined;
  const name = script === 'sha' || known !== undefined ? '' : scriptSourceArg(call, 1);
  const library = script === 'function' ? libraryOf(call, name) : undefined;
  const keyCount = keyCountOf(call, library === undefined ? NOT_AN_INTEGER : 'ERR Bad number of keys provided');
  const program = known ?? library ?? (script === 'sha' ? cachedScript(call) : scripts.add(name, 'eval'));
  const functionName = library && name;
  const flags = scripts.flagsOf(program, functionName);
  if (flags === undefined) return { program, functionName, keyCount, isReadOnly: !writes };
  const needsUnshardedDatabase = flags.includes('no-cluster');
  if (needsUnshardedDatabase && !call.isUnsharded(call.db)) {
    throw new TorcLimitError("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  }
  const isReadOnly = flags.includes('no-writes');
  if (!isReadOnly && !writes) {
    throw new CommandAborted('ERR Can not execute a script with write flag using *_ro command.');
  }
  return {
    program,
    functionName,
    keyCount,
    isReadOnly,
    allowsOom: flags.includes('allow-oom'),
    needsUnshardedDatabase,
  };
}

export function scriptInvocationOf(call: Call, { program, functionName, keyCount }: ResolvedScript): ScriptInvocation {
  const { args, reply, server } = call;
  const firstArg = FIRST_SCRIPT_KEY_ARG_INDEX + keyCount;
  return {
    program,
    functionName,
    keys: argTexts(args, FIRST_SCRIPT_KEY_ARG_INDEX, firstArg),
    args: argTexts(args, firstArg),
    protocol: reply.protocol,
    randomState: Math.floor(server.random() * 2 ** 48),
  };
}

/** Returns an argument that may be the source of a program. Throws a `TorcLimitError` if it is too long. */
export function scriptSourceArg({ args }: Call, arg: number): string {
  if ((args.ends[arg] as number) - (args.starts[arg] as number) <= MAX_SOURCE_BYTES) return argText(args, arg);
  throw new TorcLimitError(
    `ERR a script or library may have at most ${MAX_SOURCE_BYTES} bytes: pass data as arguments`,
  );
}

function keyCountOf(call: Call, notANumber: string): number {
  const count = call.int64(2);
  if (count === undefined) throw new CommandAborted(notANumber);
  if (count < 0) throw new CommandAborted("ERR Number of keys can't be negative");
  if (count <= call.args.count - FIRST_SCRIPT_KEY_ARG_INDEX) return Number(count);
  throw new CommandAborted("ERR Number of keys can't be greater than number of args");
}

function cachedScript(call: Call): LuaProgramSource {
  const { args, server } = call;
  const { scriptContext } = call.origin;
  const mayUseCache = scriptContext === undefined || scriptContext.isScriptImplied;
  const program = mayUseCache
    ? server.scripts.cache.findAt(args.bytes, args.starts[1] as number)
    : sent(call, 'sha', argText(args, 1).toLowerCase());
  if (program !== undefined) return program;
  throw scriptContext?.isScriptImplied === true ? new ScriptResendNeededError('source') : new CommandAborted(NO_SCRIPT);
}

function libraryOf(call: Call, name: string): LuaProgramSource {
  const program =
    call.origin.scriptContext === undefined ? call.server.scripts.libraries.find(name) : sent(call, 'name', name);
  if (program === undefined) throw new CommandAborted('ERR Function not found');
  return program;
}

/**
 * On a leader, returns the program that the forwarding node has found. Throws a `ScriptResendNeededError` if its source
 * is needed.
 */
function sent({ origin, server }: Call, field: 'name' | 'sha', wanted: string): LuaProgramSource | undefined {
  const { scriptContext } = origin;
  const { cache } = server.scripts;
  const named = scriptContext?.programs.find((one) => one[field] === wanted);
  if (named === undefined) return undefined;
  const known = cache.find(named.sha);
  if (known !== undefined) return known;
  // A transaction always carries its sources. If several functions share a library, only the first entry has it.
  const source = scriptContext?.programs.find(({ sha }) => sha === named.sha)?.source ?? '';
  const program = cache.programOf(source);
  if (program.sha !== named.sha) throw new ScriptResendNeededError('source');
  cache.add(program, 'eval');
  return program;
}
