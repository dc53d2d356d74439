/**
 * Decides where a command runs, and how it is ordered among the other commands of its client. Planning sends nothing
 * and changes nothing, so a command that has had to wait is simply planned again. `../plan-runner.ts` acts on the plan.
 */
import type { Level } from '@torc/base/consistency-level';
import type { KeyHashes } from '@torc/ring/key-hashes';
import { isUnsharded, type RouterApi } from '@torc/ring/request';
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { canRunAcrossSlots } from '../cross-slot/support.ts';
import { errorReplyOfException } from '../errors.ts';
import { keyArguments, keyHashes, singleKeyArgIndex } from '../table/keys.ts';
import { consistencyLevelOf } from './levels.ts';
import { type MultiSlotRoute, routeOfCommand } from './multi-slot-route.ts';
import { CROSS_SLOT, HashRangeOfKeysFinder, isCrossSlotProblem, routingErrorReply } from './shared-hash-range.ts';
import { type PerLeaderCommandPart, splitByPartition } from './split.ts';

/**
 * - `here`: the node is standalone, or the command has no keys.
 * - `ring`: no single leader can answer it, so this node runs its `onRing`.
 * - `leader`: it is one request to the leader of all its keys.
 * - `transaction`: it is EXEC, whose queued commands choose the leaders (`../transactions/transaction-plan.ts`).
 * - `custom`: its `forward` chooses the leader.
 */
export type Route = 'here' | 'ring' | 'leader' | 'transaction' | 'custom' | MultiSlotRoute;

/** A caller reuses one plan for the consecutive commands of its `Call`. */
export class CommandPlan {
  readonly call: Call;
  /** The other fields are meaningless until the first `planCommand`. */
  command!: Command;
  route: Route = 'here';
  /** The hash range and the ring position of the first key. A script without declared keys has position 0. */
  rangeId = 0;
  position = 0;
  /** The level of the requests to leaders. */
  level: Level = 'quorum';
  /** Whether the command starts after all earlier commands of its client, and before all later ones. */
  isBarrier = false;
  /** Whether the command is routed in an unsharded database. */
  isUnsharded = false;
  /** Whether this node may be able to run the command without a request (`fast-path.ts`). */
  hasFastPath = false;
  /** The requests of the route `split`. */
  parts: readonly PerLeaderCommandPart[] | undefined = undefined;
  /** The reply of the route `refused`. */
  error = '';
  /** The result of `keys`, which most commands on the fast path never need. */
  knownKeys: KeyHashes | undefined = undefined;

  constructor(call: Call) {
    this.call = call;
  }

  get keys(): KeyHashes {
    return (this.knownKeys ??= keyHashes(this.command, this.call.args, this.call.db));
  }

  /** Frees the key hashes and parts, which no memory budget counts. Call when the command has started or must wait. */
  releaseKeys(): void {
    this.parts = undefined;
    this.knownKeys = undefined;
  }
}

/** Fills and returns `plan`. `mayBlock` says whether the call would wait for data. */
export function planCommand(plan: CommandPlan, command: Command, mayBlock = false): CommandPlan {
  const { call } = plan;
  const leaders = call.ringHost?.leaders;
  plan.command = command;
  plan.knownKeys = undefined;
  plan.isUnsharded = false;
  plan.hasFastPath = false;
  plan.route = leaders === undefined ? 'here' : routeOnRing(plan, leaders, mayBlock);
  if (plan.route !== 'here') plan.level = consistencyLevelOf(call, command);
  plan.isBarrier = (command.comesAfterAll !== undefined || command.script !== undefined) && isBarrier(plan);
  return plan;
}

/** Whether a call on a ring must run on the leaders of its keys. */
export function runsAtLeaders(call: Call, command: Command): boolean {
  if (command.onRing !== undefined) return false;
  if (command.script !== undefined) return true;
  return command.isForwarded?.(call) ?? (command.keys[0] > 0 || keyArguments(command, call.args).length > 0);
}

function routeOnRing(plan: CommandPlan, leaders: RouterApi, mayBlock: boolean): Route {
  const { call, command } = plan;
  const { args, db, keyspace } = call;
  if (!command.isSimple && command.onRing === undefined && !runsAtLeaders(call, command)) return 'here';
  const arg = command.onRing === undefined ? singleKeyArgIndex(command, args) : 0;
  if (arg > 0) {
    plan.position = keyspace.positionOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
    const rangeId = leaders.rangeIdAt(db, plan.position);
    if (rangeId !== undefined) {
      plan.rangeId = rangeId;
      plan.isUnsharded = isUnsharded(rangeId);
      plan.hasFastPath = command.optionsAt === undefined;
      return 'leader';
    }
  }
  plan.isUnsharded = call.isUnsharded(db);
  if (command.onRing !== undefined) return 'ring';
  if (command.runsQueue === true) return 'transaction';
  if (command.forward !== undefined) return 'custom';
  try {
    return routeOfKeys(plan, new HashRangeOfKeysFinder(leaders), mayBlock);
  } catch (error) {
    const text = errorReplyOfException(error);
    if (text === undefined) throw error;
    plan.error = text;
    return 'refused';
  }
}

function routeOfKeys(plan: CommandPlan, place: HashRangeOfKeysFinder, mayBlock: boolean): Route {
  const { call, command } = plan;
  place.addKeys(call, command);
  if (command.script !== undefined) {
    plan.hasFastPath = place.rangeId !== undefined && place.problem === undefined;
    if (place.rangeId === undefined) place.addPosition(call.db, 0);
  }
  plan.rangeId = place.rangeId ?? 0;
  plan.position = place.position;
  const parts = splitByPartition(call, command, place);
  if (typeof parts !== 'string') {
    // Keys of several slots in one hash range have one leader, which runs the command atomically.
    if (parts.length === 1) return 'leader';
    plan.parts = parts;
    return routeOfCommand(call, command) === 'split' ? 'split' : 'cross-slot';
  }
  const route = parts === CROSS_SLOT ? routeOfCommand(call, command, mayBlock) : undefined;
  if (route === 'fetch' || route === 'each-key') return route;
  if (isCrossSlotProblem(parts) && canRunAcrossSlots(call, command)) return 'cross-slot';
  plan.error = routingErrorReply(call, parts);
  return 'refused';
}

function isBarrier(plan: CommandPlan): boolean {
  const { call, command, route } = plan;
  const comesAfterAll = command.comesAfterAll?.(call.args) === true;
  // The library orders only the calls on a key. A read of all keys, such as SCAN, neither waits for them nor delays
  // them.
  if (call.origin.isEmbedded) return comesAfterAll && (command.writes || command.script !== undefined);
  if (comesAfterAll || command.script === undefined || route === 'here' || plan.isUnsharded) return comesAfterAll;
  // A script may use undeclared keys. If a read overtook the client's own write of such a key, NOLOOP would suppress
  // the invalidation of the stale value.
  if (call.session.tracking?.options.noLoop === true) return true;
  // A script that uses several slots is slow. Without a barrier, later commands on its undeclared keys would run first.
  return route !== 'leader' || hasScriptCrossedSlots(call, command);
}

/** Whether the script has used several slots in an earlier call on this node. */
function hasScriptCrossedSlots({ args, server }: Call, { script }: Command): boolean {
  const { cache, crossingSlots, libraries } = server.scripts;
  if (crossingSlots === undefined) return false;
  const text = argText(args, 1);
  const named = script === 'function' ? libraries.find(text) : undefined;
  const program = script === 'sha' ? cache.find(text.toLowerCase()) : (named ?? cache.findBySource(text));
  return program !== undefined && crossingSlots.has(program);
}
