/**
 * The next step of each replica that moves, as a pure function of the topology, of who is down, and of what the members
 * report (`docs/concepts/moves.md`). No other state exists, so any node can go on where another has stopped.
 *
 * ```
 *   A B C ──add──▶ A B C (S) ──count──▶ A B C S ──drop──▶ A B S
 * ```
 *
 * 1. A step changes one replica of a partition, and follows only when a leader has served under the present placement.
 *    So majorities of any two placements that may be in use overlap.
 * 2. A replica is counted only when it is level with that leader.
 * 3. A level replica is dropped only while all that stay are level.
 * 4. Each step decides anew which replica is one too many. A move whose reason or receiver is gone is thereby undone.
 */
import { assert } from '@torc/base/assert';
import type { ReplicaEdit } from '../topology/replica-edits.ts';
import { type Member, memberOf, type Placement, type Topology } from '../topology/topology.ts';
import { type ClassHome, type HomePlan, isSpread, LEAST_COPIES } from './home.ts';
import type { Presence } from './presence.ts';

/** Replicas that are being filled at a time, in the whole ring. */
export const MOST_FILLING = 16;

/** `little`: it is given no further replica. `none`: it is not filled any further, either. */
export type Room = 'enough' | 'little' | 'none';

/** The word of a leader that serves. */
export interface Served {
  readonly placement: number;
  /** The leader, and the followers that have joined it, counted or not. */
  readonly level: readonly number[];
}

export interface Reports {
  /** Of the members that have answered. */
  readonly rooms: ReadonlyMap<number, Room>;
  served(placementClass: string, partition: number): Served | undefined;
}

/** Rules that a simulation can take away, to see that its checkers notice. */
export interface MoveFlaws {
  readonly countsUnfilled?: boolean;
  readonly stepsUnserved?: boolean;
}

export interface Situation extends Presence {
  readonly topology: Topology;
  readonly homePlan: HomePlan;
  readonly flaws?: MoveFlaws;
}

export interface PartitionAt {
  readonly placementClass: string;
  readonly partition: number;
}

interface Unsettled {
  readonly at: PartitionAt;
  readonly placement: Placement;
  readonly actors: readonly number[];
  readonly classHome: ClassHome;
  readonly home: readonly number[];
}

type Reported = Unsettled & Pick<Served, 'level'>;

/** The partitions that may have a step to take, those with a move under way first: their leaders' reports are needed. */
export function unsettled(situation: Situation): PartitionAt[] {
  const extra = ({ actors, home }: Unsettled): number => actors.length - home.length;
  return unsettledOf(situation)
    .sort((a, b) => extra(b) - extra(a))
    .map(({ at }) => at);
}

/** The edits for the next epoch. */
export function nextSteps(situation: Situation, reports: Reports): ReplicaEdit[] {
  const reported = unsettledOf(situation).flatMap((one): Reported[] => {
    const served = reports.served(one.at.placementClass, one.at.partition);
    const isInForce = served?.placement === one.placement.number || situation.flaws?.stepsUnserved === true;
    return isInForce ? [{ ...one, level: served?.level ?? [] }] : [];
  });
  const moving = reported.filter(({ actors, home }) => actors.length > home.length);
  const edits = moving.flatMap((one) => goOn(one, situation, reports));
  // A move without a leader copies nothing, and takes no other's turn.
  let free = MOST_FILLING - moving.filter(({ placement }) => placement.replicas.some(({ counted }) => !counted)).length;
  const lacksCopy = (one: Reported): number => Number(one.actors.some((actor) => isAway(one, actor, situation)));
  const resting = reported.filter(({ actors, home }) => actors.length <= home.length);
  const held = heldBy(situation.topology);
  for (const one of resting.sort((a, b) => lacksCopy(b) - lacksCopy(a))) {
    if (free <= 0) break;
    const to = receiverOf(one, situation, reports, held);
    if (to === undefined) continue;
    edits.push({ ...one.at, kind: 'add', to });
    held.set(to, (held.get(to) ?? 0) + 1);
    free -= 1;
  }
  return edits;
}

