/** A short cluster run in which clients contend for collections of one type, with tiny pages. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { ClusterRun } from '../cluster/cluster-run.ts';
import type { Fault, FaultKind } from '../cluster/fault-plan.ts';
import type { ClusterPlan } from '../cluster/plan.ts';
import type { CollectionType } from '../cluster/collections/command-generator.ts';
import { SimRandom } from '../random.ts';

const OPERATIONS = 30;
const PAUSE_MS = 6;

export interface ContendedCollectionsOptions {
  readonly seed: number;
  readonly planted: readonly PlantedBug[];
  readonly type: CollectionType;
  /** The number of members, each of which has every partition. */
  readonly nodes: number;
  readonly faults: readonly FaultKind[];
}

export async function runContendedCollections(options: ContendedCollectionsOptions): Promise<readonly string[]> {
  const { seed, planted, type, nodes, faults } = options;
  const random = new SimRandom(seed).fork('contended collections');
  const faultOf = (kind: FaultKind, at: number): Fault => {
    const atMs = 100 + random.below(OPERATIONS * PAUSE_MS);
    return { kind, atMs, lastsMs: 300, node: at % nodes, side: [], loss: 'dropped', ms: 0 };
  };
  const plan: ClusterPlan = {
    format: 1,
    seed,
    shape: {
      members: Array.from({ length: nodes }, (_, n) => ({ id: `n${n}`, host: `h${n}`, rack: `r${n}`, dc: 'd1' })),
      partitionBits: 1,
      copies: [{ dc: 'd1', copies: nodes }],
    },
    workload: {
      keys: 1,
      pace: { pauseMs: PAUSE_MS, burst: 0, everyMs: 0 },
      clients: [],
      collections: {
        clients: 3,
        operations: OPERATIONS,
        types: [type],
        hasQueues: false,
        hasTinyPages: true,
        engineScale: 1,
      },
    },
    faults: faults.map(faultOf).sort((a, b) => a.atMs - b.atMs),
  };
  return (await new ClusterRun({ plan, planted }).run()).violations;
}
