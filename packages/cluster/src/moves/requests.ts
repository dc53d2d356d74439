/**
 * Turns an operator's membership requests into topology edits. A request produces one new topology version, which
 * updates the member list, holds a new target placement, and records the membership change as in progress.
 * `next-replica-move-steps.ts` then moves the replicas, and `change-completion.ts` completes the change.
 */
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { assert } from '@torc/base/assert';
import type { PlacementGoal } from '../placement/plan.ts';
import { withNextEpoch } from '../topology/edits.ts';
import { requireValidTopology } from '../topology/validation.ts';
import { TOPOLOGY_LIMITS } from '../topology/limits.ts';
import { isMemberChangeUnfinished, type MemberChange } from '../topology/member-change.ts';
import {
  formatReplicationFactor,
  type ReplicationFactor,
  replicationFactorOf,
} from '../topology/replication-factor.ts';
import {
  prefixMessageWithPlacementClass,
  type Member,
  memberNamed,
  type PlacementClassWithReplicas,
  type Topology,
  TopologyError,
} from '../topology/topology.ts';
import { withFormats } from '../format-upgrades.ts';
import { planTargetReplicas } from '../placement/target-placement.ts';
import { hostShortageOf, placeableReplicaCount, withReplicationFactor } from './replication-change.ts';
import {
  mergeMemberChanges,
  leavingMemberOf,
  appendToMemberChangeLog,
  unfinishedMemberChanges,
  unfinishedReplicationChange,
  remainingMovesOf,
} from './unfinished-member-changes.ts';

export interface JoiningNode extends Pick<Member, 'id' | 'host' | 'rack' | 'dc' | 'weight'> {
  readonly address: string;
}

export interface MemberWeight {
  readonly node: string;
  readonly weight: number;
}

/** Without a `goal`, `placementGoalOf` chooses one. */
export type MemberChangeRequest = RequestedChange & { readonly goal?: PlacementGoal };

type RequestedChange =
  /** The changes of `others` start in the same epoch, so that no replica moves twice. */
  | { readonly kind: 'add'; readonly node: JoiningNode; readonly others?: readonly JoiningNode[] }
  | {
      readonly kind: 'remove';
      readonly node: string;
      readonly others?: readonly string[];
      readonly allowsFewerCopies?: boolean;
    }
  | { readonly kind: 'replace'; readonly node: string; readonly by: JoiningNode }
  | ({ readonly kind: 'weight'; readonly others?: readonly MemberWeight[] } & MemberWeight)
  | { readonly kind: 'rebalance' }
  | { readonly kind: 'replicas'; readonly factor: ReplicationFactor };

/**
 * The reason why a membership request was rejected. `unknown` means that the named node or change does not exist.
 * `unavailable` means that a retry may succeed.
 */
export type RefusalCode = 'unknown' | 'invalid' | 'copies' | 'room' | 'unavailable';

/** A rejected membership request. The message says what the operator can do instead. */
export class MemberChangeRefusal extends TopologyError {
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}

export interface MemberChangeRequestOrigin {
  /** The name of the member that received the request. */
  readonly by: string;
  readonly wallMs: number;
  /** The names of the members that the node handling the request cannot reach. */
  readonly silent: readonly string[];
  /** Lines for the log of each new change. */
  readonly notes?: readonly string[];
  /** Further lines for the change that adds a node, by the node's name. */
  readonly joiners?: ReadonlyMap<string, { readonly notes: readonly string[] }> | undefined;
}

/** With more, the topology could forget a finished change while its requester still waits for the others. */
export const MAX_NODES_PER_REQUEST: number = TOPOLOGY_LIMITS.endedChanges;

/**
 * Returns the next topology, with the new changes last in its list. Each node of a request has its own change, with
 * consecutive ids, so members of every release can carry it out. `replicaBytes` is the average replica size.
 */