function unsettledOf({ away, homePlan, steady, topology }: Situation): Unsettled[] {
  return topology.classes.flatMap(({ name, placements }) => {
    const classHome = homePlan.get(name);
    assert(classHome !== undefined, 'every class has a home');
    if (classHome.domains.replicas < LEAST_COPIES) return [];
    return placements.flatMap((placement, partition) => {
      const home = classHome.replicas[partition] ?? [];
      const actors = placement.replicas.map(({ actor }) => actor);
      const isUnsettled =
        actors.length > home.length ||
        actors.some((actor) => away.has(actor)) ||
        home.some((actor) => steady.has(actor) && !actors.includes(actor));
      return isUnsettled ? [{ at: { placementClass: name, partition }, placement, actors, classHome, home }] : [];
    });
  });
}

/** The step of a partition that has one replica too many. */
function goOn(one: Reported, situation: Situation, { rooms }: Reports): ReplicaEdit[] {
  const { actors, at, home, level, placement } = one;
  // An idle leader does not notice a silent follower.
  const isLevel = (actor: number): boolean => level.includes(actor) && rooms.has(actor);
  const surplus = surplusOf(one, actors, situation);
  const added = placement.replicas.find(({ counted }) => !counted)?.actor;
  if (added === undefined) {
    const mayGo = !isLevel(surplus) || actors.every(isLevel);
    return mayGo ? [{ ...at, kind: 'drop', from: surplus }] : [];
  }
  if (added === surplus || rooms.get(added) === 'none') return [{ ...at, kind: 'drop', from: added }];
  if (!isLevel(added) && situation.flaws?.countsUnfilled !== true) return [];
  const order = [...home.filter((actor) => actors.includes(actor)), ...actors.filter((actor) => !home.includes(actor))];
  return [
    { ...at, kind: 'filled', actor: added },
    { ...at, kind: 'order', actors: order },
  ];
}

/** The replica that is missed least: one that is away before one that is there, and a spare before one at home. */
function surplusOf(one: Reported, actors: readonly number[], situation: Situation): number {
  const added = one.placement.replicas.find(({ counted }) => !counted)?.actor ?? actors[one.actors.length];
  // Of two that are alike the added one goes: its move would gain nothing.
  const rank = (actor: number): number =>
    (isAway(one, actor, situation) ? 4 : 0) + (one.home.includes(actor) ? 0 : 2) + (actor === added ? 1 : 0);
  const ranked = actors.toSorted((a, b) => rank(b) - rank(a));
  return ranked.find((actor) => isSpread(one.classHome, actors, actor)) ?? added ?? (ranked[0] as number);
}

/** A leader that has the replica level knows better than the failure detector of another node. */
function isAway({ level }: Reported, actor: number, { away }: Situation): boolean {
  return away.has(actor) && !level.includes(actor);
}

/** A member whose home the partition is, or else the spare with the fewest replicas for its weight. */
function receiverOf(
  one: Reported,
  situation: Situation,
  { rooms }: Reports,
  held: ReadonlyMap<number, number>,
): number | undefined {
  const { down, steady, topology } = situation;
  const { actors, classHome, home } = one;
  const takes = (actor: number): boolean =>
    !actors.includes(actor) &&
    steady.has(actor) &&
    rooms.get(actor) === 'enough' &&
    surplusOf(one, [...actors, actor], situation) !== actor;
  const returned = home.find(takes);
  // So many are a cut or a lost site, and the rest has no strength to spare for copies.
  if (returned !== undefined || 3 * down.size > topology.members.length) return returned;
  // The hosts of the home stay free, or its members could not return.
  const hosts = new Set([...home, ...actors].map((actor) => memberOf(topology, actor)?.host));
  const load = ({ actor, weight }: Member): number => (held.get(actor) ?? 0) / weight;
  const spares = classHome.domains.nodes.filter(({ host }) => !hosts.has(host));
  return spares.sort((a, b) => load(a) - load(b)).find(({ actor }) => takes(actor))?.actor;
}

function heldBy({ classes }: Topology): Map<number, number> {
  const held = new Map<number, number>();
  for (const { replicas } of classes.flatMap(({ placements }) => placements)) {
    for (const { actor } of replicas) held.set(actor, (held.get(actor) ?? 0) + 1);
  }
  return held;
}
