/** Forwards a command to the leader of its keys, or in parts to several leaders, and builds the client's reply. */
import { CodecError } from '@torc/base/errors';
import type { RequestOutcome } from '@torc/node/request';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { failureText } from '../errors.ts';
import { answerError, holding, type Render, thrown } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { argsOf, commandBody, tookUsOf } from './body.ts';
import { CROSS_SLOT } from './shared-arc.ts';
import { commandReply } from './outcome-reply.ts';
import { readMany } from './read-many.ts';
import { runOnValues } from './read-values.ts';
import { isError } from './reply-parts.ts';
import { send, sendAll } from './send.ts';
import { joinReplies, type Part, partsOf } from './split.ts';

/** `tookUs`: the time that the command took at its leader. `caller` still has its arguments. */
export type Settle = (render: Render, tookUs: number, caller: Pick<Call, 'args' | 'session'>) => void;

/** The error that sends a client to another node instead; `undefined`: the command is forwarded. */
export type Redirect = (command: Command) => string | undefined;

/** A command on its way. Its arguments are kept in the forwarded form, and decoded only on demand. */
class ForwardedCall {
  readonly command: Command;
  readonly body: Uint8Array;
  readonly session: Session;
  readonly #call: Call;

  constructor(call: Call, command: Command) {
    this.command = command;
    this.body = commandBody(call.args, call.db, call.reply.protocol);
    this.session = call.session;
    this.#call = call;
  }

  get args(): CommandArgs {
    return argsOf(this.body);
  }

  settle(settle: Settle, reply: Uint8Array, outcomes: readonly RequestOutcome[]): void {
    const render =
      this.command.onLeaderReply?.(this.#call, this.args, reply) ?? holding(reply.length, (into) => into.raw(reply));
    let tookUs = 0;
    for (const one of outcomes) {
      if (one.outcome === 'answered') tookUs = Math.max(tookUs, tookUsOf(one.reply));
      else if (one.outcome !== 'done') render.hasFailed = true;
      else if (!isError(reply)) this.#call.node.probe.reached('reply reconstructed');
    }
    settle(render, tookUs, this);
  }
}

export function forward(call: Call, ringHost: RingAccess, command: Command, settle: Settle, redirect?: Redirect): void {
  const forwarded = new ForwardedCall(call, command);
  try {
    if (command.forward !== undefined) return command.forward(call, ringHost, (render) => settle(render, 0, forwarded));
    const parts = partsOf(call, command, ringHost.leaders);
    if (typeof parts === 'string') {
      if (parts !== CROSS_SLOT || command.acrossSlots !== 'values') return settle(answerError(parts), 0, forwarded);
      return runOnValues(call, ringHost, command, (render) => settle(render, 0, forwarded));
    }
    const [only] = parts;
    if (parts.length > 1 || only === undefined) return forwardParts(call, ringHost, forwarded, parts, settle);
    const moved = redirect?.(command);
    if (moved !== undefined) return settle(answerError(moved), 0, forwarded);
    send(call, ringHost, { arc: only.arc, body: forwarded.body }, command, (outcome) =>
      forwarded.settle(settle, commandReply(command, forwarded, outcome), [outcome]),
    );
  } catch (error) {
    if (!(error instanceof CodecError) && failureText(error) === undefined) throw error;
    settle(thrown(error), 0, forwarded);
  }
}

function forwardParts(
  call: Call,
  ringHost: RingAccess,
  whole: ForwardedCall,
  parts: readonly Part[],
  settle: Settle,
): void {
  const { command } = whole;
  if (command.isRead && command.acrossSlots === 'list') {
    void readMany(call, ringHost, parts).then(([values, last]) => whole.settle(settle, values, last));
    return;
  }
  const { args, db, reply } = call;
  const requests = parts.map(({ arc, picks }) => ({ arc, body: commandBody(args, db, reply.protocol, picks) }));
  sendAll(call, ringHost, requests, command, (outcomes) => {
    const replies = outcomes.map((outcome, i) =>
      commandReply(command, { args: argsOf(requests[i]?.body as Uint8Array) }, outcome),
    );
    whole.settle(settle, joinReplies(command, whole.args, parts, replies), outcomes);
  });
}
