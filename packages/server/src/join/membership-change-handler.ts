/**
 * The types of the membership changes that an operator can request. To add a node, the operator gives only its address.
 * The node's other attributes are then fetched from that address.
 */
import type { MemberAddress } from '@torc/base/address';
import { LevelError, minReplicasFor, parseLevel } from '@torc/base/consistency-level';
import { fallbackOn } from '@torc/base/errors';
import { areCompatible, incompatibilityText, MIN_PROTOCOL, PROTOCOL, protocolOf } from '@torc/base/protocol';
import type { ChangePlanWithDuration } from '@torc/commands/admin/ring/duration-estimate';
import type {
  MemberChangeRequest,
  RefusedTopologyChange,
  StartedMembershipChange,
} from '@torc/ring/membership/change-results';
import type { ReplicationFactor } from '@torc/ring/membership/initial-replicas';
import { AskError } from '../net/ask-server.ts';
import { isLoopback } from '../net/loopback.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { havePortConflict } from './bootstrap-registry.ts';
import { queryJoinCandidate } from './query-join-candidate.ts';
import type { NewRingChoices } from '../settings/database-list.ts';
import { addressText } from '../settings/node-address.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';
import type { JoinCandidate, SupportedPeerFeatures } from './peer-requests.ts';

export type MembershipChangeCommand =
  | {
      readonly kind: 'add';
      readonly at: readonly MemberAddress[];
      /** Except for `sharded`, these are allowed only when a standalone node becomes a ring. */
      readonly pins?: NewRingChoices;
      /** See `MembershipChangeOptions`. */
      readonly forcesSharding?: boolean;
    }
  | { readonly kind: 'replace'; readonly node: string; readonly at: MemberAddress }
  | Exclude<MemberChangeRequest, { readonly kind: 'add' | 'replace' }>;

export interface MembershipChangeHandler {
  /** Computes the plan for a membership change, without applying the change. */
  plan(order: MembershipChangeCommand): Promise<ChangePlanWithDuration | RefusedTopologyChange>;
  /** Applies a membership change. Resolves when the ring has agreed on the change and replicas begin to move. */
  apply(order: MembershipChangeCommand): Promise<StartedMembershipChange | RefusedTopologyChange>;
}

/** The note for the plan of an addition to a ring that `founder` created alone. */
export function soleFounderNote(founder: string): string {
  return `if ${founder} loses its disk, start it with --node ${founder} --join HOST:PORT of another member, without --bootstrap, --expect and --peers. With its original flags it would create a new store, until the ring reaches it`;
}

/** Refuses a new member that this node would not accept as a peer. */
export function joinRefusalIfIncompatible(
  node: string,
  { features }: SupportedPeerFeatures,
  minProtocol: number = MIN_PROTOCOL,
): RefusedTopologyChange | undefined {
  const protocol = protocolOf(features ?? []);
  if (protocol >= minProtocol && areCompatible(protocol, PROTOCOL)) return undefined;
  const problem = incompatibilityText({ name: node, protocol }, { name: 'the ring', protocol: PROTOCOL });
  return { refused: 'invalid', message: `${problem}. A new node only needs to start with the release of the ring` };
}

/** Refuses a node whose default level needs more than N replicas. It would exit as soon as it became a member. */
export function joinRefusalIfLevelTooHigh(
  { member, settings }: JoinCandidate,
  { replicaCount }: ReplicationFactor,
): RefusedTopologyChange | undefined {
  for (const flag of ['read-level', 'write-level'] as const) {
    const level = settings?.[flag];
    if (level === undefined) continue;
    const needed = minReplicasForReportedLevel(level);
    if (needed <= replicaCount) continue;
    return {
      refused: 'invalid',
      message: `${member.node} has --${flag} ${level}, which needs ${needed} replicas, but the replication factor is ${replicaCount}: restart the node with a lower level`,
    };
  }
  return undefined;
}

function minReplicasForReportedLevel(level: string): number {
  // A later release may have more levels, and checks them itself when it starts.
  return fallbackOn([LevelError], 1, () => minReplicasFor(parseLevel(level)));
}

/** Warns of a probably forgotten `--host-label` while it can still be corrected. `all` may include `joiner`. */
export function hostLabelNotes(joiner: PeerListEntry, all: readonly PeerListEntry[]): string[] {
  const other = all.find(({ host, hostLabel }) => host === joiner.host && hostLabel !== joiner.hostLabel);
  if (other === undefined || isLoopback(joiner.host)) return [];
  return [
    `${joiner.node} and ${other.node} are both at ${joiner.host} but have different host labels, so replicas of a key can share that machine: give them the same --host-label`,
  ];
}

/** Asks the nodes at these addresses to describe themselves. One unsuitable node causes the refusal of all. */
export async function fetchJoinCandidatesOrRefusal(
  dialer: PeerDialer,
  addresses: readonly MemberAddress[],
): Promise<readonly JoinCandidate[] | RefusedTopologyChange> {
  const candidates: JoinCandidate[] = [];
  for (const answer of await Promise.all(addresses.map((at) => fetchJoinCandidateOrRefusal(dialer, at)))) {
    if ('refused' in answer) return answer;
    const [message] = candidates.flatMap(({ member }) => conflictBetween(member, answer.member) ?? []);
    if (message !== undefined) return { refused: 'invalid', message };
    candidates.push(answer);
  }
  return candidates;
}

function conflictBetween(a: PeerListEntry, b: PeerListEntry): string | undefined {
  if (havePortConflict(a, b)) {
    return a.node === b.node
      ? `${a.node} is listed twice: give each address once`
      : `${a.node} and ${b.node} advertise the same port of ${a.host}: correct their --advertise`;
  }
  if (a.node !== b.node) return undefined;
  return `the nodes at ${addressText(a)} and ${addressText(b)} are both named ${a.node}: give each its own --node`;
}

async function fetchJoinCandidateOrRefusal(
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
