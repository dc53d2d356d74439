/** Scenario: two of three nodes are lost, and later return. It contrasts the default level with the sloppy quorum. */
import type { ClientPlan } from '../plan.ts';
import type { ExpectedRequestOutcome, Scenario } from './scenario.ts';

const DC = 'd1';
const LEVELS = ['quorum', 'sloppy'] as const;
const [LOST_AT_MS, BACK_AT_MS, END_MS] = [20_000, 60_000, 90_000];
/** Time allowed for the nodes to detect that the others have been lost or have returned. */
const NOTICED_MS = 5000;

const CLIENTS: readonly ClientPlan[] = LEVELS.map((level) => ({
  name: level,
  operations: 180,
  dc: DC,
  reads: [level],
  writes: [level],
  hurry: 0,
  isPlain: true,
}));

const EXPECTED: readonly ExpectedRequestOutcome[] = ['before', 'during', 'after'].flatMap((phase) =>
  LEVELS.flatMap((level) =>
    (['read', 'write'] as const).map((kind) => {
      const share = phase === 'during' && level === 'quorum' ? { maxApplied: 0 } : { minApplied: 1 };
      return { phase, dc: DC, kind, level, ...share };
    }),
  ),
);

export const LAST_NODE_SCENARIO: Scenario = {
  name: 'last-node',
  about:
    'Two of three nodes lose power for 40 s. The last one rejects every command at the default level, quorum. At ' +
    'sloppy it serves reads and takes writes, which it hands off when the others are back.',
  plan: {
    format: 2,
    seed: 1,
    shape: {
      members: [1, 2, 3].map((n) => ({ id: `n${n}`, host: `h${n}`, rack: `r${n}`, dc: DC })),
      partitionBits: 3,
      copies: [{ dc: DC, copies: 3 }],
    },
    workload: { keys: 12, pace: { pauseMs: 500, burst: 0, everyMs: 0 }, clients: CLIENTS },
    faults: [1, 2].map((node) => ({
      kind: 'power',
      atMs: LOST_AT_MS,
      lastsMs: BACK_AT_MS - LOST_AT_MS,
      node,
      side: [],
      loss: 'random',
      ms: 0,
    })),
  },
  phases: [
    { name: 'before', fromMs: 0, toMs: LOST_AT_MS },
    { name: 'during', fromMs: LOST_AT_MS + NOTICED_MS, toMs: BACK_AT_MS },
    { name: 'after', fromMs: BACK_AT_MS + NOTICED_MS, toMs: END_MS },
  ],
  expects: EXPECTED,
};
