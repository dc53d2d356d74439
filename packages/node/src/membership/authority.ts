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
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import { TopologyError, type Topology } from '@torc/cluster/topology/topology';
import type { StartName } from '@torc/wire/peer/messages';
import type { StampSource } from '../time/stamp-source.ts';
import type { Answer } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import { isLoss, requestedEdits, type ReplicasRequest } from './requested-edits.ts';
import type { TopologyChange, TopologyChanges } from './topology-changes.ts';
import type { RingView } from './ring-view.ts';
import type { RecoveryStatus } from '../replica/recovery-status.ts';

/** How long a majority has to confirm a topology, and how often a member that lacks it is asked again. */
const CONFIRM_MS = 1000;
const AGAIN_MS = 10;

const NOT_MADE: Answer = { kind: 'refused', code: 'not-authority', text: 'this node cannot change the topology now' };

export interface AuthorityParts {
  readonly clock: Clock;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly stamps: StampSource;
  readonly recoveryStatus: RecoveryStatus;
  readonly start: StartName;
}

export class PlacementAuthority implements TopologyChanges {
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

  get isLeading(): boolean {
    const { ring, recoveryStatus } = this.#parts;
    return PlacementAuthority.of(ring.topology) === ring.actor && recoveryStatus.state === 'sound';
  }

  propose(change: TopologyChange, deadlineMs: number): Promise<boolean> {
    return this.#inTurn(change, deadlineMs, false);
  }

  async serve(from: number, request: ReplicasRequest, deadlineMs: number): Promise<Answer> {
    const { ring } = this.#parts;
    const change: TopologyChange = (now) => {
      const edits = requestedEdits(now, from, request);
      return edits.length === 0 && !isLoss(request) ? undefined : changeReplicas(now, edits);
    };
    try {
      const isMade = await this.#inTurn(change, deadlineMs, isLoss(request) && from === ring.actor);
      return isMade ? { kind: 'replicas-changed', document: ring.bytes } : NOT_MADE;
    } catch (error) {
      if (!(error instanceof TopologyError)) throw error;
      return { kind: 'refused', code: 'bad-message', text: error.message };
    }
  }

  #inTurn(change: TopologyChange, deadlineMs: number, isOwnLoss: boolean): Promise<boolean> {
    const turn = this.#turn.then(() => this.#parts.clock.monotonicMs() < deadlineMs && this.#make(change, isOwnLoss));
    this.#turn = Promise.allSettled([turn]);
    return turn;
  }

  async #make(change: TopologyChange, isOwnLoss: boolean): Promise<boolean> {
    const { ring, peers, stamps } = this.#parts;
    if (isOwnLoss ? PlacementAuthority.of(ring.topology) !== ring.actor : !this.isLeading) return false;
    const members = ring.topology.members.length;
    // With this node they are a majority.
    const others = members >> 1;
    if (!(await this.#confirm(isOwnLoss ? Math.min(members - others, members - 1) : others))) return false;
    const next = change(isOwnLoss ? skipEpoch(ring.topology) : ring.topology);
    if (next === undefined) return true;
    if (!(await ring.adopt(next))) return false;
    const document = ring.bytes;
    for (const { actor } of ring.topology.members)
      peers.send(actor, { kind: 'topology', stamp: stamps.last, document });
    return this.#confirm(others);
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
}