export function startMemberChange(
  last: Topology,
  request: MemberChangeRequest,
  origin: MemberChangeRequestOrigin,
  replicaBytes = 0,
): Topology {
  const topology = withFormats(last, MIN_PROTOCOL);
  const firstId = nextMemberChangeId(topology);
  const changes = partsOf(request).map((part, at) => changeOf(topology, part, firstId + at, origin));
  const repeated = changes.find(({ node }, at) => changes.findIndex((other) => other.node === node) < at);
  if (repeated !== undefined)
    throw new MemberChangeRefusal('invalid', `${repeated.node} is listed twice: give each node once`);
  const next = withRequestApplied(topology, request);
  const dead = changes.filter(({ isDead }) => isDead).map(({ node }) => node);
  if (dead.length > 0) requireOtherReplica(topology, dead);
  const superseded = changes.flatMap((one) => changesSupersededBy(topology, one, origin));
  const listed = { ...next, changes: mergeMemberChanges(next, [...superseded, ...changes]) };
  const logged = changes.map((one) => withSizeAndLog(listed, one, origin, replicaBytes));
  return withNextEpoch(listed, { changes: mergeMemberChanges(listed, logged) });
}

export function nextMemberChangeId({ changes }: Topology): number {
  return (changes?.at(-1)?.id ?? 0) + 1;
}

export function additionOf([node, ...others]: readonly JoiningNode[]): Extract<MemberChangeRequest, { kind: 'add' }> {
  assert(node !== undefined, 'an addition has at least one node');
  return { kind: 'add', node, others };
}

export function joinersOf(request: MemberChangeRequest): readonly JoiningNode[] {
  if (request.kind === 'add') return [request.node, ...(request.others ?? [])];
  return request.kind === 'replace' ? [request.by] : [];
}

/** Splits a request into one request for each change that it starts. */
export function partsOf(request: MemberChangeRequest): readonly MemberChangeRequest[] {
  if (request.kind === 'add') return joinersOf(request).map((node) => ({ kind: 'add', node }));
  if (request.kind === 'remove')
    return [request.node, ...(request.others ?? [])].map((node) => ({ kind: 'remove', node }));
  if (request.kind === 'weight')
    return [request, ...(request.others ?? [])].map(({ node, weight }) => ({ kind: 'weight', node, weight }));
  return [request];
}

/** Only a rebalance may move most of the data. A replacement keeps the replica groups without further moves. */
export function placementGoalOf({ goal, kind }: MemberChangeRequest): PlacementGoal {
  return goal ?? (kind === 'rebalance' ? 'regroup' : kind === 'replace' ? 'few-moves' : 'few-partners');
}

/** Returns the name of the first member that a request is about, or an empty string if it concerns the whole ring. */
export function subjectOf(request: MemberChangeRequest): string {
  if (request.kind === 'add') return request.node.id;
  return 'node' in request ? request.node : '';
}

/** Pauses or resumes the moves of a change. Returns `undefined` if it is already in that state. */
export function setMemberChangePaused(
  topology: Topology,
  id: number,
  isPaused: boolean,
  origin: MemberChangeRequestOrigin,
): Topology | undefined {
  const change = openChange(topology, id);
  if (change.state === 'cancelling') throw new MemberChangeRefusal('invalid', `change ${id} is being cancelled`);
  const state = isPaused ? 'paused' : 'running';
  if (change.state === state) return undefined;
  const line = `${isPaused ? 'paused' : 'resumed'} via ${origin.by}`;
  return withNextEpoch(topology, {
    changes: mergeMemberChanges(topology, [appendToMemberChangeLog({ ...change, state }, origin.wallMs, line)]),
  });
}

/**
 * Cancels a membership change by restoring the members' former states and weights, or the former replication factor,
 * which makes the replicas move back. Returns `undefined` if the change is already cancelled. `replicaBytes` is the
 * average replica size.
 */
