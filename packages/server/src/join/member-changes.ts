/**
 * The types of the membership changes that an operator can request. To add a node, the operator gives only its address.
 * The node's other attributes are then fetched from that address.
 */
import { FEATURE_COLLECTIONS } from '@torc/base/ports/transport';
import type { ChangePlan, ChangeRequest, ChangeStatus, RefusedChange } from '@torc/node/admin/change-results';
import { AskError } from '../net/ask-server.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { queryCandidate } from './query-candidate.ts';
import type { LayoutPins } from '../settings/database-list.ts';
import type { MemberAddress } from '../settings/peer-list.ts';
import type { JoinCandidate, ReleaseFeatures } from './peer-requests.ts';

export type ChangeCommand =
  /** `pins` are allowed only when the addition converts a standalone node into a ring. */
  | { readonly kind: 'add'; readonly at: MemberAddress; readonly pins?: LayoutPins }
  | { readonly kind: 'replace'; readonly node: string; readonly at: MemberAddress }
  | Exclude<ChangeRequest, { readonly kind: 'add' | 'replace' }>;

export interface PlanWithEstimate extends ChangePlan {
  /** Estimated duration of the replica moves. */
  readonly estimatedMs: number;
}

export interface MemberChanges {
  /** Computes the plan for a membership change, without applying the change. */
  plan(order: ChangeCommand): Promise<PlanWithEstimate | RefusedChange>;
  /** Applies a membership change. Resolves when the ring has agreed on the change and replicas begin to move. */
  apply(order: ChangeCommand): Promise<ChangeStatus | RefusedChange>;
}

/** The transfer rate assumed until the ring has measured its own. */
const ASSUMED_BYTES_PER_MS: number = (32 * 1024 * 1024) / 1000;
/**
 * The estimated time that each replica move adds to a membership change, apart from the data transfer. A move waits for
 * three consensus steps and a leader election. This value is lower than the duration of a single move, because sixteen
 * moves run in parallel.
 */
const MS_PER_REPLICA = 40;
/**
 * Only a membership change that moved at least this much data is used to measure the transfer rate. Smaller ones are
 * dominated by fixed costs.
 */
const MIN_MEASURED_BYTES: number = 256 * 1024 * 1024;

/** Adds a duration estimate, based on the transfer rate of the last large completed change. */
export function withDurationEstimate(plan: ChangePlan, past: readonly ChangeStatus[]): PlanWithEstimate {
  const last = past.findLast(({ state, bytes }) => state === 'done' && bytes >= MIN_MEASURED_BYTES);
  const tookMs = last === undefined ? 0 : (last.endedMs ?? 0) - last.beganMs;
  const bytesPerMs = last !== undefined && tookMs > 0 ? last.bytes / tookMs : ASSUMED_BYTES_PER_MS;
  return { ...plan, estimatedMs: Math.round(Math.max(plan.bytes / bytesPerMs, plan.replicas * MS_PER_REPLICA)) };
}

/** Refuses a new member for a ring that may have collections, if its release cannot store them. */
export function refusalIfTooOld(node: string, { features = [] }: ReleaseFeatures): RefusedChange | undefined {
  if (features.includes(FEATURE_COLLECTIONS)) return undefined;
  return { refused: 'invalid', message: `${node} runs an older release that stores only strings: upgrade it first` };
}

export async function queryCandidateOrRefusal(
  dialer: PeerDialer,
  at: MemberAddress,
): Promise<JoinCandidate | RefusedChange> {
  try {
    return await queryCandidate(dialer, at);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return { refused: 'unknown', message: error.line };
  }
}
