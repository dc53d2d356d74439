/** Test helpers that make one membership change to a cluster, and apply a plan. */
import type { SimRandom } from '@torc/sim/random';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { planReplicas, type Plan } from '../../src/placement/plan.ts';
import { addMember, changeMember, doublePartitions, putPlacementClass } from '../../src/topology/edits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { eligibleMembersOf } from './plan-checker.ts';

export const CHANGE_TYPES = ['add', 'remove', 'replace', 'reweight', 'move', 'double', 'copies'] as const;
export type ChangeType = (typeof CHANGE_TYPES)[number];

export function withPlannedReplicas(topology: Topology): Topology {
  return applyPlan(topology, planReplicas(topology));
}

/** Applies a plan to a topology. A plan without edits is allowed. */
export function applyPlan(topology: Topology, plan: Plan): Topology {
  return changeReplicas(topology, replicaEditsOf(topology, plan));
}

/** The number of replicas whose data must be copied. */
export function movedReplicas(topology: Topology, plan: Plan): number {
  return replicaEditsOf(topology, plan).filter((edit) => 'to' in edit).length;
}

/**
 * Applies one membership change without planning replica moves for it. At least one member that may hold replicas
 * remains.
 */
export function applyRandomChange(random: SimRandom, topology: Topology, change: ChangeType): Topology {
  const one = random.pick(eligibleMembersOf(topology));
  const few = eligibleMembersOf(topology).length < 2;
  const active = { state: 'active' } as const;
  const { id: _id, actor: _actor, state: _state, ...place } = one;
  const newcomer = { ...place, id: `new-${topology.nextActor}` };
  switch (change) {
    case 'add': {
      const host = random.chance(0.8) ? `host-new-${topology.nextActor}` : one.host;
      return changeMember(addMember(topology, { ...newcomer, host }), topology.nextActor, active);
    }
    case 'remove':
      return few ? topology : changeMember(topology, one.actor, { state: 'leaving' });
    case 'replace': {
      const left = changeMember(topology, one.actor, { state: 'leaving' });
      return changeMember(addMember(left, newcomer), topology.nextActor, active);
    }
    case 'reweight':
      return changeMember(topology, one.actor, { weight: 1 + random.below(400) });
    case 'move': {
      const away = changeMember(topology, one.actor, { state: 'leaving' });
      const dc = random.pick(eligibleMembersOf(topology)).dc;
      const moved = { ...newcomer, dc, rack: `rack-${random.below(5)}`, host: `host-new-${topology.nextActor}` };
      return changeMember(addMember(away, moved), topology.nextActor, active);
    }
    case 'double':
      return topology.partitionBits < 10 ? doublePartitions(topology) : topology;
    case 'copies': {
      const [placed] = topology.classes;
      if (placed === undefined || placed.replicaCountByDc.length > 0) return topology;
      return putPlacementClass(topology, { ...placed, replicaCount: 1 + random.below(5) });
    }
  }
}
