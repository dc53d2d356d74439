/**
 * Implements `torc quiesce`: a member temporarily leads no partitions, but keeps its replicas. The field names are
 * public.
 */
import type { Clock } from '@torc/base/ports/clock';
import { requireMember } from '@torc/cluster/moves/requests';
import { quiescedMembersOf, withMemberQuiesced } from '@torc/cluster/topology/out-of-service';
import {
  type RefusedTopologyChange,
  type TopologyEditApi,
  catchTopologyError,
} from '@torc/ring/membership/change-results';
import type { RingMember } from '../member.ts';
import { keepsMajorityWithoutLeavingReplicas, surveyReplicasOf } from '../status/replica-survey.ts';

/**
 * Maximum time for which a member can be quiesced, that is, kept from leading partitions. A quiesced member that is
 * down is never replaced by a spare node, so the state must expire in case the operator forgets to end it.
 */
export const MAX_QUIESCE_MS: number = 24 * 3_600_000;

export interface QuiesceStatus {
  readonly node: string;
  /** The wall-clock time at which quiescing ends, or null if the member is not quiesced. */
  readonly untilMs: number | null;
  /** The number of partitions that the member still leads. */
  readonly leads: number;
  /**
   * The number of partitions that would lack a caught-up majority if this member and all other quiesced members
   * stopped.
   */
  readonly needed: number;
  /** The member's host label, if another member on that host is not quiesced. */
  readonly sharedHost?: string;
}

export class QuiesceApi {
  readonly #member: RingMember;
  readonly #edits: TopologyEditApi;
  readonly #clock: Clock;

  constructor(member: RingMember, edits: TopologyEditApi, clock: Clock) {
    this.#member = member;
    this.#edits = edits;
    this.#clock = clock;
  }

  /** Quiesces a member for `forMs` from now. A value of 0 ends quiescing. */
  async set(name: string, forMs: number): Promise<QuiesceStatus | RefusedTopologyChange> {
    const wallMs = this.#clock.wallMs();
    const refusal = await this.#edits.edit((now) =>
      withMemberQuiesced(now, requireMember(now, name).actor, wallMs + forMs, wallMs),
    );
    return refusal ?? this.status(name);
  }

  /** Queries the leaders for the member's current state. */
  status(name: string): Promise<QuiesceStatus | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const { topology } = this.#member.ring;
      const { actor, host } = requireMember(topology, name);
      const quiesced = quiescedMembersOf(topology, this.#clock.wallMs());
      const held = await surveyReplicasOf(this.#member, [actor]);
      const leads = held.filter(({ leader }) => leader === actor).length;
      const needed = held.filter(
        (one) => !keepsMajorityWithoutLeavingReplicas(one, (other) => other === actor || quiesced.has(other)),
      ).length;
      const isShared = topology.members.some(
        (one) => one.host === host && one.actor !== actor && !quiesced.has(one.actor),
      );
      return { node: name, untilMs: quiesced.get(actor) ?? null, leads, needed, ...(isShared && { sharedHost: host }) };
    });
  }
}
