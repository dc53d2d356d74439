/**
 * Sends a script to the leader of its keys. The node that received the command compiles the script and decides
 * NOSCRIPT, so a client needs to load a script only on that node.
 *
 * EVALSHA and FCALL are first sent without the source, which a leader asks for if it lacks it. A script without
 * declared keys is first sent to the leader of slot 0, and again to the right leader if it uses a key of another slot.
 * In both cases the first attempt has written nothing.
 */
import { type RouterApi, type RoutedRequestInit, type RequestOutcome, RoutedRequest } from '@torc/ring/request';
import { argText, type CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { CallArgsAndSession, Command, CommandForwardingContext, ReplySink } from '../command.ts';
import { renderError, withReplyMemoryAccounting, withPubSubMessages, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { readLevelIn, writeLevelIn } from '../routing/levels.ts';
import {
  decodeArgs,
  ForwardedCommandReader,
  hasPubSubMessages,
  replyBytesOfLeaderResult,
  encodeScriptCall,
  leaderExecutionTimeUsOf,
} from '../routing/wire-format.ts';
import { copyCallArgsWithSession } from '../routing/forward.ts';
import { messagesPublishedOnLeader, replyFromLeaderResult } from '../routing/reply-from-leader-result.ts';
import { firstLineOf } from '../routing/reply-parsing.ts';
import {
  type ForwardedScriptSource,
  SCRIPT_RESEND_REPLY_PREFIX,
  type ForwardedScriptContext,
} from '../routing/script-context.ts';
import { recordWriteForWaitCommand } from '../routing/send.ts';
import { routingErrorReply, HashRangeOfKeysFinder, unroutableError } from '../routing/shared-hash-range.ts';
import type { Session } from '../session.ts';
import type { QueuedTransactionCall } from '../table/keys.ts';
import { type ResolvedScript, resolveScript } from './invocation.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';
import type { ScriptingState } from './scripts.ts';
import { scriptAclAccountOf } from './script-command-runner.ts';

const NO_PROGRAMS: readonly ForwardedScriptSource[] = [];

export function forwardScript(
  call: Call,
  { leaders, ring }: RingAccess,
  { command, redirect, sink }: CommandForwardingContext,
): void {
  const { args, db, session } = call;
  const script = resolveScript(call, command);
  const place = new HashRangeOfKeysFinder(leaders);
  place.addKeys(call, command);
  const role = place.roleOf(call, command);
  const refusal =
    role === 'cross-slot' ? undefined : (place.problem ?? (script.keyCount > 0 ? redirect?.(command) : undefined));
  const rangeId = place.rangeId ?? leaders.rangeIdAt(db, place.position);
  if (refusal !== undefined || rangeId === undefined) {
    return sink.settle(
      renderError(routingErrorReply(call, refusal ?? unroutableError(leaders, db))),
      0,
      copyCallArgsWithSession(call),
    );
  }
  const body = encodeScriptCall(args, db, call.reply.protocol, {
    position: place.position,
    isGuess: script.keyCount === 0,
    isScriptImplied: command.script === 'sha',
    user: userOf(call),
    programs: command.script === 'function' ? [named(script, '')] : NO_PROGRAMS,
  });
  const writes = command.writes && !script.isReadOnly;
  const level = writes ? writeLevelIn(call, db) : readLevelIn(call, db);
  const head = { rangeId, body, writes, level, client: session.id, role, caller: session, budget: sink.budget };
  const deadlineMs = call.origin.deadlineMs ?? session.lastInputMs + ring.options.deadlineMs;
  const request = new ForwardedScript(head, deadlineMs, {
    leaders,
    script,
    session,
    sink,
    scripts: call.server.scripts,
  });
  sink.order?.(request);
  leaders.run(request);
}

/** Whether a script's declared keys are in several slots, or it has used several slots in an earlier call here. */
export function mayScriptCrossSlots(call: Call, { leaders }: RingAccess, command: Command): boolean {
  const { cache, crossingSlots, libraries } = call.server.scripts;
  const place = new HashRangeOfKeysFinder(leaders);
  place.addKeys(call, command);
  if (place.problem !== undefined || crossingSlots === undefined) return place.problem !== undefined;
  const text = argText(call.args, 1);
  const named = command.script === 'function' ? libraries.find(text) : undefined;
  const program = command.script === 'sha' ? cache.find(text.toLowerCase()) : (named ?? cache.findBySource(text));
  return program !== undefined && crossingSlots.has(program);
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

interface Sender {
  readonly leaders: RouterApi;
  readonly script: ResolvedScript;
  readonly session: Session;
  readonly sink: ReplySink;
  readonly scripts: Pick<ScriptingState, 'crossingSlots'>;
}

/** One attempt to run a script at a leader. Its arguments are kept encoded, and decoded only on demand. */
class ForwardedScript extends RoutedRequest implements CallArgsAndSession {
  readonly #sender: Sender;

  constructor(head: RoutedRequestInit, deadlineMs: number, sender: Sender) {
    super(head, deadlineMs);
    this.#sender = sender;
  }

  get args(): CommandArgs {
    return decodeArgs(this.body);
  }

  get session(): Session {
    return this.#sender.session;
  }

  onEnd(outcome: RequestOutcome): void {
    const { script, scripts, session, sink } = this.#sender;
    if (this.role === 'cross-slot') (scripts.crossingSlots ??= new WeakSet()).add(script.program);
    if (
      outcome.outcome === 'answered' &&
      outcome.reply.bytes[outcome.reply.start] === SCRIPT_RESEND_REPLY_PREFIX.charCodeAt(0)
    ) {
      return this.#resend(firstLineOf(replyFromLeaderResult(outcome)));
    }
    if (this.writes) recordWriteForWaitCommand(session, this.rangeId, outcome);
    if (outcome.outcome === 'answered' && !hasPubSubMessages(outcome.reply)) {
      sink.settle(replyBytesOfLeaderResult(outcome.reply), leaderExecutionTimeUsOf(outcome.reply), this);
    } else this.#settleWithRender(outcome);
  }

  #settleWithRender(outcome: RequestOutcome): void {
    const { session, sink } = this.#sender;
    const reply = replyFromLeaderResult(outcome);
    const render: ReplyRenderer = withReplyMemoryAccounting(reply.length, (into) => into.raw(reply));
    render.hasFailed = outcome.outcome !== 'answered';
    const tookUs = outcome.outcome === 'answered' ? leaderExecutionTimeUsOf(outcome.reply) : 0;
    sink.settle(withPubSubMessages(render, session.outbox, messagesPublishedOnLeader(outcome)), tookUs, this);
  }

  /** A leader can ask for each of the two things only once. */
  #resend(wanted: string): void {
    const { leaders, script, sink } = this.#sender;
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
    const { writes, level, client, role, caller, budget } = this;
    const head = { rangeId, body, writes, level, client, role, caller, budget };
    const request = new ForwardedScript(head, this.deadlineMs, this.#sender);
    sink.order?.(request);
    leaders.run(request);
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