export function cancelMemberChange(
  topology: Topology,
  id: number,
  origin: MemberChangeRequestOrigin,
  replicaBytes = 0,
): Topology | undefined {
  const state = topology.changes?.find((one) => one.id === id)?.state;
  if (state === 'cancelling' || state === 'cancelled') return undefined;
  const change = openChange(topology, id);
  const joiner = change.kind === 'add' ? change.node : change.replacement;
  const next = withChangeUndone(topology, change, joiner);
  const isDead = origin.silent.includes(joiner);
  if (isDead) requireOtherReplica(topology, [joiner]);
  const cancelling = { ...change, state: 'cancelling', isDead } as const;
  const { replicas, drops } = remainingMovesOf(
    { ...next, changes: mergeMemberChanges(next, [cancelling]) },
    cancelling,
  );
  const bytes = Math.round(replicas * replicaBytes);
  const line = `cancelled via ${origin.by}: ${replicas} replicas to copy back${dropsText(drops)}`;
  return withNextEpoch(next, {
    changes: mergeMemberChanges(next, [
      appendToMemberChangeLog({ ...cancelling, replicas: replicas + drops, bytes }, origin.wallMs, line),
    ]),
  });
}

function openChange({ changes = [] }: Topology, id: number): MemberChange {
  const change = changes.find((one) => one.id === id);
  if (change === undefined) throw new MemberChangeRefusal('unknown', `there is no membership change ${id}`);
  if (!isMemberChangeUnfinished(change))
    throw new MemberChangeRefusal('invalid', `change ${id} has ended: it is ${change.state}`);
  return change;
}

function changeOf(
  topology: Topology,
  request: MemberChangeRequest,
  id: number,
  { by, silent }: MemberChangeRequestOrigin,
): MemberChange {
  const { kind } = request;
  const node = subjectOf(request);
  // If this change supersedes another one, cancelling it must not resume that one.
  const from = unfinishedReplicationChange(topology)?.factors?.from ?? replicationFactorOf(topology);
  return {
    id,
    kind,
    state: 'running',
    node,
    replacement: kind === 'replace' ? request.by.id : '',
    weight: kind === 'weight' ? request.weight : 0,
    formerWeight: kind === 'weight' ? requireMember(topology, node).weight : 0,
    ...(kind === 'replicas' && { factors: { from, to: request.factor } }),
    isDead: (kind === 'remove' || kind === 'replace') && silent.includes(node),
    replicas: 0,
    bytes: 0,
    by,
    log: [],
  };
}

/**
 * A new membership change cancels earlier changes that concern the same node. An earlier change is kept if it also
 * removes a different member, as a replacement does, because cancelling it would leave that member in the ring.
 * A rebalance does not undo a change of the replication factor, so these two run side by side.
 */
function changesSupersededBy(
  topology: Topology,
  change: MemberChange,
  { wallMs }: MemberChangeRequestOrigin,
): MemberChange[] {
  return unfinishedMemberChanges(topology)
    .filter((old) => (old.kind === 'replicas') === (change.kind === 'replicas'))
    .filter((old) => old.node === change.node || (old.state === 'cancelling' && old.replacement === change.node))
    .filter((old) => (leavingMemberOf(topology, old)?.id ?? change.node) === change.node)
    .map((old) => appendToMemberChangeLog({ ...old, state: 'cancelled' }, wallMs, `superseded by change ${change.id}`));
}

function withSizeAndLog(
  topology: Topology,
  change: MemberChange,
  { by, wallMs, notes = [], joiners }: MemberChangeRequestOrigin,
  replicaBytes: number,
): MemberChange {
  const { replicas, drops } = remainingMovesOf(topology, change);
  const line = `${requestText(change)}, asked at ${by}: ${replicas} replicas to copy${dropsText(drops)}`;
  const joinerNotes = joiners?.get(change.replacement || change.node)?.notes ?? [];
  let logged: MemberChange = { ...change, replicas: replicas + drops, bytes: Math.round(replicas * replicaBytes) };
  for (const text of [line, ...joinerNotes, ...notes]) logged = appendToMemberChangeLog(logged, wallMs, text);
  return logged;
}

