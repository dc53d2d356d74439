/**
 * A scenario is a fixed plan divided into phases, with the minimum or maximum fraction of requests that must succeed in
 * each. It is plain data, executed by `scenario-run.ts`.
 */
import type { Level } from '@torc/base/consistency-level';
import type { ClusterPlan } from '../plan.ts';

export interface ScenarioPhase {
  readonly name: string;
  /**
   * The start of the phase, in virtual ms since the start of the scenario. The phase covers the requests that begin
   * and end between `fromMs` and `toMs`, because a fault or recovery at `toMs` may change the outcome of a pending
   * request. Gaps between phases let the cluster settle.
   */
  readonly fromMs: number;
  readonly toMs: number;
}

/** The expected outcome of requests that clients of one data centre make in one phase. */
export interface ExpectedRequestOutcome {
  readonly phase: string;
  readonly dc: string;
  readonly kind: 'read' | 'write';
  readonly level: Level;
  /**
   * `minApplied` and `maxApplied` are the minimum and maximum fraction of the requests that succeed, from 0 to 1. If
   * no request completed, the fraction counts as 0.
   */
  readonly minApplied?: number;
  readonly maxApplied?: number;
}

export interface Scenario {
  readonly name: string;
  /** A few sentences that describe the events and the expected result. */
  readonly about: string;
  readonly plan: ClusterPlan;
  readonly phases: readonly ScenarioPhase[];
  readonly expects: readonly ExpectedRequestOutcome[];
}
