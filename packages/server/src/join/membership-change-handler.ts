/**
 * The types of the membership changes that an operator can request. To add a node, the operator gives only its address.
 * The node's other attributes are then fetched from that address.
 */
import type { MemberAddress } from '@torc/base/address';
import { FEATURE_COLLECTIONS } from '@torc/base/ports/transport';
import type { ChangePlanWithDuration } from '@torc/commands/admin/ring/duration-estimate';
import type {
  MemberChangeRequest,
  MembershipChangeStatus,
  RefusedTopologyChange,
} from '@torc/node/membership/change-results';
import { AskError } from '../net/ask-server.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { queryJoinCandidate } from './query-join-candidate.ts';
import type { NewRingChoices } from '../settings/database-list.ts';
import type { JoinCandidate, SupportedPeerFeatures } from './peer-requests.ts';

export type MembershipChangeCommand =
  /** `pins` sets the layouts and the replication factor. It is allowed only when a standalone node becomes a ring. */
  | { readonly kind: 'add'; readonly at: MemberAddress; readonly pins?: NewRingChoices }
  | { readonly kind: 'replace'; readonly node: string; readonly at: MemberAddress }
  | Exclude<MemberChangeRequest, { readonly kind: 'add' | 'replace' }>;

export interface MembershipChangeHandler {
  /** Computes the plan for a membership change, without applying the change. */
  plan(order: MembershipChangeCommand): Promise<ChangePlanWithDuration | RefusedTopologyChange>;
  /** Applies a membership change. Resolves when the ring has agreed on the change and replicas begin to move. */
  apply(order: MembershipChangeCommand): Promise<MembershipChangeStatus | RefusedTopologyChange>;
}

/** The note for the plan of an addition to a ring that `founder` created alone. */
export function soleFounderNote(founder: string): string {
  return `if ${founder} loses its disk, start it with --node ${founder} --join HOST:PORT of another member, without --bootstrap, --expect and --peers. With its original flags it would serve alone, and lose the writes that it acknowledges`;
}

/** Refuses a new member for a ring that may have collections, if its release cannot store them. */
export function joinRefusalIfReleaseTooOld(
  node: string,
  { features = [] }: SupportedPeerFeatures,
): RefusedTopologyChange | undefined {
  if (features.includes(FEATURE_COLLECTIONS)) return undefined;
  return { refused: 'invalid', message: `${node} runs an older release that stores only strings: upgrade it first` };
}

export function outdatedJoinerRefusal(node: string): RefusedTopologyChange {
  return { refused: 'invalid', message: `${node} runs an older release than this ring needs: upgrade it first` };
}

export async function fetchJoinCandidateOrRefusal(
  dialer: PeerDialer,
  at: MemberAddress,
): Promise<JoinCandidate | RefusedTopologyChange> {
  try {
    return await queryJoinCandidate(dialer, at);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return { refused: 'unknown', message: error.line };
  }
}