function requestText({ kind, node, replacement, weight, formerWeight, factors }: MemberChange): string {
  if (factors !== undefined)
    return `replicas from ${formatReplicationFactor(factors.from)} to ${formatReplicationFactor(factors.to)}`;
  if (kind === 'replace') return `replace ${node} by ${replacement}`;
  return kind === 'weight' ? `weight of ${node} from ${formerWeight} to ${weight}` : `${kind} ${node}`.trim();
}

function dropsText(drops: number): string {
  return drops === 0 ? '' : `, ${drops} to drop`;
}

function withRequestApplied(topology: Topology, request: MemberChangeRequest): Topology {
  if (request.kind === 'replicas') {
    requireHosts(topology, request.factor);
    return withReplicationFactor(topology, request.factor, placementGoalOf(request));
  }
  const members = partsOf(request).reduce((last, part) => ({ ...last, ...membersAfter(last, part) }), topology);
  const next = replanned(topology, members, placementGoalOf(request));
  requireReplicaCount(topology, next, request.kind === 'remove' && request.allowsFewerCopies === true);
  return next;
}

function withChangeUndone(topology: Topology, change: MemberChange, joiner: string): Topology {
  const { id, kind, factors } = change;
  if (factors !== undefined) {
    // Members may have left since the request. A shortage of hosts is accepted only if it costs no replica.
    if (placeableReplicaCount(topology, factors.from) < placeableReplicaCount(topology, factors.to))
      requireHosts(topology, factors.from);
    return withReplicationFactor(topology, factors.from);
  }
  if (kind === 'rebalance') {
    // During a change of the replication factor, the current replicas may be in the wrong data centres.
    return unfinishedReplicationChange(topology) === undefined
      ? { ...topology, classes: keptInPlace(topology) }
      : topology;
  }
  const next = replanned(topology, { members: membersBefore(topology, change, joiner) }, 'few-moves');
  // Cancelling removes the member that this change added. That may leave too few hosts for the current number of
  // replicas per partition. Such a shortage is not allowed if there is a later change other than an `add`, because the
  // later change may rely on the removed member.
  const isCountedOn = topology.changes?.some((later) => later.id > id && later.kind !== 'add') === true;
  requireReplicaCount(topology, next, !isCountedOn);
  return next;
}

type Members = Pick<Topology, 'members'> & Partial<Pick<Topology, 'nextActor'>>;

/** `request` is one of `partsOf`. */
function membersAfter(topology: Topology, request: MemberChangeRequest): Members {
  switch (request.kind) {
    case 'add':
      return joined(topology, request.node);
    case 'remove':
      return { members: changed(topology, request.node, { state: 'leaving' }) };
    case 'replace':
      return joined({ ...topology, members: changed(topology, request.node, { state: 'leaving' }) }, request.by);
    case 'weight':
      if (requireMember(topology, request.node).state === 'leaving') {
        throw new MemberChangeRefusal('invalid', `${request.node} is leaving: cancel that change first`);
      }
      return { members: changed(topology, request.node, { weight: request.weight }) };
    case 'rebalance':
    case 'replicas':
      return { members: topology.members };
  }
}

function membersBefore(topology: Topology, change: MemberChange, joiner: string): readonly Member[] {
  const { kind, node, formerWeight } = change;
  if (kind === 'weight') return changed(topology, node, { weight: formerWeight });
  if (kind !== 'add' && leavingMemberOf(topology, change) === undefined) {
    throw new MemberChangeRefusal('invalid', `${node} has already left: add it again, with an empty directory`);
  }
  return topology.members.map((member) => {
    if (member.id === joiner) return { ...member, state: 'leaving' };
    return member.id === node ? { ...member, state: 'active' } : member;
  });
}

function joined(topology: Topology, { id, host, rack, dc, weight, address }: JoiningNode): Topology {
  const { members, nextActor: actor } = topology;
  if (memberNamed(topology, id) !== undefined) {
    throw new MemberChangeRefusal(
      'invalid',
      `${id} is already a member: give the new node another name, or, to take the place of ${id}, start it with an empty directory and --join`,
    );
  }
  if (actor > TOPOLOGY_LIMITS.actor)
    throw new MemberChangeRefusal('invalid', 'cannot add a member: the ring has no node ids left');
  const member: Member = { id, actor, host, rack, dc, weight, state: 'active', address };
  return { ...topology, members: [...members, member], nextActor: actor + 1 };
}

