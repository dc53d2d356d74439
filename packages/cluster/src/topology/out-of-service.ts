/** Members and data centres that an operator has taken out of service. Both lists are stored as topology labels. */
import { labelOf, withLabel } from './labels.ts';
import { type Member, memberOf, type Topology } from './topology.ts';

const QUIESCED = 'quiesced';
const DCS_OUT = 'dcs-out';
const UNCHECKED = 'fenced-with-loss';

/**
 * How a data centre was taken out of service. `evacuated`: its replicas move away gradually. `fenced`: they were all
 * removed at once.
 */
export type DcOutOfServiceState = 'evacuated' | 'fenced';

/**
 * Returns the members that an operator has quiesced (temporarily kept from leading). Maps each one's id to the
 * wall-clock time at which that state ends. Clock skew is harmless here, because the end time affects only leadership
 * transfers and whether a spare node replaces the member.
 */
export function quiescedMembersOf(topology: Topology, wallMs: number): Map<number, number> {
  const all = pairsOf(topology, QUIESCED).map(([actor, untilMs]) => [Number(actor), Number(untilMs)] as const);
  return new Map(all.filter(([actor, untilMs]) => untilMs > wallMs && memberOf(topology, actor) !== undefined));
}

/** Sets or ends a member's quiesced state and drops expired entries. Returns `undefined` if nothing changes. */
export function withMemberQuiesced(
  topology: Topology,
  actor: number,
  untilMs: number,
  wallMs: number,
): Topology | undefined {
  const quiesced = quiescedMembersOf(topology, wallMs);
  if (untilMs > wallMs) quiesced.set(actor, Math.floor(untilMs));
  else quiesced.delete(actor);
  const value = textOf(quiesced);
  return value === labelOf(topology, QUIESCED) ? undefined : withLabel(topology, QUIESCED, value);
}

export function outOfServiceDcs(topology: Topology): Map<string, DcOutOfServiceState> {
  return new Map(pairsOf(topology, DCS_OUT).map(([dc, state]) => [dc, state === 'fenced' ? state : 'evacuated']));
}

/** Sets a data centre's status without changing the epoch. `undefined` returns it to service. */
export function withDcOutOfServiceState(
  topology: Topology,
  dc: string,
  state: DcOutOfServiceState | undefined,
): Topology {
  const dcs = outOfServiceDcs(topology);
  if (state === undefined) dcs.delete(dc);
  else dcs.set(dc, state);
  return { ...withLabel(topology, DCS_OUT, textOf(dcs)), epoch: topology.epoch };
}

/** Whether a fence has dropped replicas of this member that may have had the only copies of acknowledged writes. */
export function hasUncheckedReplicas(topology: Topology, actor: number): boolean {
  return pairsOf(topology, UNCHECKED).some(([name]) => Number(name) === actor);
}

/** Notes such members for the fence of `dc`, without changing the epoch. `undefined` removes that fence's notes. */
export function withUncheckedReplicas(topology: Topology, dc: string, actors: readonly number[] | undefined): Topology {
  const pairs = new Map(pairsOf(topology, UNCHECKED).filter(([, of]) => actors !== undefined || of !== dc));
  for (const actor of actors ?? []) pairs.set(String(actor), dc);
  return { ...withLabel(topology, UNCHECKED, textOf(pairs)), epoch: topology.epoch };
}

/** Returns the members whose data centre is in service. Only they may hold replicas and vote. */
export function membersInService(topology: Topology): readonly Member[] {
  const out = outOfServiceDcs(topology);
  return topology.members.filter(({ dc }) => !out.has(dc));
}

/** Returns the members that should lead a partition only if no other replica can. */
export function lastResortLeadersOf(topology: Topology, wallMs: number): Set<number> {
  const out = outOfServiceDcs(topology);
  const inOutDcs = topology.members.filter(({ dc }) => out.has(dc)).map(({ actor }) => actor);
  return new Set([...quiescedMembersOf(topology, wallMs).keys(), ...inOutDcs]);
}

function pairsOf(topology: Topology, key: string): (readonly [name: string, value: string])[] {
  const pairs = labelOf(topology, key)?.split(' ') ?? [];
  return pairs.map((pair) => [pair.slice(0, pair.lastIndexOf('=')), pair.slice(pair.lastIndexOf('=') + 1)]);
}

function textOf(pairs: ReadonlyMap<string | number, string | number>): string | undefined {
  const sorted = [...pairs].map(([name, value]) => `${name}=${value}`).sort();
  return sorted.length === 0 ? undefined : sorted.join(' ');
}
