/**
 * Tells whether a peer has restarted since a write. Only then can it have acknowledged the write and forgotten it. No
 * clock of the peer is used, because a snapshot may have set it back.
 */
import type { MemberBoot } from '@torc/wire/peer/disk-messages';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PeerBootIds } from '../membership/peer-boot-ids.ts';

export class PeerRestarts {
  readonly #peerBoots: PeerBootIds;
  readonly #own: MemberBoot;
  /** This node's stamp when it learned of each peer's latest restart. */
  readonly #stamps = new Map<number, number>();

  constructor(peerBoots: PeerBootIds, stamps: HybridTimestampSource, actor: number, start: NodeBootCountAndBootId) {
    this.#peerBoots = peerBoots;
    this.#own = { actor, bootId: start.bootId };
    peerBoots.onRestart = (peer) => this.#stamps.set(peer, stamps.advance());
  }

  /** The latest boots that this node knows of these members. */
  bootsOf(actors: readonly number[]): MemberBoot[] {
    return actors.flatMap((actor) => {
      const known = actor === this.#own.actor ? this.#own : this.#peerBoots.of(actor);
      return known === undefined ? [] : [{ actor, bootId: known.bootId }];
    });
  }

  /** `reported` has the boots that a leader knows, which covers the peers that have not greeted this node yet. */
  hasRestarted(peer: number, sinceStamp: number, reported: readonly MemberBoot[]): boolean {
    if ((this.#stamps.get(peer) ?? 0) >= sinceStamp) return true;
    const known = this.#peerBoots.allOf(peer);
    const latest = reported.find(({ actor }) => actor === peer);
    return latest !== undefined && known.length > 0 && !known.some(({ bootId }) => bootId === latest.bootId);
  }
}