function changed(topology: Topology, name: string, change: Partial<Member>): Member[] {
  const member = requireMember(topology, name);
  return topology.members.map((one) => (one === member ? { ...one, ...change } : one));
}

export function requireMember(topology: Topology, name: string): Member {
  const member = memberNamed(topology, name);
  if (member !== undefined) return member;
  const names = topology.members.map(({ id }) => id);
  throw new MemberChangeRefusal('unknown', `${name} is not a member; the members are ${names.sort().join(', ')}`);
}

function replanned(topology: Topology, members: Members, goal: PlacementGoal): Topology {
  // Validate the new member list before planning, because the replica planner assumes that it is valid.
  const next = requireValidTopology({ ...topology, ...members });
  if (!next.members.some(({ state, weight }) => state === 'active' && weight > 0)) {
    throw new MemberChangeRefusal('copies', 'no member would be left to hold the data: add a node first');
  }
  return { ...next, classes: planTargetReplicas(next, goal) };
}

/**
 * Returns a target placement that leaves the data where it is: each partition's current voting replicas become its
 * target replicas, provided that they form a valid placement.
 */
function keptInPlace({ classes, members }: Topology): PlacementClassWithReplicas[] {
  const hosts = new Map(
    members.filter((one) => one.state === 'active' && one.weight > 0).map((one) => [one.actor, one.host]),
  );
  return classes.map((placed) => {
    const homes = (placed.homes ?? []).map((home, partition) => {
      const counted = (placed.placements[partition]?.replicas ?? [])
        .filter((one) => one.counted)
        .map((one) => one.actor);
      const distinct = new Set(counted.flatMap((actor) => hosts.get(actor) ?? [])).size;
      return counted.length === home.length && distinct === home.length ? counted : home;
    });
    return { ...placed, homes };
  });
}

function requireHosts(topology: Topology, factor: ReplicationFactor): void {
  const shortage = hostShortageOf(topology, factor);
  if (shortage !== undefined) throw new MemberChangeRefusal('copies', shortage);
}

function requireReplicaCount(last: Topology, next: Topology, allowsFewer: boolean): void {
  for (const [at, { name, replicaCountByDc, homes }] of next.classes.entries()) {
    const [before = [], after = []] = [last.classes[at]?.homes?.[0], homes?.[0]];
    if (after.length >= before.length || (allowsFewer && after.length > 0)) continue;
    const inDc = (home: readonly number[], dc: string): number =>
      next.members.filter((member) => member.dc === dc && home.includes(member.actor)).length;
    const short = replicaCountByDc.find(({ dc }) => inDc(after, dc) < inDc(before, dc))?.dc;
    throw new MemberChangeRefusal(
      'copies',
      prefixMessageWithPlacementClass(
        name,
        `each partition would have only ${after.length} of its ${before.length} replicas: add a node on another host${short === undefined ? '' : ` in ${short}`} first${after.length > 0 ? ', or accept fewer replicas with torc remove --fewer-copies' : ''}`,
      ),
    );
  }
}

function requireOtherReplica(topology: Topology, dead: readonly string[]): void {
  const actors = dead.map((name) => requireMember(topology, name).actor);
  const { length } = topology.classes
    .flatMap(({ placements }) => placements)
    .filter(
      ({ replicas }) => replicas.length > 0 && replicas.every((one) => actors.includes(one.actor) || !one.counted),
    );
  if (length === 0) return;
  throw new MemberChangeRefusal(
    'copies',
    dead.length === 1
      ? `${dead[0]} is unreachable and has the only replica of ${length} partitions: start it first (with an empty directory if its data is lost)`
      : `${dead.join(', ')} are unreachable and have all replicas of ${length} partitions: start them first (with empty directories if their data is lost)`,
  );
}
