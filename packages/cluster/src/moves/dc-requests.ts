/**
 * Turns an operator's request to evacuate, fence (forcibly exclude) or fail back a data centre into topology edits.
 * Each request updates the data centre's status, picks voters from the data centres in service, and starts a rebalance,
 * which moves replicas in the usual way.
 */
import { MIN_PROTOCOL } from '@torc/base/protocol';
import type { MemberChange } from '../topology/member-change.ts';
import {
  outOfServiceDcs,
  membersInService,
  withDcOutOfServiceState,
  withUncheckedReplicas,
} from '../topology/out-of-service.ts';
import { prefixMessageWithPlacementClass, type Topology } from '../topology/topology.ts';
import { type DataCentreFenceResult, fenceDataCentre, type ReachedPlacements } from './fence.ts';
import { withFormats } from '../format-upgrades.ts';
import { planTargetReplicas } from '../placement/target-placement.ts';
import { neededReversalOf, type ReplicationChangeReversal, withReplicationFactor } from './replication-change.ts';
import { mergeMemberChanges, appendToMemberChangeLog, remainingMovesOf } from './unfinished-member-changes.ts';
import {
  type MemberChangeRequestOrigin,
  MemberChangeRefusal,
  type MemberChangeRequest,
  startMemberChange,
} from './requests.ts';
import { chooseVoters } from './voters.ts';

export const DC_EVACUATE_FENCE_FAILBACK_ACTIONS = ['evacuate', 'fence', 'failback'] as const;
export type DcEvacuateFenceOrFailbackAction = (typeof DC_EVACUATE_FENCE_FAILBACK_ACTIONS)[number];

/**
 * The rebalance that runs after a data centre is taken out of service or brought back. It restores the replica count
 * with the fewest moves. Unlike a manual rebalance, it does not try to reduce the number of nodes with which each node
 * shares partitions.
 */
export const DC_REBALANCE_REQUEST: MemberChangeRequest = { kind: 'rebalance', goal: 'few-moves' };

const NOUNS: Readonly<Record<DcEvacuateFenceOrFailbackAction, string>> = {
  evacuate: 'evacuation',
  fence: 'fence',
  failback: 'failback',
};

export interface DcEvacuationFenceOrFailbackRequest {
  readonly action: DcEvacuateFenceOrFailbackAction;
  readonly dc: string;
}

export interface DcEvacuationFenceOrFailbackPlan extends Omit<DataCentreFenceResult, 'classes'> {
  /** The topology with the request applied but the rebalance not yet started. Its epoch is unchanged. */
  readonly topology: Topology;
  /** Set if the request reverses a change of the replication factor. `topology` then has the resulting factor. */
  readonly reversal: ReplicationChangeReversal | undefined;
}

/**
 * Applies a request to evacuate, fence or fail back a data centre to the topology. `sound` holds the members that are
 * reachable and have intact, up-to-date disks. Throws a `MemberChangeRefusal` if the request is not allowed.
 */
export function planDcEvacuationFenceOrFailback(
  last: Topology,
  request: DcEvacuationFenceOrFailbackRequest,
  sound: ReadonlySet<number>,
  reached: ReachedPlacements = () => undefined,
): DcEvacuationFenceOrFailbackPlan {
  const { action, dc } = request;
  const stored = withFormats(last, MIN_PROTOCOL);
  validateRequest(stored, request, sound);
  const marked = withDcOutOfServiceState(
    stored,
    dc,
    action === 'failback' ? undefined : action === 'fence' ? 'fenced' : 'evacuated',
  );
  if (!membersInService(marked).some(({ state, weight }) => state === 'active' && weight > 0)) {
    throw new MemberChangeRefusal(
      'copies',
      `no member outside ${dc} can hold the data: add one, or return another data centre to service with torc dc failback`,
    );
  }
  const untouched: DataCentreFenceResult = { classes: marked.classes, changed: 0, atRisk: 0, stranded: 0 };
  const { classes, ...counts } = action === 'fence' ? fenceDataCentre(marked, dc, sound, reached) : untouched;
  const reversal = action === 'failback' ? undefined : neededReversalOf(marked);
  const unchecked = marked.members.flatMap(({ actor }) => (counts.atRisk > 0 && !sound.has(actor) ? [actor] : []));
  const noted = withUncheckedReplicas(marked, dc, action === 'failback' ? undefined : unchecked);
  const applied = { ...noted, classes, voters: chooseVoters(marked, sound) };
  const topology =
    reversal === undefined
      ? { ...applied, classes: planTargetReplicas(applied, 'few-moves') }
      : withReplicationFactor(applied, reversal.factor);
  if (action === 'evacuate') requireOtherPlace(topology, dc);
  return { topology, reversal, ...counts };
}

