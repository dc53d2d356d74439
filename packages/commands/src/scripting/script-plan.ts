/**
 * Plans what the leader of a script's keys must be sent. The node that received the command compiles the script and
 * decides NOSCRIPT, so a client needs to load a script only on that node.
 */
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { readLevelIn } from '../routing/levels.ts';
import type { CommandPlan } from '../routing/plan.ts';
import type { ForwardedScriptSource, ForwardedScriptContext, ScriptPlan } from '../routing/script-context.ts';
import type { QueuedTransactionCall } from '../table/keys.ts';
import { resolveScript } from './invocation.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';
import { scriptAclAccountOf } from './script-command-runner.ts';

const NO_PROGRAMS: readonly ForwardedScriptSource[] = [];

/** Completes the plan of a script. Throws a `CommandAborted` if the script is unknown or the call is invalid. */
export function planScript(plan: CommandPlan): ScriptPlan {
  const { call, command } = plan;
  const { functionName = '', isReadOnly, keyCount, program } = resolveScript(call, command);
  if (isReadOnly) plan.level = readLevelIn(call, call.db);
  const context = {
    position: plan.position,
    isGuess: keyCount === 0,
    isScriptImplied: command.script === 'sha',
    user: userOf(call),
    programs: command.script === 'function' ? [{ name: functionName, sha: program.sha, source: '' }] : NO_PROGRAMS,
  };
  return { context, program, writes: !isReadOnly };
}

/**
 * Returns the context for the scripts in a transaction, or `undefined` if it has none. It includes all sources, because
 * a transaction cannot be sent again after its first commands have run. A command that covers a whole database needs
 * the context too, for the caller's permissions.
 */
export function scriptContextOfTransaction(
  queue: readonly QueuedTransactionCall[],
  position: number,
): ForwardedScriptContext | undefined {
  const first = queue.find(({ command }) => command.script !== undefined || command.coversDatabase === true);
  if (first === undefined) return undefined;
  const programs = new Map<string, ForwardedScriptSource>();
  const shas = new Set<string>();
  for (const { call, command } of queue) {
    const found = findProgram(call, command);
    if (found === undefined) continue;
    const { name, sha, source } = found;
    if (!programs.has(sha + name)) programs.set(sha + name, { name, sha, source: shas.has(sha) ? '' : source });
    shas.add(sha);
  }
  return {
    position,
    isGuess: false,
    isScriptImplied: false,
    user: userOf(first.call),
    programs: [...programs.values()],
  };
}

/**
 * Returns the program that a queued EVALSHA or FCALL names, if this node has it. The script of an EVAL or SCRIPT LOAD
 * is only added to the cache. Nothing is compiled here, because that could take long for a large transaction; the
 * leader reports errors.
 */
function findProgram(
  { args, server: { scripts } }: Call,
  { loadsScript = false, script }: Command,
): ForwardedScriptSource | undefined {
  if (script === undefined && !loadsScript) return undefined;
  const text = argText(args, loadsScript ? 2 : 1);
  if (script === 'source' || loadsScript) {
    if (text.length <= MAX_SOURCE_BYTES) scripts.cache.add(scripts.cache.programOf(text), 'eval');
    return undefined;
  }
  const program = script === 'sha' ? scripts.cache.find(text.toLowerCase()) : scripts.libraries.find(text);
  return program && { ...program, name: script === 'sha' ? '' : text };
}

function userOf(call: Call): string {
  const account = scriptAclAccountOf(call);
  return account === undefined ? '' : call.server.scripts.callers.encode(account);
}
