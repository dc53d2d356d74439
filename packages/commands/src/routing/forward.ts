/** Forwards a command to the leader of its keys, or in parts to several leaders, and builds the client's reply. */
import { CodecError } from '@torc/base/errors';
import type { Level } from '@torc/base/consistency-level';
import { isUnsharded, type RequestOutcome, RoutedRequest } from '@torc/ring/request';
import type { EngineKey } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import { type CommandArgs, copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { CallArgsAndSession, Command, CommandForwardingContext, ReplySink } from '../command.ts';
import { errorReplyOfException } from '../errors.ts';
import {
  renderError,
  withReplyMemoryAccounting,
  withPubSubMessages,
  type ReplyRenderer,
  renderException,
} from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { singleKeyArgIndex } from '../table/keys.ts';
import { canRunAcrossSlots } from '../cross-slot/support.ts';
import {
  decodeArgs,
  encodeForwardedCommand,
  hasPubSubMessages,
  replyBytesOfLeaderResult,
  leaderExecutionTimeUsOf,
  markAsLivePageCommand,
} from './wire-format.ts';
import { consistencyLevelOf, readConsistencyLevelFor } from './levels.ts';
import { routeOfCommand } from './multi-slot-route.ts';
import {
  CROSS_SLOT,
  isCrossSlotProblem,
  routingErrorReply,
  HashRangeOfKeysFinder,
  unroutableError,
} from './shared-hash-range.ts';
import { leaderReplyOrRebuiltAfterFailover, messagesPublishedOnLeader } from './reply-from-leader-result.ts';
import { readAcrossPartitions } from './cross-partition-mget.ts';
import { fetchKeysAndRunLocally } from './fetched-values.ts';
import { isError } from './reply-parsing.ts';
import { recordReadForExec, recordWriteForWaitCommand, sendCallToLeaders } from './send.ts';
import { joinReplies, type PerLeaderCommandPart, splitByPartition } from './split.ts';

/** Returns the error reply that redirects the client to another node, or `undefined` to forward the command. */
export type ClientRedirectReplyCallback = (command: Command) => string | undefined;

/** A command that runs on a single leader. Its arguments are kept encoded, and decoded only on demand. */
class ForwardedCall extends RoutedRequest implements CallArgsAndSession {
  readonly #call: Call;
  readonly #command: Command;
  readonly #sink: ReplySink;

  constructor(call: Call, command: Command, rangeId: number, deadlineMs: number, sink: ReplySink, level?: Level) {
    const body = encodeForwardedCommand(call.args, call.db, call.reply.protocol);
    const { session } = call;
    if (session.isLivePage) markAsLivePageCommand(body);
    super(
      {
        rangeId,
        body,
        writes: command.writes,
        level: level ?? consistencyLevelOf(call, command),
        client: session.id,
        caller: session,
        budget: sink.budget,
      },
      deadlineMs,
    );
    this.#call = call;
    this.#command = command;
    this.#sink = sink;
  }

  get args(): CommandArgs {
    return decodeArgs(this.body);
  }

  get session(): Session {
    return this.#call.session;
  }

  onEnd(outcome: RequestOutcome): void {
    const command = this.#command;
    if (this.writes) recordWriteForWaitCommand(this.#call.session, this.rangeId, outcome);
    else recordReadForExec(this.#call.session, outcome);
    if (outcome.outcome === 'answered' && command.onLeaderReply === undefined && !hasPubSubMessages(outcome.reply)) {
      this.#sink.settle(replyBytesOfLeaderResult(outcome.reply), leaderExecutionTimeUsOf(outcome.reply), this);
    } else
      settleWith(this.#call, command, this, this.#sink, leaderReplyOrRebuiltAfterFailover(command, this, outcome), [
        outcome,
      ]);
  }
}

export function forward(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  sink: ReplySink,
  redirect?: ClientRedirectReplyCallback,
): void {
  const rangeId = command.forward === undefined ? rangeIdOfOnlyKey(call, ringHost, command) : undefined;
  if (rangeId === undefined) forwardSeveral(call, ringHost, command, sink, redirect);
  else forwardWhole(call, ringHost, command, rangeId, sink, redirect);
}

/** Returns the hash range to which a command will be forwarded as one request, or `undefined` if it will not be. */
export function targetHashRangeIdOf(call: Call, { leaders }: RingAccess, command: Command): number | undefined {
  if (command.forward !== undefined && command.script === undefined) return undefined;
  const whole = leaders.rangeIdAt(call.db, 0);
  if (whole === undefined || (isUnsharded(whole) && command.places === undefined)) return whole;
  const place = new HashRangeOfKeysFinder(leaders);
  place.addKeys(call, command);
  return place.problem === undefined ? place.rangeId : undefined;
}

/** Forwards a command without keys to the leader of a ring position. It is never redirected. */
export function forwardToRingPosition(
  call: Call,
  { leaders, ring }: RingAccess,
  { command, sink }: CommandForwardingContext,
  { bucket, position }: EngineKey,
  level: Level,
): void {
  const rangeId = leaders.rangeIdAt(bucket, position);
  if (rangeId === undefined)
    return sink.settle(renderError(unroutableError(leaders, bucket)), 0, copyCallArgsWithSession(call));
  leaders.run(new ForwardedCall(call, command, rangeId, ring.monotonicMs() + ring.options.deadlineMs, sink, level));
}

function rangeIdOfOnlyKey({ args, db, keyspace }: Call, { leaders }: RingAccess, command: Command): number | undefined {
  const arg = singleKeyArgIndex(command, args);
  if (arg === 0) return undefined;
  return leaders.rangeIdAt(
    db,
    keyspace.positionOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number),
  );
}

function forwardWhole(
  call: Call,
  { leaders, ring }: RingAccess,
  command: Command,
  rangeId: number,
  sink: ReplySink,
  redirect: ClientRedirectReplyCallback | undefined,
): void {
  const moved = redirect?.(command);
  if (moved !== undefined) return sink.settle(renderError(moved), 0, copyCallArgsWithSession(call));
  const deadlineMs = call.origin.deadlineMs ?? call.session.lastInputMs + ring.options.deadlineMs;
  const level = call.session.readsFromReplica ? levelAfterReadonly(call, ring, command) : undefined;
  const request = new ForwardedCall(call, command, rangeId, deadlineMs, sink, level);
  // This saves the router a clock read.
  if (call.origin.deadlineMs === undefined) request.timeoutMs = ring.options.deadlineMs;
  sink.order?.(request);
  leaders.run(request);
}

/**
 * In a ring with zones, Valkey GLIDE's READONLY also applies on a node without a replica of the key. GLIDE assumes that
 * a node belongs to one shard, so it sends some reads to the wrong node of the right zone.
 */
function levelAfterReadonly(call: Call, ring: RingAccess['ring'], command: Command): Level | undefined {
  if (!isGlideSession(call.session)) return undefined;
  const { args, db, keyspace } = call;
  const arg = command.isRead && command.optionsAt === undefined ? singleKeyArgIndex(command, args) : 0;
  if (arg === 0 || ring.zoneOf(ring.actor) === undefined) return undefined;
  const position = keyspace.positionOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
  if (ring.replicasAt(db, position).some(({ actor }) => actor === ring.actor)) return undefined;
  return readConsistencyLevelFor(call, command, position);
}

/** GLIDE's library name includes its language, as in `GlideJS` and `GlideJava`. */
function isGlideSession({ libraryName }: Session): boolean {
  return libraryName.startsWith('Glide');
}

function forwardSeveral(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  sink: ReplySink,
  redirect: ClientRedirectReplyCallback | undefined,
): void {
  try {
    if (command.forward !== undefined) return command.forward(call, ringHost, { command, sink, redirect });
    const caller = copyCallArgsWithSession(call);
    const settle = (render: ReplyRenderer, tookUs = 0): void => sink.settle(render, tookUs, caller);
    const parts = splitByPartition(call, command, ringHost.leaders);
    if (typeof parts === 'string') {
      const readsValues = parts === CROSS_SLOT && routeOfCommand(call, command) === 'fetch';
      if (readsValues) return fetchKeysAndRunLocally(call, ringHost, command, settle);
      if (isCrossSlotProblem(parts) && canRunAcrossSlots(call, command))
        return forwardAcrossSlots(call, ringHost, command, sink);
      return settle(renderError(routingErrorReply(call, parts)));
    }
    const [only] = parts;
    // Keys of several slots in one hash range have one leader, which runs the command atomically.
    if (only !== undefined && parts.length === 1) forwardWhole(call, ringHost, command, only.rangeId, sink, redirect);
    else if (routeOfCommand(call, command) === 'split') forwardParts(call, ringHost, command, parts, caller, sink);
    else forwardAcrossSlots(call, ringHost, command, sink);
  } catch (error) {
    if (!(error instanceof CodecError) && errorReplyOfException(error) === undefined) throw error;
    sink.settle(renderException(error), 0, copyCallArgsWithSession(call));
  }
}

/** Forwards a command to the leader of its first key, which runs it as a transaction. It is never redirected. */
function forwardAcrossSlots(call: Call, { leaders, ring }: RingAccess, command: Command, sink: ReplySink): void {
  const place = new HashRangeOfKeysFinder(leaders);
  place.addKeys(call, command);
  const deadlineMs = call.origin.deadlineMs ?? ring.monotonicMs() + ring.options.deadlineMs;
  const request = new ForwardedCall(call, command, place.rangeId as number, deadlineMs, sink);
  request.role = 'cross-slot';
  leaders.run(request);
}

/**
 * Forwards a command that was split by partition. Each resulting subcommand goes to the leader of its partition, and
 * those for the same leader share one message.
 */
function forwardParts(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  parts: readonly PerLeaderCommandPart[],
  caller: CallArgsAndSession,
  sink: ReplySink,
): void {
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
  let tookUs = 0;
  for (const one of outcomes) {
    if (one.outcome === 'answered') tookUs = Math.max(tookUs, leaderExecutionTimeUsOf(one.reply));
    else if (one.outcome !== 'done') render.hasFailed = true;
    else if (!isError(reply)) call.node.probe.reached('reply reconstructed');
  }
  sink.settle(
    withPubSubMessages(render, caller.session.outbox, outcomes.flatMap(messagesPublishedOnLeader)),
    tookUs,
    caller,
  );
}
