/**
 * EXEC where keys have leaders.
 *
 * 1. All keys are in one slot, those that are watched included: the transaction goes to their leader, which runs it in one turn, all or nothing.
 * 2. They are not, none is watched, and every command is a plain one (`plain.ts`): clients send bulk calls so. Each partition gets its commands, in their order.
 *    Nothing holds them together, and the ring may be told to refuse it.
 * 3. Commands about the connection or the whole ring run here, when the leaders have answered.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { LeaderApi, RequestOutcome } from '@torc/node/request';
import { runQueued } from './exec.ts';
import { databaseAt } from '../database-at.ts';
import { answerError, thrown } from '../render.ts';
import { holding, type Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Session } from '../session.ts';
import { endTransaction, type QueuedCommand, type Transaction } from '../transaction.ts';
import { transactionBody, type PlacedArgs } from '../routing/body.ts';
import { bringAll } from '../routing/send.ts';
import { CommonPlace, CROSS_SLOT, isLed } from '../routing/common-place.ts';
import { errorReply, plainReply } from '../routing/outcome-reply.ts';
import { isBlind, isPlain } from '../routing/plain.ts';
import { elementsOf, isArray, isError, lineOf } from '../routing/reply-parts.ts';
import { joined, partsOf, type Part } from '../routing/split.ts';

const OVER_SLOTS = `${CROSS_SLOT}; nothing of this transaction was done. Over several slots a MULTI may have reads, and writes that look at nothing; WATCH needs one slot`;

const ABORTED = 'EXECABORT Transaction discarded because of: ';

/** A command of the queue that leaders run. */
interface Step extends QueuedCommand {
  readonly db: number;
  /** What each leader gets of it, and where that stands among the commands that this leader gets. */
  parts: readonly Part[];
  readonly places: number[];
}

export function askExec(session: Session, host: RingHost, settle: (render: Render) => void): void {
  const { transaction } = session;
  if (transaction === undefined) return;
  endTransaction(session);
  new Exec(session, host, transaction, settle).ask(host.leaders);
}

class Exec {
  readonly #session: Session;
  readonly #host: RingHost;
  readonly #transaction: Transaction;
  readonly #settle: (render: Render) => void;
  /** By their places in the queue. */
  readonly #steps = new Map<number, Step>();
  /** Of each command of the queue: where it runs. */
  readonly #dbs: number[] = [];

  constructor(session: Session, host: RingHost, transaction: Transaction, settle: (render: Render) => void) {
    this.#session = session;
    this.#host = host;
    this.#transaction = transaction;
    this.#settle = settle;
    let { db } = session;
    for (const [at, { args, command }] of transaction.queue.entries()) {
      this.#dbs.push(db);
      if (isLed(session, command)) this.#steps.set(at, { args, command, db, parts: [], places: [] });
      if (command.name !== 'select') continue;
      const to = this.#within({ args, db }, () => databaseAt(session, 1));
      if (typeof to === 'number') db = to;
    }
  }

