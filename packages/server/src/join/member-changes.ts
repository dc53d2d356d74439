/** Changes of members as an operator orders them: a new node is named by its address, and asked for the rest. */
import type { ChangePlan, ChangeRequest, ChangeStatus, Refused } from '@torc/node/admin/change-results';
import { AskError } from '../net/ask-server.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { askCandidate } from './ask-candidate.ts';
import type { MemberAddress } from './peer-list.ts';
import type { Candidate } from './questions.ts';

export type Order =
  | { readonly kind: 'add'; readonly at: MemberAddress }
  | { readonly kind: 'replace'; readonly node: string; readonly at: MemberAddress }
  | Exclude<ChangeRequest, { readonly kind: 'add' | 'replace' }>;

export interface TimedPlan extends ChangePlan {
  /** How long the moves may take. */
  readonly estimatedMs: number;
}

export interface MemberChanges {
  /** Changes nothing. */
  plan(order: Order): Promise<TimedPlan | Refused>;
  /** Settles when the change is agreed, and its moves begin. */
  apply(order: Order): Promise<ChangeStatus | Refused>;
}

/** Until a ring has moved enough to know its own pace. */
const ASSUMED_BYTES_PER_MS: number = (32 * 1024 * 1024) / 1000;
/** Three steps of each replica wait for an agreement and an election, sixteen replicas at a time. */
const MS_PER_REPLICA = 40;
/** A smaller change tells more of its steps than of its bytes. */
const MIN_MEASURED_BYTES: number = 256 * 1024 * 1024;

/** With the pace of the last large change that ran to its end. */
export function timed(plan: ChangePlan, past: readonly ChangeStatus[]): TimedPlan {
  const last = past.findLast(({ state, bytes }) => state === 'done' && bytes >= MIN_MEASURED_BYTES);
  const tookMs = last === undefined ? 0 : (last.endedMs ?? 0) - last.beganMs;
  const bytesPerMs = last !== undefined && tookMs > 0 ? last.bytes / tookMs : ASSUMED_BYTES_PER_MS;
  return { ...plan, estimatedMs: Math.round(Math.max(plan.bytes / bytesPerMs, plan.replicas * MS_PER_REPLICA)) };
}

export async function candidateAt(dialer: PeerDialer, at: MemberAddress): Promise<Candidate | Refused> {
  try {
    return await askCandidate(dialer, at);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return { refused: 'unknown', message: error.line };
  }
}
