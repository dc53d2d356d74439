/** Scenario: one of three data centres is lost, and later returns. */
import type { ClientPlan } from '../plan.ts';
import type { ExpectedRequestOutcome, Scenario } from './scenario.ts';

const DCS = ['d1', 'd2', 'd3'] as const;
const LOST = 'd1';
const [LOST_AT_MS, BACK_AT_MS, END_MS] = [60_000, 180_000, 300_000];
/** Time allowed for all nodes to detect that the data centre has been lost or has returned. */
const NOTICED_MS = 5000;

/** Two clients for each combination of data centre and consistency level. They run for the whole scenario. */
const CLIENTS: readonly ClientPlan[] = DCS.flatMap((dc) =>
  (['local_quorum', 'each_quorum'] as const).flatMap((level) =>
    [1, 2].map((n) => ({
      name: `${dc}-${level}-${n}`,
      operations: 300,
      dc,
      reads: level === 'local_quorum' ? ['local_quorum' as const] : ['local_quorum' as const, 'each_quorum' as const],
      writes: [level],
      hurry: 0,
    })),
  ),
);

const BEFORE_AND_AFTER: readonly ExpectedRequestOutcome[] = ['before', 'after'].flatMap((phase) =>
  DCS.flatMap((dc) =>
    (['read', 'write'] as const).flatMap((kind) =>
      (['local_quorum', 'each_quorum'] as const).map((level) => ({ phase, dc, kind, level, minApplied: 0.95 })),
    ),
  ),
);

const DURING: readonly ExpectedRequestOutcome[] = DCS.flatMap((dc): readonly ExpectedRequestOutcome[] => {
  if (dc === LOST) {
    return (['read', 'write'] as const).map((kind) => ({
      phase: 'during',
      dc,
      kind,
      level: 'local_quorum',
      maxApplied: 0,
    }));
  }
  return (['read', 'write'] as const).flatMap((kind): readonly ExpectedRequestOutcome[] => [
    { phase: 'during', dc, kind, level: 'local_quorum', minApplied: 0.99 },
    {
      phase: 'during',
      dc,
      kind,
      level: 'each_quorum',
      ...(kind === 'read' ? { minApplied: 0.95 } : { maxApplied: 0 }),
    },
  ]);
});

export const DC_LOSS_SCENARIO: Scenario = {
  name: 'dc-loss',
  about:
    'Three data centres with three replicas each. d1 loses power for two minutes. The others keep serving local_quorum and reject ' +
    'writes at each_quorum; when d1 is back, all levels work again, and no acknowledged write is missing.',
  plan: {
    format: 2,
    seed: 1,
    shape: {
      members: DCS.flatMap((dc, at) =>
        [1, 2, 3].map((n) => ({ id: `${dc}n${n}`, host: `h${at * 3 + n}`, rack: `r${n}`, dc })),
      ),
      partitionBits: 3,
      copies: DCS.map((dc) => ({ dc, copies: 3 })),
    },
    workload: { keys: 12, pace: { pauseMs: 850, burst: 0, everyMs: 0 }, clients: CLIENTS },
    faults: [
      {
        kind: 'dc-lost',
        atMs: LOST_AT_MS,
        lastsMs: BACK_AT_MS - LOST_AT_MS,
        node: 0,
        side: [],
        loss: 'random',
        ms: 0,
      },
    ],
  },
  phases: [
    { name: 'before', fromMs: 0, toMs: LOST_AT_MS },
    { name: 'during', fromMs: LOST_AT_MS + NOTICED_MS, toMs: BACK_AT_MS },
    { name: 'after', fromMs: BACK_AT_MS + NOTICED_MS, toMs: END_MS },
  ],
  expects: [...BEFORE_AND_AFTER, ...DURING],
};
