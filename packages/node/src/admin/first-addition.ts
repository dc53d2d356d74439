/** The checks of a ring's first addition, made before the ring exists: a refusal must leave a standalone node as it was. */
import { planChange, type Stock } from '@torc/cluster/moves/change-plan';
import type { NewMember } from '@torc/cluster/topology/edits';
import { firstTopology } from '../membership/first-topology.ts';
import { type ChangePlan, type JoiningNode, type Refused, refusing } from './change-results.ts';

/** The plan that a ring of `founder` alone would make for adding `joiner`, or its refusal. */
export function planFirstAddition(
  founder: NewMember & Stock,
  joiner: JoiningNode & Pick<Stock, 'freeBytes'>,
): Promise<ChangePlan | Refused> {
  return refusing(() => {
    const { id, host, rack, dc, weight, storedBytes, freeBytes } = founder;
    const { freeBytes: joinerFreeBytes, ...node } = joiner;
    const stocks = new Map<string, Stock>([
      [id, { storedBytes, freeBytes }],
      [node.id, { storedBytes: 0, freeBytes: joinerFreeBytes }],
    ]);
    const topology = firstTopology('planned', [{ id, host, rack, dc, weight }]);
    return Promise.resolve(planChange(topology, { kind: 'add', node }, stocks));
  });
}
