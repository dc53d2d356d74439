/**
 * The changes of members that are under way, read from a topology: whom each concerns, and how much of it is left. All
 * of them share one home plan, so a partition that is not at home belongs to the changes whose members it gains or loses.
 */
import { LIMITS } from '../topology/limits.ts';
import { isOpen, type MemberChange } from '../topology/member-change.ts';
import { type Member, memberNamed, type Topology } from '../topology/topology.ts';

export function openChanges({ changes = [] }: Topology): MemberChange[] {
  return changes.filter(isOpen);
}

/** The actors whose replicas the change moves; none for a rebalance. */
export function subjectsOf(topology: Topology, { node, replacement }: MemberChange): number[] {
  return [node, replacement].flatMap((name) => memberNamed(topology, name)?.actor ?? []);
}

/** The member that has to go before the change ends. */
export function leaverOf(topology: Topology, { kind, state, node, replacement }: MemberChange): Member | undefined {
  const names = state === 'cancelling' ? { add: node, replace: replacement } : { remove: node, replace: node };
  const member = memberNamed(topology, (names as Partial<Record<typeof kind, string>>)[kind] ?? '');
  return member?.state === 'leaving' ? member : undefined;
}

/** The actors that leave, were taken for dead, and are down. */
export function deadLeavers(topology: Topology, down: ReadonlySet<number>): number[] {
  return openChanges(topology)
    .flatMap((change) => (change.isDead ? (leaverOf(topology, change)?.actor ?? []) : []))
    .filter((actor) => down.has(actor));
}

export interface Remainder {
  /** Partitions that are not at home. */
  readonly partitions: number;
  /** Replicas that are still to be copied. */
  readonly replicas: number;
  /** The actors that are to get these. */
  readonly receivers: ReadonlySet<number>;
}

/** `down`: members whose replicas spares may keep, which holds up no change that is about others. */
export function remainderOf(topology: Topology, change: MemberChange, down: ReadonlySet<number>): Remainder {
  const own = subjectsOf(topology, change);
  const others = openChanges(topology).flatMap((other) => (other.id === change.id ? [] : subjectsOf(topology, other)));
  const remainder = { partitions: 0, replicas: 0, receivers: new Set<number>() };
  for (const { homes = [], placements } of topology.classes) {
    for (const [partition, { replicas }] of placements.entries()) {
      const home = homes[partition] ?? [];
      const counted = replicas.filter((replica) => replica.counted).map(({ actor }) => actor);
      if (replicas.length === home.length && counted.join() === home.join()) continue;
      const missing = home.filter((actor) => !counted.includes(actor));
      const moving = [...missing, ...replicas.map(({ actor }) => actor).filter((actor) => !home.includes(actor))];
      const isSpared = missing.length > 0 && missing.every((actor) => down.has(actor));
      const isOthers = isSpared || moving.some((actor) => others.includes(actor));
      if (isOthers && !moving.some((actor) => own.includes(actor))) continue;
      const receivers = missing.some((actor) => own.includes(actor))
        ? missing.filter((actor) => !others.includes(actor) || own.includes(actor))
        : missing;
      remainder.partitions += 1;
      remainder.replicas += receivers.length;
      for (const actor of receivers) remainder.receivers.add(actor);
    }
  }
  return remainder;
}

/** The change with one more line in its log. A full log loses its second line. */
export function logged(change: MemberChange, wallMs: number, text: string): MemberChange {
  const log = [...change.log, { wallMs: Math.max(Math.floor(wallMs), 0), text: text.slice(0, LIMITS.changeBytes) }];
  return { ...change, log: log.length > LIMITS.changeLines ? log.toSpliced(1, 1) : log };
}

/** The list of a document with these changes in it. Of ended ones the newest stay, so no id is given twice. */
export function changesWith({ changes = [] }: Topology, updated: readonly MemberChange[]): MemberChange[] {
  const all = [...changes.filter(({ id }) => !updated.some((one) => one.id === id)), ...updated];
  all.sort((a, b) => a.id - b.id);
  const forgotten = all.filter((change) => !isOpen(change)).slice(0, -LIMITS.endedChanges);
  return all.filter((change) => !forgotten.includes(change));
}
