/** Forwards a planned command to the leader of its keys, or in parts to several, and builds the reply. */
import type { Level } from '@torc/base/consistency-level';
import { type RequestOutcome, RoutedRequest } from '@torc/ring/request';
import type { EngineKey } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import { type CommandArgs, copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { CallArgsAndSession, Command, CommandForwardingContext, ReplySink } from '../command.ts';
import {
  renderError,
  withReplyMemoryAccounting,
  withPubSubMessages,
  MALFORMED_PEER_REPLY,
  renderException,
  type ReplyRenderer,
} from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { amendedContext, SCRIPT_RESEND_REPLY_PREFIX, type ScriptPlan } from './script-context.ts';
import {
  decodeArgs,
  encodeForwardedCommand,
  hasPubSubMessages,
  replyBytesOfLeaderResult,
  leaderExecutionTimeUsOf,
  markAsLivePageCommand,
  encodeScriptCall,
  ForwardedCommandReader,
} from './wire-format.ts';
import { readConsistencyLevelFor } from './levels.ts';
import type { CommandPlan } from './plan.ts';
import { unroutableError } from './shared-hash-range.ts';
import {
  leaderReplyOrRebuiltAfterFailover,
  messagesPublishedOnLeader,
  replyFromLeaderResult,
  longestLeaderTimeUsOf,
} from './reply-from-leader-result.ts';
import { readAcrossPartitions } from './cross-partition-mget.ts';
import { isError, firstLineOf } from './reply-parsing.ts';
import {
  recordReadForExec,
  recordWriteForWaitCommand,
  sendCallToLeaders,
  deadlineOf,
  type ForwardedRequestSettings,
  type RequestRounds,
  sendRequestsToLeaders,
} from './send.ts';
import { joinReplies } from './split.ts';

/** Returns the error reply that redirects the client to another node, or `undefined` to forward the command. */
export type ClientRedirectReplyCallback = (command: Command) => string | undefined;

type RequestTarget = Pick<CommandPlan, 'call' | 'command' | 'level' | 'rangeId'>;

/** A command that runs on a single leader. Its arguments are kept encoded, and decoded only on demand. */
class ForwardedCall extends RoutedRequest implements CallArgsAndSession {
  readonly call: Call;
  readonly session: Session;
  readonly command: Command;
  readonly sink: ReplySink;

  constructor(
    target: RequestTarget,
    sink: ReplySink,
    body: Uint8Array = encodedCall(target.call),
    writes: boolean = target.command.writes,
  ) {
    const { call, command, level, rangeId } = target;
    const { origin, session } = call;
    const timeoutMs = (call.ringHost as RingAccess).ring.options.deadlineMs;
    const head = { rangeId, body, writes, level, client: session.id, caller: session, budget: sink.budget };
    super(head, origin.deadlineMs ?? session.lastInputMs + timeoutMs);
    // This saves the router a clock read.
    if (origin.deadlineMs === undefined) this.timeoutMs = timeoutMs;
    this.call = call;
    this.session = session;
    this.command = command;
    this.sink = sink;
  }

  get args(): CommandArgs {
    return decodeArgs(this.body);
  }

  /** Sends the request in its client's order. */
  send(): void {
    this.sink.order?.(this);
    this.call.ringHost?.leaders.run(this);
  }

  onEnd(outcome: RequestOutcome): void {
    const command = this.command;
    if (this.writes) recordWriteForWaitCommand(this.session, this.rangeId, outcome);
    else recordReadForExec(this.session, outcome);
    if (outcome.outcome === 'answered' && command.onLeaderReply === undefined && !hasPubSubMessages(outcome.reply)) {
      this.sink.settle(replyBytesOfLeaderResult(outcome.reply), leaderExecutionTimeUsOf(outcome.reply), this);
    } else
      settleWith(this.call, command, this, this.sink, leaderReplyOrRebuiltAfterFailover(command, this, outcome), [
        outcome,
      ]);
  }
}

/** One attempt to run a script at a leader. */
class ForwardedScript extends ForwardedCall {
  readonly #script: ScriptPlan;

  constructor(target: RequestTarget, sink: ReplySink, body: Uint8Array, script: ScriptPlan) {
    super(target, sink, body, script.writes);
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

  /** A leader may ask once for the script's source, and once for another position. */
  #resend(wanted: string): void {
    const { call, command, level, sink } = this;
    const { leaders } = call.ringHost as RingAccess;
    const reader = new ForwardedCommandReader(this.body);
    const db = reader.varint();
    const context = amendedContext(this.#script, wanted);
    if (context === undefined) return sink.settle(renderError(MALFORMED_PEER_REPLY), 0, this);
    const rangeId = leaders.rangeIdAt(db, context.position);
    if (rangeId === undefined) return sink.settle(renderError(unroutableError(leaders, db)), 0, this);
    const body = encodeScriptCall(this.args, db, reader.protocol, context);
    const request = new ForwardedScript({ call, command, level, rangeId }, sink, body, { ...this.#script, context });
    request.deadlineMs = this.deadlineMs;
    request.role = this.role;
    request.keys = this.keys;
    request.send();
  }
}

/** Forwards a command with the route `leader`, or a script with that route or `cross-slot`. */
export function forwardWhole(
  plan: CommandPlan,
  ringHost: RingAccess,
  sink: ReplySink,
  redirect: ClientRedirectReplyCallback | undefined,
  script?: ScriptPlan,
): void {
  const { call, command, route } = plan;
  const moved = route === 'leader' && script?.context.isGuess !== true ? redirect?.(command) : undefined;
  if (moved !== undefined) return refuse(call, sink, moved);
  if (call.session.readsFromReplica && script === undefined)
    plan.level = levelAfterReadonly(plan, ringHost.ring) ?? plan.level;
  const { args, db, reply } = call;
  const request =
    script === undefined
      ? new ForwardedCall(plan, sink)
      : new ForwardedScript(plan, sink, encodeScriptCall(args, db, reply.protocol, script.context), script);
  if (route === 'cross-slot') request.role = route;
  // In an unsharded database, a script may use keys that it does not declare.
  if (!plan.isBarrier && !(plan.isUnsharded && script !== undefined)) request.keys = plan.keys;
  request.send();
}

/** Forwards a command without keys to the leader of a ring position. It is never redirected. */
export function forwardToRingPosition(
  call: Call,
  { leaders }: RingAccess,
  { command, sink }: CommandForwardingContext,
  { bucket, position }: EngineKey,
  level: Level,
): void {
  const rangeId = leaders.rangeIdAt(bucket, position);
  if (rangeId === undefined) refuse(call, sink, unroutableError(leaders, bucket));
  else leaders.run(new ForwardedCall({ call, command, level, rangeId }, sink));
}

/** Answers a command that has not been sent. */
export function refuse(call: Call, sink: ReplySink, error: string): void {
  sink.settle(renderError(error), 0, copyCallArgsWithSession(call));
}

function encodedCall({ args, db, reply, session }: Call): Uint8Array {
  const body = encodeForwardedCommand(args, db, reply.protocol);
  if (session.isLivePage) markAsLivePageCommand(body);
  return body;
}

/**
 * In a ring with zones, Valkey GLIDE's READONLY also applies on a node without a replica of the key. GLIDE assumes that
 * a node belongs to one shard, so it sends some reads to the wrong node of the right zone.
 */
function levelAfterReadonly(plan: CommandPlan, ring: RingAccess['ring']): Level | undefined {
  const { call, command, position } = plan;
  if (!isGlideSession(call.session) || !command.isRead || !plan.hasFastPath) return undefined;
  if (ring.zoneOf(ring.actor) === undefined) return undefined;
  if (ring.replicasAt(call.db, position).some(({ actor }) => actor === ring.actor)) return undefined;
  return readConsistencyLevelFor(call, command, position);
}

/** GLIDE's library name includes its language, as in `GlideJS` and `GlideJava`. */
function isGlideSession({ libraryName }: Session): boolean {
  return libraryName.startsWith('Glide');
}

/** Forwards a command to the leader of its first key, which runs it as a transaction. It is never redirected. */
export function forwardAcrossSlots(plan: CommandPlan, { leaders }: RingAccess, sink: ReplySink): void {
  const request = new ForwardedCall(plan, sink);
  request.role = 'cross-slot';
  leaders.run(request);
}

/**
 * Forwards a command that was split by partition. Each resulting subcommand goes to the leader of its partition, and
 * those for the same leader share one message.
 */
export function forwardParts({ call, command, parts = [] }: CommandPlan, ringHost: RingAccess, sink: ReplySink): void {
  const caller = copyCallArgsWithSession(call);
  if (command.isRead && command.acrossSlots === 'list') {
    const read = readAcrossPartitions(call, caller.args, ringHost, parts);
    const settled = read.then(([values, last]) => settleWith(call, command, caller, sink, values, last));
    void runInBackground(call.server.clock, settled);
    return;
  }
  const { args, db, reply } = call;
  const requests = parts.map(({ rangeId, picks }) => ({
    rangeId,
    body: encodeForwardedCommand(args, db, reply.protocol, picks),
  }));
  sendCallToLeaders(call, ringHost, requests, command, (outcomes) => {
    const replies = outcomes.map((outcome, i) =>
      outcome.outcome === 'answered'
        ? replyBytesOfLeaderResult(outcome.reply).view()
        : leaderReplyOrRebuiltAfterFailover(command, { args: decodeArgs(requests[i]?.body as Uint8Array) }, outcome),
    );
    settleWith(call, command, caller, sink, joinReplies(command, caller.args, parts, replies), outcomes);
  });
}

/** Sends the requests of a planned transaction, each round after the previous one has ended. */
export function forwardInRounds(
  { call, level, route, writes }: Pick<CommandPlan, 'call' | 'level' | 'route'> & { readonly writes: boolean },
  ringHost: RingAccess,
  sink: ReplySink,
  rounds: RequestRounds<ReplyRenderer | Promise<ReplyRenderer>>,
): void {
  const caller = copyCallArgsWithSession(call);
  const role = route === 'cross-slot' ? route : 'command';
  // The budget applies only if the transaction is not split.
  const budget = route === 'split' ? undefined : sink.budget;
  const deadlineMs = deadlineOf(call, ringHost);
  const settings: ForwardedRequestSettings = { session: call.session, writes, level, deadlineMs, role, budget };
  // The execution time at the leaders. Of requests that ran at the same time, the slowest counts.
  let tookUs = 0;
  const settle = (render: ReplyRenderer): void => sink.settle(render, tookUs, caller);
  const resume = (outcomes: readonly RequestOutcome[]): void => {
    tookUs += longestLeaderTimeUsOf(outcomes);
    const { done, value } = rounds.next(outcomes);
    if (done !== true) return sendRequestsToLeaders(ringHost.leaders, settings, value, resume);
    if (typeof value === 'function') return settle(value);
    const settled = value.then(settle, (error: unknown) => settle(renderException(error)));
    void runInBackground(call.server.clock, settled);
  };
  resume([]);
}

export function copyCallArgsWithSession({ args, session }: Call): CallArgsAndSession {
  return { args: copyArgs(args), session };
}

function settleWith(
  call: Call,
  command: Command,
  caller: CallArgsAndSession,
  sink: ReplySink,
  reply: Uint8Array,
  outcomes: readonly RequestOutcome[],
): void {
  const render =
    command.onLeaderReply?.(call, caller.args, reply) ??
    withReplyMemoryAccounting(reply.length, (into) => into.raw(reply));
  for (const { outcome } of outcomes) {
    if (outcome === 'unknown' || outcome === 'rejected') render.hasFailed = true;
    else if (outcome === 'done' && !isError(reply)) call.node.probe.reached('reply reconstructed');
  }
  const messages = outcomes.flatMap(messagesPublishedOnLeader);
  sink.settle(withPubSubMessages(render, caller.session.outbox, messages), longestLeaderTimeUsOf(outcomes), caller);
}