  ask(leaders: LeaderApi): void {
    const { queue, watched } = this.#transaction;
    const steps = [...this.#steps.values()];
    const place = new CommonPlace(leaders);
    for (const { key } of watched) place.take(key.bucket, key.position);
    for (const step of steps) this.#within(step, () => place.takeKeys(this.#session, step.command));
    const { arc, problem } = place;
    if (problem !== undefined) return this.#askEach(leaders, steps, problem);
    // Nothing in it has keys.
    if (arc === undefined) return this.#answerLater(new Map());
    for (const step of steps) step.parts = [{ arc, picks: undefined }];
    const group = groupsOf(steps).get(arc) ?? [];
    this.#bring(new Map([[arc, group]]), ([outcome]) => {
      const reply = wholeReply(steps, outcome as RequestOutcome);
      if (isArray(reply) && steps.length < queue.length) {
        return this.#answerLater(new Map([[arc, elementsOf(reply)]]));
      }
      const render = holding(reply.length, (into) => into.raw(reply));
      render.hasFailed = isError(reply);
      this.#settle(render);
    });
  }

  /** Each command by itself, if all of them may be. */
  #askEach(leaders: LeaderApi, steps: readonly Step[], problem: string): void {
    const refused = answerError(problem === CROSS_SLOT ? OVER_SLOTS : problem);
    const isAllowed = this.#host.multiOverSlots !== 'refuse' && this.#transaction.watched.length === 0;
    if (!isAllowed || !steps.every(({ command, args }) => isPlain(command, args))) return this.#settle(refused);
    for (const step of steps) {
      const parts = this.#within(step, () => partsOf(this.#session, step.command, leaders));
      if (typeof parts === 'string') return this.#settle(refused);
      step.parts = parts;
    }
    const groups = groupsOf(steps);
    this.#bring(groups, (outcomes) => {
      const replies = [...groups].map(([arc, { length }], i): [number, Uint8Array[]] => [
        arc,
        eachReply(outcomes[i] as RequestOutcome, length),
      ]);
      this.#answerLater(new Map(replies));
    });
  }

  #bring(groups: ReadonlyMap<number, PlacedArgs[]>, ended: (outcomes: readonly RequestOutcome[]) => void): void {
    const { watched } = this.#transaction;
    const { protocol } = this.#session.reply;
    const errands = [...groups].map(([arc, group]) => ({
      arc,
      body: transactionBody(watched, group, protocol),
    }));
    const writes = [...this.#steps.values()].some(({ command }) => command.writes);
    bringAll(this.#session, this.#host, errands, { name: 'exec', writes }, ended);
  }

  #answerLater(replies: ReadonlyMap<number, readonly Uint8Array[]>): void {
    void this.#answer(replies).then(this.#settle, (error: unknown) => this.#settle(thrown(error)));
  }

  /** One reply for each command of the queue, of what each partition answered. */
  async #answer(replies: ReadonlyMap<number, readonly Uint8Array[]>): Promise<Render> {
    const renders: Render[] = [];
    let bytes = 0;
    for (const [at, queued] of this.#transaction.queue.entries()) {
      const step = this.#steps.get(at);
      if (step === undefined) {
        renders.push(await this.#here(queued, this.#dbs[at] as number));
        continue;
      }
      const { args, command, parts, places } = step;
      const own = parts.map(({ arc }, i) => replies.get(arc)?.[places[i] as number] as Uint8Array);
      const reply = joined(command, args, parts, own);
      bytes += reply.length;
      renders.push((into) => into.raw(reply));
    }
    return holding(bytes, (into) => {
      into.array(renders.length);
      for (const render of renders) render(into);
    });
  }

  /** A command about the connection runs in the order of replies, one about the ring now. */
  #here(queued: QueuedCommand, db: number): Render | Promise<Render> {
    const { args, command } = queued;
    const { onRing } = command;
    if (typeof onRing !== 'function') return () => runQueued(this.#session, queued);
    return this.#within({ args, db }, () => onRing(this.#session, this.#host.ring, this.#host));
  }

  /** Does something with the session as if a command of the queue ran. */
  #within<T>({ args, db }: Pick<PlacedArgs, 'args' | 'db'>, work: () => T): T {
    const session = this.#session;
    const before = { args: session.args, db: session.db };
    session.args = args;
    session.db = db;
    try {
      return work();
    } finally {
      session.args = before.args;
      session.db = before.db;
    }
  }
}

/** What each arc gets, in the order of the queue. */
function groupsOf(steps: readonly Step[]): Map<number, PlacedArgs[]> {
  const groups = new Map<number, PlacedArgs[]>();
  for (const { args, db, parts, places } of steps) {
    for (const { arc, picks } of parts) {
      const group = groups.get(arc) ?? [];
      groups.set(arc, group);
      places.push(group.length);
      group.push({ args, db, picks });
    }
  }
  return groups;
}

/** The reply of a leader that had all commands. When it was lost, it is known if every command says OK whatever is there. */
function wholeReply(steps: readonly Step[], outcome: RequestOutcome): Uint8Array {
  const isKnown = outcome.outcome === 'done' && steps.every(({ command, args }) => isBlind(command, args));
  return isKnown ? asciiBytes(`*${steps.length}\r\n${'+OK\r\n'.repeat(steps.length)}`) : plainReply(outcome);
}

/** The replies of a leader that had some commands: what kept it from running them, each is answered with. */
function eachReply(outcome: RequestOutcome, count: number): Uint8Array[] {
  const reply = plainReply(outcome);
  if (isArray(reply)) return elementsOf(reply);
  const text = lineOf(reply);
  const error = errorReply(text.startsWith(ABORTED) ? text.slice(ABORTED.length) : text);
  return Array.from({ length: count }, () => error);
}
