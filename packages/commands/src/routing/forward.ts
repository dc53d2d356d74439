/** Forwards a command to the leader of its keys, or in parts to several leaders, and builds the client's reply. */
import { CodecError } from '@torc/base/errors';
import type { Level } from '@torc/base/level';
import { isUnsharded, type RequestOutcome, RoutedRequest } from '@torc/node/request';
import type { EngineKey } from '@torc/storage/key';
import { runAside } from '@torc/storage/run-aside';
import { type CommandArgs, copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Caller, Command, Forwarder, ReplySink } from '../command.ts';
import { failureText } from '../errors.ts';
import { answerError, holding, publishing, type Render, thrown } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { onlyKeyArgument } from '../table/keys.ts';
import { argsOf, commandBody, hasMessages, replyOf, tookUsOf } from './body.ts';
import { commandLevel } from './levels.ts';
import { CROSS_SLOT, problemReply, SharedArc, unroutable } from './shared-arc.ts';
import { commandReply, outcomeMessages } from './outcome-reply.ts';
import { readMany } from './read-many.ts';
import { runOnValues } from './read-values.ts';
import { isError } from './reply-parts.ts';
import { noteWrite, sendAll } from './send.ts';
import { joinReplies, type Part, partsOf } from './split.ts';

/** Returns the error reply that redirects the client to another node, or `undefined` to forward the command. */
export type Redirect = (command: Command) => string | undefined;

/** A command that runs on a single leader. Its arguments are kept encoded, and decoded only on demand. */
class ForwardedCall extends RoutedRequest implements Caller {
  readonly #call: Call;
  readonly #command: Command;
  readonly #sink: ReplySink;

  constructor(call: Call, command: Command, arc: number, deadlineMs: number, sink: ReplySink, level?: Level) {
    const body = commandBody(call.args, call.db, call.reply.protocol);
    super({ arc, body, writes: command.writes, level: level ?? commandLevel(call, command) }, deadlineMs);
    this.#call = call;
    this.#command = command;
    this.#sink = sink;
  }

  get args(): CommandArgs {
    return argsOf(this.body);
  }

  get session(): Session {
    return this.#call.session;
  }

