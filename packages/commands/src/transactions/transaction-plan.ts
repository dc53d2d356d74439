/**
 * Plans EXEC on a ring, and changes nothing. `transaction-rounds.ts` turns the plan into requests.
 *
 * 1. If all keys, including the watched ones, are in one slot or in one unsharded database, the transaction runs
 *    atomically on their leader.
 * 2. Otherwise, if the user has allowed it (`maySplitTransaction`), no key is watched and every command can run
 *    independently (`isSeparable`), each partition runs its own commands in order. That is not atomic. If some
 *    partitions only delete or expire keys, those that add data go first. Unless they all commit, the others are
 *    skipped, so that a value that moves between two keys is not lost.
 * 3. Commands without keys run on this node, after the leaders have replied. PUBLISH therefore sends its message
 *    after the commit. It is skipped unless every leader has confirmed its part.
 * 4. The commands of rules 2 and 3 cannot roll back the others, so their limits are checked before anything is sent.
 * 5. Any other transaction runs atomically across its slots and databases (`../cross-slot`). It cannot lock a whole
 *    database, so a DBSIZE that follows its writes to that database is treated as a command without keys.
 */
import type { Level } from '@torc/base/consistency-level';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { canRunAcrossSlots, supportsCrossSlotCommands } from '../cross-slot/support.ts';
import { EXEC_ABORT, errorReplyOfException } from '../errors.ts';
import { requirePublishable } from '../pubsub/publish.ts';
import type { RingAccess } from '../ring-access.ts';
import { consistencyLevelOf, databasesOf } from '../routing/levels.ts';
import { maySplitTransaction, routeOfTransaction, routeWithAllKeys } from '../routing/multi-slot-route.ts';
import { runsAtLeaders } from '../routing/plan.ts';
import { HashRangeOfKeysFinder, isCrossSlotProblem, withCrossSlotAdvice } from '../routing/shared-hash-range.ts';
import { type PerLeaderCommandPart, splitByPartition } from '../routing/split.ts';
import { type QueuedTransactionCall, queuedTransactionCalls } from '../table/keys.ts';
import type { WatchedKey } from '../transaction.ts';

const NO_SINGLE_LEADER = `${EXEC_ABORT}ERR a queued command uses all keys of a database that has since been sharded`;

/** A command of the transaction that is forwarded to the leaders of its keys. */
export interface Step extends QueuedTransactionCall {
  /**
   * The command split by partition, because its keys may have different leaders. `indexes[i]` is the position of
   * `parts[i]` among the commands sent to the same leader.
   */
  parts: readonly PerLeaderCommandPart[];
  readonly indexes: number[];
}

export class TransactionPlan {
  /** With `here`, no command has keys, and no key is watched. */
  route: 'here' | 'leader' | 'cross-slot' | 'split' | 'refused' = 'refused';
  /** The reply of the route `refused`. */
  error = '';
  /** The hash range of a transaction that is not split, and a ring position in its slot. */
  rangeId = 0;
  position = 0;
  readonly watched: readonly WatchedKey[];
  readonly writes: boolean;
  readonly level: Level;
  queue: readonly (Step | QueuedTransactionCall)[];
  steps: readonly Step[];
  readonly call: Call;
  readonly #ringHost: RingAccess;
  readonly #maySplit: boolean;

