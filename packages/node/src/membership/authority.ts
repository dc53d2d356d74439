/**
 * The one node that changes the topology: its first voter. It raises placement numbers for a node that lost its disk,
 * and notes which replicas are being rebuilt. A node speaks for its own replicas only.
 *
 * No placement number is given twice, even if the authority loses its own disk:
 *
 * 1. A change is answered, and the next one is made, only when a majority of the members has it on disk.
 * 2. An authority that doubts its disk first hears from enough other members to meet every majority.
 * 3. By rule 1 the members that it did not hear know one more change at most. It skips that epoch and its numbers.
 */
import type { Clock } from '@torc/base/ports/clock';
import { skipEpoch } from '@torc/cluster/topology/edits';
import { changeReplicas, type ReplicaEdit } from '@torc/cluster/topology/replica-edits';
import { TopologyError, type Topology } from '@torc/cluster/topology/topology';
import type { ChangeReplicas, ReplicaName, StartName } from '@torc/wire/peer/messages';
import type { StampSource } from '../time/stamp-source.ts';
import type { Answer } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import type { RingView } from './ring-view.ts';
import type { RecoveryStatus } from '../replica/recovery-status.ts';

/** How long a majority has to confirm a topology, and how often a member that lacks it is asked again. */
const CONFIRM_MS = 1000;
const AGAIN_MS = 10;

const NO_MAJORITY: Answer = { kind: 'refused', code: 'too-busy', text: 'no majority has confirmed the topology' };

export interface AuthorityParts {
  readonly clock: Clock;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly stamps: StampSource;
  readonly recoveryStatus: RecoveryStatus;
  readonly start: StartName;
}

export class PlacementAuthority {
  readonly #parts: AuthorityParts;
  /** One change after the other. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: AuthorityParts) {
    this.#parts = parts;
  }

  /** The actor of the authority. */
  static of({ voters }: Topology): number | undefined {
    return voters[0];
  }

  serve(from: number, request: Pick<ChangeReplicas, 'change' | 'replicas'>, deadlineMs: number): Promise<Answer> {
    const isLate = (): boolean => this.#parts.clock.monotonicMs() >= deadlineMs;
    const turn = this.#turn.then(() => (isLate() ? NO_MAJORITY : this.#serve(from, request)));
    this.#turn = turn;
    return turn;
  }

  async #serve(from: number, { change, replicas }: Pick<ChangeReplicas, 'change' | 'replicas'>): Promise<Answer> {
    const { ring, recoveryStatus, peers, stamps } = this.#parts;
    const isLoss = change === 'rebuilding' && replicas.length === 0;
    const isOwnLoss = isLoss && from === ring.actor;
    if (PlacementAuthority.of(ring.topology) !== ring.actor || (recoveryStatus.state !== 'sound' && !isOwnLoss)) {
      return { kind: 'refused', code: 'not-authority', text: 'this node does not change the topology now' };
    }
    const members = ring.topology.members.length;
    // With this node they are a majority.
    const others = members >> 1;
    if (!(await this.#confirm(isOwnLoss ? Math.min(members - others, members - 1) : others))) return NO_MAJORITY;
    const edits = isLoss ? this.#lossEdits(from) : this.#flagEdits(from, replicas, change === 'rebuilding');
    if (edits.length === 0 && !isLoss) return { kind: 'replicas-changed', document: ring.bytes };
    try {
      if (!(await ring.adopt(changeReplicas(isOwnLoss ? skipEpoch(ring.topology) : ring.topology, edits)))) {
        return { kind: 'refused', code: 'disk-full', text: 'the authority cannot write the topology' };
      }
    } catch (error) {
      if (!(error instanceof TopologyError)) throw error;
      return { kind: 'refused', code: 'bad-message', text: error.message };
    }
    const document = ring.bytes;
    for (const { actor } of ring.topology.members)
      peers.send(actor, { kind: 'topology', stamp: stamps.last, document });
    return (await this.#confirm(others)) ? { kind: 'replicas-changed', document } : NO_MAJORITY;
  }

  /** Whether so many other members have this node's topology on disk, and no newer one. */
  #confirm(wanted: number): Promise<boolean> {
    if (wanted === 0) return Promise.resolve(true);
    const { clock, peers, ring, recoveryStatus, start } = this.#parts;
    const { epoch, members } = ring.topology;
    const deadlineMs = clock.monotonicMs() + CONFIRM_MS;
    let [missing, open] = [wanted, members.length - 1];
    return new Promise((resolve) => {
      // The reply to a greeting names the member's epoch, and says whether it doubts this node's disk.
      const ask = (actor: number): void =>
        peers.request(actor, { kind: 'greet', ...start }, deadlineMs, (reply) => {
          const greeted = typeof reply !== 'string' && reply.kind === 'greeted' ? reply : undefined;
          if (greeted !== undefined && greeted.epoch < epoch && missing > 0) {
            clock.setTimer(AGAIN_MS, () => ask(actor));
            return;
          }
          open -= 1;
          if (greeted?.epoch === epoch && (greeted.knows === undefined || recoveryStatus.doubts > 0)) missing -= 1;
          if (missing === 0 || open < missing) resolve(missing === 0 && ring.epoch === epoch);
        });
      for (const { actor } of members) if (actor !== ring.actor) ask(actor);
    });
  }

  /** The node's promises are lost with its disk, so each of its partitions gets a new number. */
  #lossEdits(actor: number): readonly ReplicaEdit[] {
    const edits: ReplicaEdit[] = [];
    for (const { name, placements } of this.#parts.ring.topology.classes) {
      for (const [partition, { replicas }] of placements.entries()) {
        // A single replica has no other to be rebuilt from.
        if (replicas.length < 2 || !replicas.some((replica) => replica.actor === actor)) continue;
        edits.push({ kind: 'rebuilding', placementClass: name, partition, actor });
      }
    }
    return edits;
  }

  #flagEdits(actor: number, names: readonly ReplicaName[], rebuilding: boolean): readonly ReplicaEdit[] {
    return names.flatMap(({ placementClass, partition, placement }): ReplicaEdit[] => {
      const now = this.#parts.ring.placementOf(placementClass, partition);
      const replica = now?.replicas.find((one) => one.actor === actor);
      if (now?.number !== placement || replica?.rebuilding !== !rebuilding) return [];
      const at = { placementClass, partition, actor };
      return [replica.counted || rebuilding ? { ...at, kind: 'flag', rebuilding } : { ...at, kind: 'filled' }];
    });
  }
}
