/**
 * Orders and starts the commands of one client: a connection, or a store of the embedded library
 * (`docs/internals/pipelines.md`). Commands *conflict* if they share a key, or if either is a barrier. On a connection,
 * a command in an unsharded database also conflicts with all others.
 *
 * 1. A command starts when the earlier ones that conflict with it have run. It does not wait for their log sync.
 * 2. It may start sooner, as the next request in the chain of its only predecessor.
 * 3. A command that ends early, as at its timeout, keeps its place until its predecessors have ended.
 *
 * A connection stops at a command that must wait, and adds it later. A store adds each call at once, and defers it.
 */
import { CodecError } from '@torc/base/errors';
import type { KeyHashes } from '@torc/ring/key-hashes';
import type { RoutedRequest } from '@torc/ring/request';
import type { ReplySink } from './command.ts';
import { errorReplyOfException } from './errors.ts';
import { type ReplyRenderer, renderException } from './render.ts';
import type { RingAccess } from './ring-access.ts';
import { fetchKeysAndRunLocally } from './routing/fetched-values.ts';
import {
  type ClientRedirectReplyCallback,
  copyCallArgsWithSession,
  forwardAcrossSlots,
  forwardParts,
  forwardWhole,
  refuse,
  forwardInRounds,
} from './routing/forward.ts';
import { type CommandPlan, planCommand } from './routing/plan.ts';
import { planScript } from './scripting/script-plan.ts';
import { TransactionPlan } from './transactions/transaction-plan.ts';
import { transactionRounds } from './transactions/transaction-rounds.ts';

/** A command's place in the order. Only the runner changes it. */
export class OrderedCommand {
  /** `undefined` if the command conflicts with all others. */
  keys: KeyHashes | undefined = undefined;
  previous: OrderedCommand | undefined = undefined;
  /** The request that sends the whole command to one leader. Undefined before the start, and for other routes. */
  request: RoutedRequest | undefined = undefined;
  /** Whether the command and its predecessors have ended. */
  hasLeft = false;
  /** Called when the command leaves, and when it starts after a deferral. */
  listeners: (() => void)[] | undefined = undefined;

  /** See `ReplySink.order`. A second request, such as a script with its source, takes the place of the first. */
  order(request: RoutedRequest): void {
    const previous = this.request ?? this.previous?.request;
    if (previous !== undefined && (!previous.isFinished || previous.next !== undefined)) request.previous = previous;
    this.request = request;
  }
}

export class PlanRunner {
  /** The last command on each key since `#exclusive`, which is the last one that conflicts with all others. */
  readonly #last = new Map<number, OrderedCommand>();
  #exclusive: OrderedCommand | undefined = undefined;
  /**
   * The newest command, until another one needs to find it. A map allocates as its entries come and go, so a client
   * that waits for each reply never uses `#last`.
   */
  #unindexed: OrderedCommand | undefined = undefined;
  /** The commands whose predecessors have just left. A list instead of recursion, because a queue can be long. */
  readonly #leaving: OrderedCommand[] = [];
  /** Counts from above all key hashes, to give each keyless command a placeholder key of its own. */
  #placeholderKey = 2 ** 32;