  constructor(call: Call, ringHost: RingAccess) {
    this.call = call;
    this.#ringHost = ringHost;
    this.watched = call.session.transaction?.watched ?? [];
    this.queue = queuedTransactionCalls(call).map((one) => (isStep(one) ? { ...one, parts: [], indexes: [] } : one));
    this.steps = this.queue.filter((one) => 'parts' in one);
    this.writes = this.steps.some(({ command }) => command.writes);
    const databases = new Set(this.watched.map(({ key }) => key.bucket));
    for (const step of this.steps) for (const db of databasesOf(step.call, step.command)) databases.add(db);
    this.level = consistencyLevelOf(call, { writes: this.writes, databases: () => [...databases] });
    this.#maySplit = this.watched.length === 0 && maySplitTransaction(call, this.level, [...databases]);
    this.error = this.queue.some(lacksLeader) ? NO_SINGLE_LEADER : (this.#chooseRoute() ?? '');
  }

  /** Returns an error reply if there is no route. */
  #chooseRoute(): string | undefined {
    let place = this.#findPlace();
    if (isCrossSlotProblem(place.problem) && this.#detachCounts()) place = this.#findPlace();
    this.position = place.position;
    const isCrossSlot = isCrossSlotProblem(place.problem) && this.#runsAcrossSlots();
    const [rangeId, problem] = [place.rangeId, isCrossSlot ? undefined : place.problem];
    const excess = limitErrorOf(problem === undefined ? this.queue.filter((one) => !('parts' in one)) : this.queue);
    if (excess !== undefined) return excess;
    if (problem !== undefined && !this.#split()) {
      if (!isCrossSlotProblem(problem)) return problem;
      return `${withCrossSlotAdvice(this.call, problem, this.steps[0]?.call.db)}; the transaction was not run`;
    }
    if (problem !== undefined) this.route = 'split';
    else if (rangeId === undefined) this.route = 'here';
    else {
      this.route = isCrossSlot ? 'cross-slot' : 'leader';
      this.rangeId = rangeId;
      for (const step of this.steps) step.parts = [{ rangeId, picks: undefined }];
    }
    return undefined;
  }

  #findPlace(): HashRangeOfKeysFinder {
    const steps = this.steps;
    const place = new HashRangeOfKeysFinder(this.#ringHost.leaders);
    for (const { key } of this.watched) place.addPosition(key.bucket, key.position);
    for (const { call, command } of steps) place.addKeys(call, command);
    // A script without declared keys runs with the other commands, or in slot 0 if they have no keys either.
    for (const { call, command } of steps) if (command.script !== undefined) place.addPosition(call.db, place.position);
    return place;
  }

  /** Lets DBSIZE run after a simple transaction that is not split (rule 5). Returns whether it has a DBSIZE. */
  #detachCounts(): boolean {
    const steps = this.steps;
    if (this.#maySplit || this.watched.length > 0 || this.#ringHost.multiOverSlots === 'refuse') return false;
    if (!steps.every(({ call, command }) => command.isSeparable(call.args))) return false;
    const counts = new Set<QueuedTransactionCall>();
    const writtenLater = new Set<number>();
    for (const step of steps.toReversed()) {
      const { call, command } = step;
      if (command.writes) writtenLater.add(call.db);
      else if (mayRunAfterTransaction(command) && !writtenLater.has(call.db)) counts.add(step);
    }
    if (counts.size === 0) return false;
    this.queue = this.queue.map((one) => (counts.has(one) ? { call: one.call, command: one.command } : one));
    this.steps = steps.filter((step) => !counts.has(step));
    return true;
  }

  #runsAcrossSlots(): boolean {
    const [steps, watched] = [this.steps, this.watched];
    const commands = steps.map(({ call, command }) => ({ command, args: call.args }));
    if (routeOfTransaction(commands, this.#maySplit) !== 'cross-slot') return false;
    if (!watched.every(({ key }) => supportsCrossSlotCommands(this.call, key.bucket))) return false;
    return steps.every(({ call, command }) => canRunAcrossSlots(call, command));
  }

  /** Gives each step its parts (rule 2). Returns false if the transaction cannot be split. */
  #split(): boolean {
    if (!this.#maySplit || !this.steps.every(({ call, command }) => command.isSeparable(call.args))) return false;
    for (const step of this.steps) {
      const place = new HashRangeOfKeysFinder(this.#ringHost.leaders);
      place.addKeys(step.call, step.command);
      const parts = splitByPartition(step.call, step.command, place);
      if (typeof parts === 'string') return false;
      step.parts = parts;
    }
    return true;
  }
}

/** Returns the reply of EXEC if the arguments of these commands exceed a limit. */
function limitErrorOf(queue: readonly QueuedTransactionCall[]): string | undefined {
  let publishedBytes = 0;
  try {
    for (const { call, command } of queue) {
      command.checkLimits?.(call);
      if (command.publishes === true) publishedBytes += requirePublishable(call, publishedBytes);
    }
    return undefined;
  } catch (error) {
    const text = errorReplyOfException(error);
    if (text === undefined) throw error;
    return EXEC_ABORT + text;
  }
}

function isStep({ call, command }: QueuedTransactionCall): boolean {
  return command.coversDatabase === true ? call.isUnsharded(call.db) : runsAtLeaders(call, command);
}

function mayRunAfterTransaction(command: Command): boolean {
  return command.coversDatabase === true && routeWithAllKeys(command, 'transaction') === 'split';
}

/** Whether the command could be queued only because its database had one leader, and that is no longer true. */
function lacksLeader({ call, command }: QueuedTransactionCall): boolean {
  return (
    command.coversDatabase === true &&
    routeWithAllKeys(command, 'transaction') === 'refused' &&
    !call.isUnsharded(call.db)
  );
}
