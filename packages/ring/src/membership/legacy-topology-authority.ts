/**
 * Lets one fixed member, the *authority*, change the topology on its own, as earlier releases expect. The authority is
 * the first of the voting members. This mode ends when the voters start to agree on changes as a group
 * (`topology-editor.ts`).
 *
 * These rules ensure that no version number of a partition's replica list is issued twice, even if the authority loses
 * its disk:
 *
 * 1. A change is acknowledged only when a majority of the members has it on disk. The next change waits for that too.
 * 2. If the authority's disk may have lost data, the authority waits for a reply from every member before it acts. The
 *    cluster may already have switched to group agreement, and possibly only one member has a record of that.
 * 3. By rule 1, a lost disk held at most one change that had not reached a majority. After a disk loss, the authority
 *    therefore skips one topology version (epoch), and the replica list versions that such a change may have used.
 */
import { advanceTopologyEpochBy } from '@torc/cluster/topology/edits';
import { usesTopologyVoting } from '@torc/cluster/topology/topology';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { announceTopology } from './spread-topology.ts';
import type { TopologyChange } from './topology-change-proposer.ts';

/**
 * Timeout for a majority of the members to confirm that they have stored a topology. A member that does not have it yet
 * is queried again every `RETRY_MS`.
 */
const CONFIRM_MS = 1000;
const RETRY_MS = 10;

export interface TopologyAuthorityDeps
  extends PickNodeDependencies<'clock' | 'ring' | 'peers' | 'stamps' | 'recoveryStatus'> {
  readonly start: NodeBootCountAndBootId;
}

export class LegacyTopologyAuthority {
  readonly #deps: TopologyAuthorityDeps;
  /** A promise chain that makes topology changes run one at a time. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(deps: TopologyAuthorityDeps) {
    this.#deps = deps;
  }

  /** Like `TopologyChangeProposer.propose`. Resolves to false unless this node is the authority. */
  propose(change: TopologyChange, deadlineMs: number): Promise<boolean> {
    return this.#enqueue(change, deadlineMs, false);
  }

  /**
   * Like `propose`, for the topology change that records the loss of this node's own disk. After a disk loss, this
   * change must succeed before any other is proposed.
   */
  proposeAfterLoss(change: TopologyChange, deadlineMs: number): Promise<boolean> {
    return this.#enqueue(change, deadlineMs, true);
  }

  #enqueue(change: TopologyChange, deadlineMs: number, isOwnLoss: boolean): Promise<boolean> {
    const turn = this.#queue.then(() => this.#deps.clock.monotonicMs() < deadlineMs && this.#make(change, isOwnLoss));
    this.#queue = Promise.allSettled([turn]);
    return turn;
  }

  async #make(change: TopologyChange, isOwnLoss: boolean): Promise<boolean> {
    const { ring, peers, recoveryStatus, stamps } = this.#deps;
    const { topology } = ring;
    if (usesTopologyVoting(topology) || topology.voters[0] !== ring.actor) return false;
    if (recoveryStatus.state !== 'sound' && !isOwnLoss) return false;
    const members = topology.members.length;
    // `others` is how many members besides this node are needed for a majority.
    const others = members >> 1;
    if (!(await this.#confirm(isOwnLoss ? members - 1 : others))) return false;
    const next = change(isOwnLoss ? advanceTopologyEpochBy(topology, 1) : topology);
    if (next === undefined) return true;
    if (!(await ring.adopt(next))) return false;
    announceTopology(ring, peers, stamps);
    return this.#confirm(others);
  }

  /**
   * Asks the other members which topology they have stored. Resolves to true once `wanted` of them confirm that their
   * newest topology is the same as this node's.
   */
  #confirm(wanted: number): Promise<boolean> {
    if (wanted === 0) return Promise.resolve(true);
    const { clock, peers, ring, recoveryStatus, start } = this.#deps;
    const { epoch, members } = ring.topology;
    const deadlineMs = clock.monotonicMs() + CONFIRM_MS;
    let [missing, open] = [wanted, members.length - 1];
    return new Promise((resolve) => {
      // Send the startup handshake (`greet`) again. Its reply has the member's topology epoch, and shows whether the
      // member considers this node's disk stale.
      const ask = (actor: number): void =>
        peers.request(actor, { kind: 'greet', ...start }, deadlineMs, (reply) => {
          const greeted = typeof reply !== 'string' && reply.kind === 'greeted' ? reply : undefined;
          if (greeted !== undefined && greeted.epoch < epoch && missing > 0) {
            clock.setTimer(RETRY_MS, () => ask(actor));
            return;
          }
          open -= 1;
          if (greeted?.epoch === epoch && (greeted.knows === undefined || recoveryStatus.suspicionCount > 0))
            missing -= 1;
          if (missing === 0 || open < missing) resolve(missing === 0 && ring.epoch === epoch);
        });
      for (const { actor } of members) if (actor !== ring.actor) ask(actor);
    });
  }
}