  onEnd(outcome: RequestOutcome): void {
    const command = this.#command;
    if (this.writes) noteWrite(this.#call.session, this.arc, outcome);
    if (outcome.outcome === 'answered' && command.onLeaderReply === undefined && !hasMessages(outcome.reply)) {
      this.#sink.settle(replyOf(outcome.reply), tookUsOf(outcome.reply), this);
    } else settleWith(this.#call, command, this, this.#sink, commandReply(command, this, outcome), [outcome]);
  }
}

export function forward(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  sink: ReplySink,
  redirect?: Redirect,
): void {
  const arc = command.forward === undefined ? arcOfOnlyKey(call, ringHost, command) : undefined;
  if (arc === undefined) forwardSeveral(call, ringHost, command, sink, redirect);
  else forwardWhole(call, ringHost, command, arc, sink, redirect);
}

/** Returns the hash range to which a command will be forwarded as one request, or `undefined` if it will not be. */
export function arcOfWhole(call: Call, { leaders }: RingAccess, command: Command): number | undefined {
  if (command.forward !== undefined && command.script === undefined) return undefined;
  const whole = leaders.arcAt(call.db, 0);
  if (whole === undefined || (isUnsharded(whole) && command.places === undefined)) return whole;
  const place = new SharedArc(leaders);
  place.takeKeys(call, command);
  return place.problem === undefined ? place.arc : undefined;
}

/** Forwards a command without keys to the leader of a ring position. It is never redirected. */
export function forwardToPosition(
  call: Call,
  { leaders, ring }: RingAccess,
  { command, sink }: Forwarder,
  { bucket, position }: EngineKey,
  level: Level,
): void {
  const arc = leaders.arcAt(bucket, position);
  if (arc === undefined) return sink.settle(answerError(unroutable(leaders, bucket)), 0, callerOf(call));
  leaders.run(new ForwardedCall(call, command, arc, ring.monotonicMs() + ring.options.deadlineMs, sink, level));
}

function arcOfOnlyKey({ args, db, keyspace }: Call, { leaders }: RingAccess, command: Command): number | undefined {
  const arg = onlyKeyArgument(command, args);
  if (arg === 0) return undefined;
  return leaders.arcAt(db, keyspace.positionOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number));
}

function forwardWhole(
  call: Call,
  { leaders, ring }: RingAccess,
  command: Command,
  arc: number,
  sink: ReplySink,
  redirect: Redirect | undefined,
): void {
  const moved = redirect?.(command);
  if (moved !== undefined) return sink.settle(answerError(moved), 0, callerOf(call));
  const deadlineMs = call.deadlineMs ?? call.session.lastInputMs + ring.options.deadlineMs;
  const request = new ForwardedCall(call, command, arc, deadlineMs, sink);
  sink.order?.(request);
  leaders.run(request);
}

function forwardSeveral(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  sink: ReplySink,
  redirect: Redirect | undefined,
): void {
  try {
    if (command.forward !== undefined) return command.forward(call, ringHost, { command, sink, redirect });
    const caller = callerOf(call);
    const settle = (render: Render, tookUs = 0): void => sink.settle(render, tookUs, caller);
    const parts = partsOf(call, command, ringHost.leaders);
    if (typeof parts === 'string') {
      const readsValues = parts === CROSS_SLOT && command.acrossSlots === 'values';
      if (readsValues) return runOnValues(call, ringHost, command, settle);
      return settle(answerError(problemReply(parts, call.db)));
    }
    const [only] = parts;
    if (only !== undefined && parts.length === 1) forwardWhole(call, ringHost, command, only.arc, sink, redirect);
    else forwardParts(call, ringHost, command, parts, caller, sink);
  } catch (error) {
    if (!(error instanceof CodecError) && failureText(error) === undefined) throw error;
    sink.settle(thrown(error), 0, callerOf(call));
  }
}

/**
 * Forwards a command that was split by partition. Each resulting subcommand goes to the leader of its partition, and
 * those for the same leader share one message.
 */
function forwardParts(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  parts: readonly Part[],
  caller: Caller,
  sink: ReplySink,
): void {
  if (command.isRead && command.acrossSlots === 'list') {
    const read = readMany(call, caller.args, ringHost, parts);
    const settled = read.then(([values, last]) => settleWith(call, command, caller, sink, values, last));
    void runAside(call.server.clock, settled);
    return;
  }
  const { args, db, reply } = call;
  const requests = parts.map(({ arc, picks }) => ({ arc, body: commandBody(args, db, reply.protocol, picks) }));
  sendAll(call, ringHost, requests, command, (outcomes) => {
    const replies = outcomes.map((outcome, i) =>
      outcome.outcome === 'answered'
        ? replyOf(outcome.reply).view()
        : commandReply(command, { args: argsOf(requests[i]?.body as Uint8Array) }, outcome),
    );
    settleWith(call, command, caller, sink, joinReplies(command, caller.args, parts, replies), outcomes);
  });
}

export function callerOf({ args, session }: Call): Caller {
  return { args: copyArgs(args), session };
}

function settleWith(
  call: Call,
  command: Command,
  caller: Caller,
  sink: ReplySink,
  reply: Uint8Array,
  outcomes: readonly RequestOutcome[],
): void {
  const render = command.onLeaderReply?.(call, caller.args, reply) ?? holding(reply.length, (into) => into.raw(reply));
  let tookUs = 0;
  for (const one of outcomes) {
    if (one.outcome === 'answered') tookUs = Math.max(tookUs, tookUsOf(one.reply));
    else if (one.outcome !== 'done') render.hasFailed = true;
    else if (!isError(reply)) call.node.probe.reached('reply reconstructed');
  }
  sink.settle(publishing(render, caller.session.outbox, outcomes.flatMap(outcomeMessages)), tookUs, caller);
}
