/** Tests that each checker of cluster runs detects its kind of bug. Bugs are planted by mocking production methods. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Elections } from '@torc/cluster/replication/election/elections';
import { Leadership } from '@torc/cluster/leadership';
import { Keyspace } from '@torc/node/store/keyspace';
import { LeaderlessCommand } from '@torc/ring/hints/leaderless-command';
import { HintRecords } from '@torc/ring/replication/replica-store/hint-records';
import { EngineReplicaStore } from '@torc/ring/replication/engine-replica-store';
import { RingScan } from '@torc/ring/scan/ring-scan';
import { ClusterRun } from '../../src/cluster/cluster-run.ts';
import type { FaultKind } from '../../src/cluster/fault-plan.ts';
import { generatePlan } from '../../src/cluster/plan-generator.ts';
import type { ClientPlan, ClusterPlan } from '../../src/cluster/plan.ts';

const MAX_SEEDS = 60;

interface Bug {
  readonly name: string;
  readonly verdict: RegExp;
  readonly levels: ClientPlan['writes'];
  /** A fault that is injected into each node in turn. */
  readonly fault?: readonly [kind: FaultKind, lastsMs: number, everyMs: number];
  plant(mock: TestContext['mock']): unknown;
}

const nothing = (): undefined => undefined;

const BUGS: readonly Bug[] = [
  {
    name: 'a leader drops hints',
    verdict: /key 0.*\[last .* misses/,
    levels: ['one'],
    plant: (mock) => mock.method(EngineReplicaStore.prototype, 'merge', () => 'had'),
  },
  {
    name: 'reads ignore hints',
    verdict: /key 1.*read one .* misses/,
    levels: ['one'],
    fault: ['cut', 5000, 6000],
    plant: (mock) => mock.method(HintRecords.prototype, 'recordOf', nothing),
  },
  {
    name: 'a write fails to supersede the siblings that its writer saw',
    verdict: /key 1.* misses .* over \(c/,
    levels: ['strict'],
    plant(mock) {
      const write = Reflect.get(Keyspace.prototype, 'write');
      mock.method(Keyspace.prototype, 'write', function (this: Keyspace, ...args: Parameters<typeof write>) {
        args[5] &&= [];
        write.apply(this, args);
      });
    },
  },
  {
    name: 'a write at level all waits only for a majority',
    verdict: /missing from \d+ required disks/,
    levels: ['all'],
    fault: ['slow-link', 900, 1000],
    plant: (mock) => mock.method(Leadership.prototype, 'replicasWith', () => [1, 2, 3]),
  },
  {
    name: 'an isolated node serves no leaderless command',
    verdict: /sloppy .* enough nodes were reachable/,
    levels: ['sloppy'],
    fault: ['cut', 9000, 60_000],
    plant: (mock) => mock.method(LeaderlessCommand.prototype, 'begin', nothing),
  },
  {
    name: 'a scan ends early',
    verdict: /scan .* misses/,
    levels: ['strict'],
    plant: (mock) =>
      mock.method(RingScan.prototype, 'page', async () => ({
        outcome: 'scanned',
        cursor: 0,
        keys: [],
        hasFailed: false,
      })),
  },
  {
    name: 'followers store nothing',
    verdict: /replicas differ/,
    levels: ['strict'],
    plant: (mock) => mock.method(EngineReplicaStore.prototype, 'putAll', nothing),
  },
  {
    name: 'delivered hints are never removed',
    verdict: /still holds hints/,
    levels: ['one'],
    plant: (mock) => mock.method(HintRecords.prototype, 'forget', nothing),
  },
  {
    name: 'no election is ever started',
    verdict: /without a leader$/,
    levels: ['one'],
    plant: (mock) => mock.method(Elections.prototype, 'startElection', nothing),
  },
];

function planFor({ levels, fault }: Bug, seed: number): ClusterPlan {
  const plan = generatePlan({
    format: 1,
    seed,
    operations: 240,
    faults: 0,
    pace: 'dense',
    dcs: 1,
    hasCollections: false,
  });
  const { members, copies } = plan.shape;
  const clients = plan.workload.clients.map((client) => ({ ...client, reads: levels, writes: levels, hurry: 0 }));
  const [kind = 'reset', lastsMs = 0, everyMs = 0] = fault ?? [];
  const faults = Array.from({ length: fault === undefined ? 0 : 60 }, (_, n) => {
    return { kind, atMs: 100 + n * everyMs, lastsMs, node: n % 3, side: [n % 3], loss: 'dropped', ms: 0 } as const;
  });
  const shape = { members: members.slice(0, 3), partitionBits: 2, copies };
  return { ...plan, shape, workload: { ...plan.workload, keys: 4, clients }, faults };
}

for (const bug of BUGS) {
  test(`the simulation's checkers report a violation when ${bug.name}`, async (t) => {
    for (let seed = 0; seed < MAX_SEEDS; seed += 1) {
      const plan = planFor(bug, seed);
      bug.plant(t.mock);
      const { violations } = await new ClusterRun({ plan }).run();
      t.mock.reset();
      if (!violations.some((violation) => bug.verdict.test(violation))) continue;
      t.diagnostic(`seed ${seed}`);
      return assert.deepEqual((await new ClusterRun({ plan }).run()).violations, [], 'without the bug');
    }
    assert.fail(`not in ${MAX_SEEDS} seeds`);
  });
}