  /** Returns the command that the planned one must come after, or a stand-in if there are several. */
  predecessorOf(plan: CommandPlan): OrderedCommand | undefined {
    if (this.#unindexed !== undefined) this.#index(this.#unindexed);
    const last = this.#last;
    if (last.size === 0 && this.#exclusive === undefined) return undefined;
    const keys = this.#conflictKeysOf(plan);
    if (typeof keys === 'number') return last.get(keys) ?? this.#exclusive;
    if (keys === undefined && last.size === 0) return this.#exclusive;
    return this.#standInFor(keys);
  }

  /** `previous` is the plan's predecessor. The caller must pass `place` to `end` in any case. */
  add(place: OrderedCommand, plan: CommandPlan, previous: OrderedCommand | undefined): void {
    if (this.#unindexed !== undefined) this.#index(this.#unindexed);
    place.keys = this.#conflictKeysOf(plan);
    place.previous = previous;
    this.#unindexed = place;
  }

  /** Calls `start` when an added command may start, with its plan renewed, and never during another's reply. */
  defer(place: OrderedCommand, plan: CommandPlan, start: () => void): void {
    let hasStarted = false;
    const check = (): void => {
      if (hasStarted || !mayStartAfter(planCommand(plan, plan.command), place.previous)) return;
      hasStarted = true;
      start();
      for (const listener of place.listeners ?? []) listener();
    };
    listen(place.previous as OrderedCommand, () => void Promise.resolve().then(check));
  }

  /** Call when the command has run, or will never run. It is safe to call more than once. */
  end(place: OrderedCommand): void {
    if (place.previous?.hasLeft === false) return this.#leaveAfter(place, [place.previous]);
    for (let next: OrderedCommand | undefined = place; next !== undefined; next = this.#leaving.pop()) {
      const { keys, listeners } = next;
      next.hasLeft = true;
      next.previous = undefined;
      next.listeners = undefined;
      if (this.#exclusive === next) this.#exclusive = undefined;
      if (this.#unindexed === next) this.#unindexed = undefined;
      else if (typeof keys === 'number') this.#release(keys, next);
      else if (keys !== undefined) for (const key of keys) this.#release(key, next);
      if (listeners !== undefined) for (const listener of listeners) listener();
    }
  }

  #conflictKeysOf(plan: CommandPlan): KeyHashes | undefined {
    const { isEmbedded } = plan.call.origin;
    if (plan.isBarrier || (plan.isUnsharded && !isEmbedded)) return undefined;
    const { keys } = plan;
    return isEmbedded || typeof keys === 'number' || keys.size > 0 ? keys : (this.#placeholderKey += 1);
  }

  #index(place: OrderedCommand): void {
    const { keys } = place;
    this.#unindexed = undefined;
    if (typeof keys === 'number') this.#last.set(keys, place);
    else if (keys !== undefined) for (const key of keys) this.#last.set(key, place);
    else {
      // Clearing allocates a new table.
      if (this.#last.size > 0) this.#last.clear();
      this.#exclusive = place;
    }
  }

  #release(key: number, place: OrderedCommand): void {
    if (this.#last.get(key) === place) this.#last.delete(key);
  }

  #standInFor(keys: ReadonlySet<number> | undefined): OrderedCommand | undefined {
    const found = new Set(keys === undefined ? [...this.#last.values(), this.#exclusive] : []);
    for (const key of keys ?? []) found.add(this.#last.get(key) ?? this.#exclusive);
    const earlier = [...found].filter((one) => one !== undefined);
    if (earlier.length <= 1) return earlier[0];
    const standIn = new OrderedCommand();
    this.#leaveAfter(standIn, earlier);
    return standIn;
  }

  #leaveAfter(place: OrderedCommand, earlier: readonly OrderedCommand[]): void {
    let pendingCount = earlier.length;
    for (const one of earlier) {
      listen(one, () => {
        if (one.hasLeft && (pendingCount -= 1) === 0) this.#leaving.push(place);
      });
    }
  }
}

/** Rules 1 and 2. If the result is true although `previous` is pending, the command must be started with a request. */
export function mayStartAfter(plan: CommandPlan, previous: OrderedCommand | undefined): boolean {
  if (previous === undefined || previous.hasLeft) return true;
  const { request } = previous;
  const leaders = plan.call.ringHost?.leaders;
  if (leaders === undefined || request?.role !== 'command' || plan.command.blocking !== undefined) return false;
  // A chain has one hash range. Even the same key has another range once the database's layout has changed.
  if (plan.route !== 'leader' || plan.rangeId !== request.rangeId) return false;
  // In a sharded database, a script without declared keys may be sent on to another leader.
  if (!plan.isUnsharded && (plan.isBarrier || request.keys === undefined)) return false;
  return leaders.mayFollow(request) && leaders.pauseOf(plan.call.db) === undefined;
}

/** Starts a command that involves other nodes. The promise, if any, rejects on an exception that is no reply. */
export function startPlan(
  plan: CommandPlan,
  ringHost: RingAccess,
  sink: ReplySink,
  redirect?: ClientRedirectReplyCallback,
): Promise<void> | undefined {
  const { call, command, route } = plan;
  if (route === 'ring') return runOnRing(plan, ringHost, sink);
  try {
    // A script that is unknown or invalid gets that error, even if its route is `refused`.
    const script = command.script === undefined ? undefined : planScript(plan);
    if (route === 'leader' || (route === 'cross-slot' && script !== undefined))
      forwardWhole(plan, ringHost, sink, redirect, script);
    else if (route === 'cross-slot') forwardAcrossSlots(plan, ringHost, sink);
    else if (route === 'split') forwardParts(plan, ringHost, sink);
    else if (route === 'fetch') fetchKeysAndRunLocally(plan, ringHost, sink);
    else if (route === 'transaction') startTransaction(new TransactionPlan(call, ringHost), ringHost, sink);
    else if (route === 'custom') command.forward?.(call, ringHost, { command, sink });
    else refuse(call, sink, plan.error);
  } catch (error) {
    if (!(error instanceof CodecError) && errorReplyOfException(error) === undefined) throw error;
    sink.settle(renderException(error), 0, copyCallArgsWithSession(call));
  }
  plan.releaseKeys();
  return undefined;
}

function startTransaction(plan: TransactionPlan, ringHost: RingAccess, sink: ReplySink): void {
  plan.call.session.transaction = undefined;
  if (plan.route === 'refused') refuse(plan.call, sink, plan.error);
  else forwardInRounds(plan, ringHost, sink, transactionRounds(plan));
}

function runOnRing({ call, command }: CommandPlan, ringHost: RingAccess, sink: ReplySink): Promise<void> | undefined {
  const { clock } = call.server;
  const { deadlineMs, isEmbedded } = call.origin;
  const caller = copyCallArgsWithSession(call);
  const beganMs = clock.monotonicMs();
  const ring = deadlineMs === undefined ? ringHost.ring : ringHost.ring.withDeadline(deadlineMs - beganMs);
  const rendered = command.onRing?.(call, ring, ringHost);
  const startedMs = clock.monotonicMs();
  const settle = (render: ReplyRenderer): void => {
    const endedMs = command.timesAsyncWork ? clock.monotonicMs() : startedMs;
    sink.settle(render, (endedMs - beganMs) * 1000, caller);
  };
  // The library's caller gets the exception itself, with its cause.
  return rendered?.then(settle, isEmbedded ? undefined : (error: unknown) => settle(renderException(error)));
}

function listen(place: OrderedCommand, listener: () => void): void {
  (place.listeners ??= []).push(listener);
}
