/**
 * A scenario: a plan with a story. It has phases, and says what must come of requests in each: how many at least, or at most,
 * are to be carried out. All of it is data; `scenario-run.ts` carries it out.
 */
import type { Level } from '@torc/base/level';
import type { ClusterPlan } from '../plan.ts';

export interface Phase {
  readonly name: string;
  /** Virtual ms from the beginning; what is asked within these is judged. Between phases the cluster settles. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** The expected outcome of requests that clients of one data centre make in one phase. */
export interface Expectation {
  readonly phase: string;
  readonly dc: string;
  readonly kind: 'read' | 'write';
  readonly level: Level;
  /** Of those made, from 0 to 1. Nothing made is as good as nothing carried out. */
  readonly leastApplied?: number;
  readonly mostApplied?: number;
}

export interface Scenario {
  readonly name: string;
  /** In a few sentences: what happens, and what is to be seen. */
  readonly about: string;
  readonly plan: ClusterPlan;
  readonly phases: readonly Phase[];
  readonly expects: readonly Expectation[];
}