/** Returns the next topology, in which the rebalance has started. */
export function startDcEvacuationFenceOrFailback(
  change: DcEvacuationFenceOrFailbackPlan,
  { action, dc }: DcEvacuationFenceOrFailbackRequest,
  asker: MemberChangeRequestOrigin,
  replicaBytes: number,
): Topology {
  const next = startMemberChange(change.topology, DC_REBALANCE_REQUEST, asker, replicaBytes);
  const risk = change.atRisk > 0 ? `: ${change.atRisk} partitions may have lost writes` : '';
  const cause = `for the ${NOUNS[action]} of ${dc}`;
  const begun = appendToMemberChangeLog(next.changes?.at(-1) as MemberChange, asker.wallMs, `${cause}${risk}`);
  const updated = [begun];
  if (change.reversal !== undefined) {
    const reversed = change.reversal.change;
    const { replicas, drops } = remainingMovesOf(next, reversed);
    const sized = { ...reversed, replicas: replicas + drops, bytes: Math.round(replicas * replicaBytes) };
    const line = `${reversed.state === 'running' ? 'resumed' : 'cancelled'} ${cause}`;
    updated.push(appendToMemberChangeLog(sized, asker.wallMs, line));
  }
  return { ...next, changes: mergeMemberChanges(next, updated) };
}

function validateRequest(
  topology: Topology,
  { action, dc }: DcEvacuationFenceOrFailbackRequest,
  sound: ReadonlySet<number>,
): void {
  const members = topology.members.filter((member) => member.dc === dc);
  const state = outOfServiceDcs(topology).get(dc);
  if (members.length === 0 && (action !== 'failback' || state === undefined)) {
    const known = [...new Set(topology.members.map((member) => member.dc))].sort().join(', ');
    throw new MemberChangeRefusal('unknown', `unknown data centre ${dc}; the data centres are ${known}`);
  }
  const namesOf = (answers: boolean): string =>
    members.flatMap(({ actor, id }) => (sound.has(actor) === answers ? [id] : [])).join(', ');
  if (action === 'fence' && namesOf(true) !== '') {
    throw new MemberChangeRefusal(
      'invalid',
      `${dc} is not lost: ${namesOf(true)} answered. Evacuate it instead, or stop those nodes before fencing it`,
    );
  }
  if (action === 'evacuate' && state !== undefined)
    throw new MemberChangeRefusal(
      'invalid',
      `${dc} is already ${state}. If that change was cancelled, run torc rebalance to resume it`,
    );
  if (action !== 'failback') return;
  if (state === undefined)
    throw new MemberChangeRefusal(
      'invalid',
      `${dc} is neither evacuated nor fenced, so it is already in service and needs no failback`,
    );
  if (namesOf(false) !== '') {
    throw new MemberChangeRefusal(
      'invalid',
      `${namesOf(false)} did not answer: start every node of ${dc}, or remove the lost ones`,
    );
  }
}

function requireOtherPlace({ classes, members }: Topology, dc: string): void {
  const inDc = new Set(members.filter((member) => member.dc === dc).map(({ actor }) => actor));
  const bound = classes.find(({ homes = [] }) => homes.some((home) => home.some((actor) => inDc.has(actor))));
  if (bound !== undefined)
    throw new MemberChangeRefusal(
      'copies',
      prefixMessageWithPlacementClass(
        bound.name,
        `replicas may be placed only in ${dc}, so they cannot be moved out of it`,
      ),
    );
}
