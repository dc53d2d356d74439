/**
 * Runs commands for an application that embeds a node. Arguments and replies are JavaScript values, and there is no
 * connection.
 */
import { CodecError, DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/consistency-level';
import type { Message } from '@torc/node/pubsub/message';
import type { Reply } from '@torc/wire/resp/reply';
import { argsFromValues, type CommandArgValues } from '../args.ts';
import { type BlockingCommand, isBlockingCommand, blockingTimeoutMsOf } from '../blocking-specs/wait-condition.ts';
import { Call } from '../call.ts';
import type { WaitingCall } from '../command-waits.ts';
import type { Command } from '../command.ts';
import { dispatch } from '../dispatch.ts';
import { execute } from '../execute.ts';
import { toReplyRenderer, type ReplyRenderer, renderException } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { CommandPlan, planCommand } from '../routing/plan.ts';
import { mayStartAfter, OrderedCommand, PlanRunner, startPlan } from '../plan-runner.ts';
import { Session } from '../session.ts';
import { BlockedCall } from '../blocked-clients/blocked-call.ts';
import type { DecodingReplyBuffer } from './decoding-reply-buffer.ts';
import type { EmbeddedHost } from './embedded-host.ts';
import type { JsValueReplyBuffer } from './js-value-reply-buffer.ts';

/**
 * The cluster request times out this much earlier than the caller's deadline, so that the caller gets the cluster's
 * more informative error instead of a plain timeout.
 */
const DEADLINE_MARGIN_MS = 20;

const NO_MESSAGES: readonly Message[] = [];

/** The caller's state for one command. */
export interface EmbeddedCaller {
  readonly leftMs: number;
  /** Set to true just before the command starts, after which the caller must assume that it may have taken effect. */
  mayHaveTakenEffect: boolean;
  /** Throws if the call has timed out or was aborted. */
  check(): void;
  /** Registers a listener for the moment at which the call times out or is aborted. */
  whenInterrupted(listener: () => void): void;
}

/** A call of `ask`. */
interface Asked {
  readonly plan: CommandPlan;
  readonly caller: EmbeddedCaller;
  readonly runner: PlanRunner;
  /** Absent unless this call or an earlier one has had to wait. */
  place: OrderedCommand | undefined;
  /** Reruns the command, if the writes that it has read are rolled back. */
  readonly again: () => Reply | Promise<Reply>;
}

export class EmbeddedCommands {
  readonly #server: EmbeddedHost;
  /**
   * Collects a command's reply. All commands share this object, which is safe because each reply is written and then
   * read synchronously.
   */
  readonly #reply: JsValueReplyBuffer | DecodingReplyBuffer;
  /**
   * A plan and its `Call`, which the next command can reuse. A command that has to wait takes them with it, so the next
   * command allocates new ones.
   */
  #reusablePlan: CommandPlan | undefined;

  constructor(server: EmbeddedHost, reply: JsValueReplyBuffer | DecodingReplyBuffer) {
    this.#server = server;
    this.#reply = reply;
  }

  /**
   * Runs a command, and returns its reply, which may be an error reply. A `Refusal`
   * or disk error on this node is thrown instead. Calls with the same `runner` take effect in order on each key.
   *
   * The result is a promise only if the command has to wait. If the node is killed meanwhile, that promise never
   * settles.
   */
  ask(
    words: CommandArgValues,
    db: number,
    level: Level | undefined,
    caller: EmbeddedCaller,
    runner: PlanRunner = new PlanRunner(),
  ): Reply | Promise<Reply> {
    const args = argsFromValues(words, this.#reusablePlan?.call.args);
    const plan = (this.#reusablePlan ??= new CommandPlan(new Call(this.#server, new Session(this.#reply), args)));
    const { call } = plan;
    const { session } = call;
    session.db = db;
    session.readLevel = level;
    session.writeLevel = level;
    call.args = args;
    call.origin.isEmbedded = true;
    call.begin();
    const command = dispatch(call, this.#server.table);
    if (command === undefined) return this.#reply.take();
    const again = (): Reply | Promise<Reply> => this.ask(words, db, level, caller, runner);
    planCommand(plan, command);
    const asked: Asked = { plan, caller, runner, place: undefined, again };
    const previous = runner.predecessorOf(plan);
    if (previous === undefined) return this.#start(asked);
    const place = placeOf(asked, previous);
    return mayStartAfter(plan, previous) ? this.#start(asked) : this.#defer(asked, place);
  }

  #defer(asked: Asked, place: OrderedCommand): Promise<Reply> {
    const { caller, plan, runner } = asked;
    this.#reusablePlan = undefined;
    return new Promise((resolve) => {
      let isDeferred = true;
      const start = (): Reply | Promise<Reply> => {
        caller.check();
        plan.call.begin();
        return this.#start(asked);
      };
      const settle = (): void => {
        if (!isDeferred) return;
        isDeferred = false;
        resolve(new Promise<Reply>((inner) => inner(start())).finally(() => leave(asked)));
      };
      runner.defer(place, plan, settle);
      // `check` throws then.
      caller.whenInterrupted(settle);
    });
  }

  #start(asked: Asked): Reply | Promise<Reply> {
    const { caller, plan } = asked;
    const { call, command } = plan;
    const timeoutMs = isBlockingCommand(command) ? blockingTimeoutMsOf(command, call.args) : undefined;
    if (isBlockingCommand(command) && timeoutMs !== undefined) {
      // It may be waiting for a later call.
      leave(asked);
      return this.#block(call, command, timeoutMs, caller);
    }
    if (plan.route === 'here') return this.#run(asked);
    return this.#runOnRing(asked, call.ringHost as RingAccess).finally(() => leave(asked));
  }

  /** Runs a command on this node. On a standalone node, the reply waits until the writes that it needs are durable. */
  #run(asked: Asked): Reply | Promise<Reply> {
    const { caller } = asked;
    const { call, command } = asked.plan;
    let waiting: WaitingCall | undefined;
    try {
      waiting = attempt(call, command);
    } finally {
      if (waiting === undefined) leave(asked);
    }
    if (waiting === undefined) return this.#takeReply(asked);
    this.#reusablePlan = undefined;
    placeOf(asked);
    const reply = waiting.repeat(() => {
      caller.check();
      if (attempt(call, command, waiting) !== undefined) return undefined;
      leave(asked);
      return this.#takeReply(asked);
    });
    // `check` then throws, which cancels the command.
    caller.whenInterrupted(() => waiting.isCancellable && waiting.resume());
    return reply.finally(() => leave(asked));
  }

  #takeReply({ again, caller, plan: { call, command } }: Asked): Reply | Promise<Reply> {
    const reply = this.#reply.take();
    const messages = takeMessages(call);
    const { failure } = call;
    if (failure instanceof Refusal || failure instanceof DamageError || failure instanceof DiskError) throw failure;
    caller.mayHaveTakenEffect = true;
    if (call.waitBatch <= call.node.engine.durableBatch) return this.#release(reply, messages);
    return this.#server.batches.wait(call.waitBatch).then((isDurable) => {
      if (isDurable) return this.#release(reply, messages);
      if (command.writes) throw new Refusal('disk-full', call.node.engine.fullDiskMessage());
      // The read saw a write that was then rolled back because the disk is full, so repeat it.
      return again();
    });
  }

  /** Runs a blocking command. It stops waiting when the caller's deadline passes, or when the caller aborts. */
  #block(call: Call, command: BlockingCommand, timeoutMs: number, caller: EmbeddedCaller): Promise<Reply> {
    this.#reusablePlan = undefined;
    caller.mayHaveTakenEffect = true;
    return new Promise((resolve) => {
      const blocked = new BlockedCall(call, command, timeoutMs, {
        settle: ({ reply, waitBatch }) => {
          this.#reply.raw(reply.slice());
          resolve(this.#whenDurable(this.#reply.take(), waitBatch));
        },
      });
      blocked.start();
      caller.whenInterrupted(() => {
        withdrawRequestsOf(call);
        blocked.end();
      });
    });
  }

  async #whenDurable(reply: Reply, batch: number): Promise<Reply> {
    if (batch <= this.#server.node.engine.durableBatch || (await this.#server.batches.wait(batch))) return reply;
    throw new Refusal('disk-full', this.#server.node.engine.fullDiskMessage());
  }

  async #runOnRing(asked: Asked, ringHost: RingAccess): Promise<Reply> {
    const { caller, plan } = asked;
    const { call, command } = plan;
    const place = placeOf(asked);
    this.#reusablePlan = undefined;
    const { clock } = this.#server;
    const pause = ringHost.leaders.pauseOf(call.db);
    if (pause !== undefined) {
      await pause;
      caller.check();
      planCommand(plan, command);
    }
    const leftMs = caller.leftMs - Math.min(DEADLINE_MARGIN_MS, caller.leftMs / 2);
    call.origin.deadlineMs = clock.monotonicMs() + leftMs;
    caller.mayHaveTakenEffect = true;
    caller.whenInterrupted(() => withdrawRequestsOf(call));
    try {
      const render = await new Promise<ReplyRenderer>((resolve, reject) => {
        startPlan(plan, ringHost, {
          order: (request) => place.order(request),
          settle: (reply) => resolve(toReplyRenderer(reply)),
        })?.then(undefined, reject);
      });
      render(this.#reply);
    } catch (error) {
      this.#reply.truncate(0);
      if (!(error instanceof CodecError)) throw error;
      renderException(error)(this.#reply);
    }
    return this.#release(this.#reply.take(), takeMessages(call));
  }

  /** Publishes a command's messages, now that its writes are committed, and returns its reply. */
  #release(reply: Reply, messages: readonly Message[]): Reply {
    for (const message of messages) this.#server.node.broker.publish(message);
    return reply;
  }
}

function placeOf(asked: Asked, previous?: OrderedCommand): OrderedCommand {
  if (asked.place === undefined) asked.runner.add((asked.place = new OrderedCommand()), asked.plan, previous);
  return asked.place;
}

/** The call must have its session to itself. */
function withdrawRequestsOf({ ringHost, session }: Call): void {
  session.departure = 'left';
  ringHost?.leaders.onClientLeft();
}

function leave({ place, runner }: Asked): void {
  if (place !== undefined) runner.end(place);
}

function attempt(call: Call, command: Command, resumed?: WaitingCall): WaitingCall | undefined {
  call.failure = undefined;
  const waiting = execute(call, command, resumed);
  call.forgetLargeValues();
  return waiting;
}

function takeMessages({ session: { outbox } }: Call): readonly Message[] {
  return outbox.size === 0 ? NO_MESSAGES : outbox.take();
}
