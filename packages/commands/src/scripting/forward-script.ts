/**
 * Sends a script to the leader of its keys. The node that received the command compiles the script and decides
 * NOSCRIPT, so a client needs to load a script only on that node.
 *
 * EVALSHA and FCALL are first sent without the source, which a leader asks for if it lacks it. A script without
 * declared keys is first sent to the leader of slot 0, and again to the right leader if it uses a key of another slot.
 * In both cases the first attempt has written nothing.
 */
import type { RequestOutcome } from '@torc/ring/request';
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command, ReplySink } from '../command.ts';
import { renderError } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { readLevelIn } from '../routing/levels.ts';
import { ForwardedCommandReader, encodeScriptCall } from '../routing/wire-format.ts';
import { type ClientRedirectReplyCallback, ForwardedCall, refuse, type RequestTarget } from '../routing/forward.ts';
import type { CommandPlan } from '../routing/plan.ts';
import { replyFromLeaderResult } from '../routing/reply-from-leader-result.ts';
import { firstLineOf } from '../routing/reply-parsing.ts';
import {
  type ForwardedScriptSource,
  SCRIPT_RESEND_REPLY_PREFIX,
  type ForwardedScriptContext,
} from '../routing/script-context.ts';
import { unroutableError } from '../routing/shared-hash-range.ts';
import type { QueuedTransactionCall } from '../table/keys.ts';
import { type ResolvedScript, resolveScript } from './invocation.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';
import { scriptAclAccountOf } from './script-command-runner.ts';

const NO_PROGRAMS: readonly ForwardedScriptSource[] = [];

export function forwardScript(plan: CommandPlan, sink: ReplySink, redirect?: ClientRedirectReplyCallback): void {
  const { call, command, route } = plan;
  const { args, db } = call;
  const script = resolveScript(call, command);
  if (route === 'refused') return refuse(call, sink, plan.error);
  const moved = route === 'leader' && script.keyCount > 0 ? redirect?.(command) : undefined;
  if (moved !== undefined) return refuse(call, sink, moved);
  const body = encodeScriptCall(args, db, call.reply.protocol, {
    position: plan.position,
    isGuess: script.keyCount === 0,
    isScriptImplied: command.script === 'sha',
    user: userOf(call),
    programs: command.script === 'function' ? [named(script, '')] : NO_PROGRAMS,
  });
  if (script.isReadOnly) plan.level = readLevelIn(call, db);
  const request = new ForwardedScript(script, plan, sink, body);
  if (route === 'cross-slot') request.role = route;
  // In an unsharded database, a script may use keys that it does not declare.
  if (!plan.isUnsharded && !plan.isBarrier) request.keys = plan.keys;
  request.send();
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

function named({ functionName = '', program }: ResolvedScript, source: string): ForwardedScriptSource {
  return { name: functionName, sha: program.sha, source };
}

function userOf(call: Call): string {
  const account = scriptAclAccountOf(call);
  return account === undefined ? '' : call.server.scripts.callers.encode(account);
}

/** One attempt to run a script at a leader. */
class ForwardedScript extends ForwardedCall {
  readonly #script: ResolvedScript;

  constructor(script: ResolvedScript, target: RequestTarget, sink: ReplySink, body: Uint8Array) {
    super(target, sink, body, !script.isReadOnly);
    this.#script = script;
  }

  override onEnd(outcome: RequestOutcome): void {
    const { scripts } = this.call.server;
    if (this.role === 'cross-slot') (scripts.crossingSlots ??= new WeakSet()).add(this.#script.program);
    if (
      outcome.outcome === 'answered' &&
      outcome.reply.bytes[outcome.reply.start] === SCRIPT_RESEND_REPLY_PREFIX.charCodeAt(0)
    ) {
      this.#resend(firstLineOf(replyFromLeaderResult(outcome)));
    } else super.onEnd(outcome);
  }

  /** A leader can ask for each of the two things only once. */
  #resend(wanted: string): void {
    const { call, command, level, sink } = this;
    const { leaders } = call.ringHost as RingAccess;
    const script = this.#script;
    const reader = new ForwardedCommandReader(this.body);
    const db = reader.varint();
    const context = amended(reader.context as ForwardedScriptContext, wanted, script);
    const rangeId = context && leaders.rangeIdAt(db, context.position);
    if (context === undefined || rangeId === undefined) {
      const problem =
        context === undefined ? 'UNAVAILABLE another node sent a malformed reply' : unroutableError(leaders, db);
      return sink.settle(renderError(problem), 0, this);
    }
    const body = encodeScriptCall(this.args, db, reader.protocol, context);
    const request = new ForwardedScript(script, { call, command, level, rangeId }, sink, body);
    request.deadlineMs = this.deadlineMs;
    request.role = this.role;
    request.keys = this.keys;
    request.send();
  }
}

/** Returns the context with the source or the position that a leader wants, or `undefined` if it already had that. */
function amended(
  context: ForwardedScriptContext,
  wanted: string,
  script: ResolvedScript,
): ForwardedScriptContext | undefined {
  if (wanted !== 'source')
    return context.isGuess ? { ...context, position: Number(wanted) >>> 0, isGuess: false } : undefined;
  const lacksSource = context.isScriptImplied || (context.programs[0]?.source === '' && script.program.source !== '');
  if (!lacksSource) return undefined;
  return { ...context, isScriptImplied: false, programs: [named(script, script.program.source)] };
}
