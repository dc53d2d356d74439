/**
 * Runs commands for an application that embeds a node. Arguments and replies are JavaScript values, and there is no
 * connection.
 */
import { CodecError, DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/consistency-level';
import { isUnsharded, type RoutedRequest } from '@torc/ring/request';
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
import { forward, targetHashRangeIdOf } from '../routing/forward.ts';
import { mustRunOnPartitionLeaders } from '../routing/shared-hash-range.ts';
import { Session } from '../session.ts';
import { BlockedCall } from '../blocked-clients/blocked-call.ts';
import { keyHashes } from '../table/keys.ts';
import { CallOrder, type CallPlace } from './call-order.ts';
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
  readonly call: Call;
  readonly command: Command;
  readonly caller: EmbeddedCaller;
  readonly order: CallOrder;
  /** Absent unless this call or an earlier one has had to wait. */
  place: CallPlace | undefined;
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
   * A `Call` object that the next command can reuse. A command that has to wait takes this object with it, so the next
   * command allocates a new one.
   */
  #reusableCall: Call | undefined;

  constructor(server: EmbeddedHost, reply: JsValueReplyBuffer | DecodingReplyBuffer) {
    this.#server = server;
    this.#reply = reply;
  }

  /**
   * Runs a command, and returns its reply, which may be an error reply. A `Refusal`
   * or disk error on this node is thrown instead. Calls with the same `order` take effect in order on each key.
   *
   * The result is a promise only if the command has to wait. If the node is killed meanwhile, that promise never
   * settles.
   */
  ask(
    words: CommandArgValues,
    db: number,
    level: Level | undefined,
    caller: EmbeddedCaller,
    order: CallOrder = new CallOrder(),
  ): Reply | Promise<Reply> {
    const args = argsFromValues(words, this.#reusableCall?.args);
    const call = (this.#reusableCall ??= new Call(this.#server, new Session(this.#reply), args));
    const { session } = call;
    session.db = db;
    session.readLevel = level;
    session.writeLevel = level;
    call.args = args;
    call.origin.isEmbedded = true;
    call.begin();
    const command = dispatch(call, this.#server.table);
    if (command === undefined) return this.#reply.take();
    const again = (): Reply | Promise<Reply> => this.ask(words, db, level, caller, order);
    const asked: Asked = { call, command, caller, order, place: undefined, again };
    return order.isEmpty ? this.#start(asked) : this.#startInOrder(asked);
  }

  #startInOrder(asked: Asked): Reply | Promise<Reply> {
    const { call, caller, command, order } = asked;
    const place = placeOf(asked);
    const mayFollow = (previous: RoutedRequest): boolean => mayFollowRequest(call, command, previous);
    if (place.mayStart({ mayFollow })) return this.#start(asked);
    this.#reusableCall = undefined;
    return new Promise((resolve) => {
      const settle = (run: () => Reply | Promise<Reply>): void => resolve(new Promise((inner) => inner(run())));
      const start = (): Reply | Promise<Reply> => {
        caller.check();
        call.begin();
        return this.#start(asked);
      };
      place.deferred = { mayFollow, start: () => settle(start) };
      caller.whenInterrupted(() => {
        if (place.deferred === undefined) return;
        order.end(place);
        // `check` throws now.
        settle(start);
      });
    });
  }

  #start(asked: Asked): Reply | Promise<Reply> {
    const { call, caller, command } = asked;
    const timeoutMs = isBlockingCommand(command) ? blockingTimeoutMsOf(command, call.args) : undefined;
    if (isBlockingCommand(command) && timeoutMs !== undefined) {
      // It may be waiting for a later call.
      leave(asked);
      return this.#block(call, command, timeoutMs, caller);
    }
    const isRouted =
      command.publishes !== true && (command.onRing !== undefined || mustRunOnPartitionLeaders(call, command));
    if (call.ringHost === undefined || !isRouted) return this.#run(asked);
    return this.#runOnRing(asked, call.ringHost).finally(() => leave(asked));
  }

  /** Runs a command on this node. On a standalone node, the reply waits until the writes that it needs are durable. */
  #run(asked: Asked): Reply | Promise<Reply> {
    const { call, caller, command } = asked;
    let waiting: WaitingCall | undefined;
    try {
      waiting = attempt(call, command);
    } finally {
      if (waiting === undefined) leave(asked);
    }
    if (waiting === undefined) return this.#takeReply(asked);
    this.#reusableCall = undefined;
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

  #takeReply({ again, call, caller, command }: Asked): Reply | Promise<Reply> {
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
    this.#reusableCall = undefined;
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
    const { call, caller, command } = asked;
    const place = placeOf(asked);
    this.#reusableCall = undefined;
    const { clock } = this.#server;
    const pause = ringHost.leaders.pauseOf(call.db);
    if (pause !== undefined) {
      await pause;
      caller.check();
    }
    const leftMs = caller.leftMs - Math.min(DEADLINE_MARGIN_MS, caller.leftMs / 2);
    const ring = ringHost.ring.withDeadline(leftMs);
    call.origin.deadlineMs = clock.monotonicMs() + leftMs;
    caller.mayHaveTakenEffect = true;
    caller.whenInterrupted(() => withdrawRequestsOf(call));
    try {
      const render = await (command.onRing?.(call, ring, ringHost) ??
        new Promise<ReplyRenderer>((resolve) => {
          forward(call, ringHost, command, {
            order: (request) => addToChain(request, place, command),
            settle: (reply) => resolve(toReplyRenderer(reply)),
          });
        }));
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

/** A read of all keys, such as SCAN, has no key, so it neither waits for other calls nor delays them. */
function placeOf(asked: Asked): CallPlace {
  const { args, db } = asked.call;
  const { command } = asked;
  const mayUseAnyKey = (command.writes || command.script !== undefined) && command.comesAfterAll?.(args) === true;
  return (asked.place ??= asked.order.join(mayUseAnyKey ? undefined : keyHashes(command, args, db)));
}

/** The call must have its session to itself. */
function withdrawRequestsOf({ ringHost, session }: Call): void {
  session.departure = 'left';
  ringHost?.leaders.onClientLeft();
}

function leave({ order, place }: Asked): void {
  if (place !== undefined) order.end(place);
}

function mayFollowRequest(call: Call, command: Command, previous: RoutedRequest): boolean {
  const { db, ringHost } = call;
  if (ringHost === undefined || previous.role !== 'command' || !ringHost.leaders.mayFollow(previous)) return false;
  if (command.blocking !== undefined || ringHost.leaders.pauseOf(db) !== undefined) return false;
  // In a sharded database, a script without declared keys may be sent on to another leader.
  const isGuess = previous.keys === undefined || command.comesAfterAll?.(call.args) === true;
  if ((isGuess && !isUnsharded(previous.rangeId)) || !mustRunOnPartitionLeaders(call, command)) return false;
  return targetHashRangeIdOf(call, ringHost, command) === previous.rangeId;
}

/** A second request of the command, such as a script with its source, takes the place of the first. */
function addToChain(request: RoutedRequest, place: CallPlace, { script }: Command): void {
  const previous = place.request ?? place.previous;
  if (previous !== undefined && (!previous.isFinished || previous.next !== undefined)) request.follow(previous, 0);
  // In an unsharded database, a script may use keys that it does not declare.
  if (script === undefined || !isUnsharded(request.rangeId)) request.keys = place.keys;
  place.request = request;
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
