/** Brings a command to the leader of its keys, or to several, and answers with what comes back. */
import type { RequestOutcome } from '@torc/node/request';
import type { CommandArgs } from '../args.ts';
import type { Command } from '../command.ts';
import type { Caller } from '@torc/server/admin/info/command-stats';
import { answerError, thrown } from '../render.ts';
import { holding, type Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Session } from '../session.ts';
import { argsOf, commandBody } from './body.ts';
import { bring, bringAll } from './send.ts';
import { CROSS_SLOT } from './common-place.ts';
import { ledReply } from './outcome-reply.ts';
import { COMPARING, lookThere } from './read-values.ts';
import { askExec } from '../transactions/forward-exec.ts';
import { readMany } from './read-many.ts';
import { movedReply } from '@torc/server/resp/ring/redirect';
import { tookUsOf } from './forwarded-runner.ts';
import { joined, partsOf, type Part } from './split.ts';
import { watched } from '../transactions/forward-watch.ts';

/** `tookUs`: what the command took where it ran. */
export type Settle = (render: Render, tookUs: number, caller: Caller) => void;

/** A client's command until it is answered. What it asked for is kept as it was sent, and read only where somebody wants to know. */
class Asker implements Caller {
  readonly command: Command;
  readonly body: Uint8Array;
  readonly #session: Session;

  constructor(session: Session, command: Command) {
    this.command = command;
    this.body = commandBody(session.args, session.db, session.reply.protocol);
    this.#session = session;
  }

  get args(): CommandArgs {
    return argsOf(this.body);
  }

  get name(): string {
    return this.#session.name;
  }

  address(): string {
    return this.#session.address();
  }

  render(reply: Uint8Array, outcomes: readonly RequestOutcome[]): Render {
    if (this.command.name === 'watch') return watched(this.#session, this.args, reply);
    const render = holding(reply.length, (into) => into.raw(reply));
    if (outcomes.some(({ outcome }) => outcome === 'unknown' || outcome === 'rejected')) render.hasFailed = true;
    return render;
  }
}

export function askLeader(session: Session, host: RingHost, command: Command, settle: Settle): void {
  const { leaders } = host;
  const asker = new Asker(session, command);
  try {
    if (command.name === 'exec') return askExec(session, host, (render) => settle(render, 0, asker));
    const parts = partsOf(session, command, leaders);
    if (typeof parts === 'string') {
      if (parts !== CROSS_SLOT || !COMPARING.has(command.name)) return settle(answerError(parts), 0, asker);
      return lookThere(session, host, command, (render) => settle(render, 0, asker));
    }
    const [only] = parts;
    if (parts.length > 1 || only === undefined) return askSeveral(session, host, asker, parts, settle);
    const moved = movedReply(session, host, command.keys[0]);
    if (moved !== undefined) return settle(answerError(moved), 0, asker);
    bring(session, host, { arc: only.arc, body: asker.body }, command, (outcome) => {
      const outcomes = [outcome];
      settle(asker.render(ledReply(command, asker, outcome), outcomes), tookUs(outcomes), asker);
    });
  } catch (error) {
    settle(thrown(error), 0, asker);
  }
}

function askSeveral(session: Session, host: RingHost, asker: Asker, parts: readonly Part[], settle: Settle): void {
  const { command } = asker;
  if (command.name === 'mget') {
    void readMany(session, host, parts).then(([values, last]) =>
      settle(asker.render(values, last), tookUs(last), asker),
    );
    return;
  }
  const { args, db, reply } = session;
  const errands = parts.map(({ arc, picks }) => ({
    arc,
    body: commandBody(args, db, reply.protocol, picks),
  }));
  bringAll(session, host, errands, command, (outcomes) => {
    const replies = outcomes.map((outcome, i) =>
      ledReply(command, { args: argsOf(errands[i]?.body as Uint8Array) }, outcome),
    );
    settle(asker.render(joined(command, asker.args, parts, replies), outcomes), tookUs(outcomes), asker);
  });
}

function tookUs(outcomes: readonly RequestOutcome[]): number {
  return outcomes.reduce((most, one) => Math.max(most, one.outcome === 'answered' ? tookUsOf(one.reply) : 0), 0);
}
