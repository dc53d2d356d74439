/**
 * Chooses the ring of a member that is listed in `--peers`, among those that differ only in their layouts
 * (`sharding-layout-candidates.ts`). If no other member is up, a new node must still start, so it assumes its own
 * settings. It can revise that choice until it has met a member (`@torc/ring/membership/unconfirmed`).
 */
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import type { EnrolOptions } from '@torc/ring/membership/enrol';
import { type DirectoryIdentity, readIdentity } from '@torc/ring/membership/identity-file';
import { readTopology } from '@torc/ring/membership/topology-file';
import { reenrolDirectoryInExpectedRing, readIdentityIfNeverGreetedPeer } from '@torc/ring/membership/unconfirmed';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import type { PeerSettings } from './peer-network.ts';
import {
  type ShardingLayoutCandidate,
  shardingLayoutCandidates,
  findShardingLayoutOfPeers,
} from './sharding-layout-candidates.ts';
import { membershipFromPeerList } from '../settings/peer-list.ts';

const POLL_MS = 500;

export class ShardingLayoutSelector {
  readonly #listed: PeerSettings;
  readonly #dialer: PeerDialer;
  readonly #candidates: readonly ShardingLayoutCandidate[];
  #watch: { readonly disk: Disk; onWrongRing(clusterId: string): void } | undefined;
  #timer: Timer | undefined;

  constructor(listed: PeerSettings, dialer: PeerDialer) {
    this.#listed = listed;
    this.#dialer = dialer;
    this.#candidates = shardingLayoutCandidates(listed.members, listed);
  }

  /** Returns the ring in which to enrol a new directory. Moves an unconfirmed one to the ring of the other members. */
  async choose(disk: Disk, callerClusterId?: string): Promise<EnrolOptions> {
    if (readIdentity(disk) === undefined) {
      const caller = this.#candidates.find(({ clusterId }) => clusterId === callerClusterId);
      return this.#expected(caller ?? (await this.#running(this.#candidates.slice(1))));
    }
    const identity = unconfirmedIdentity(disk);
    if (identity === undefined) return this.#expected(undefined);
    const alternatives = this.#alternativesTo(identity);
    // The topology names another ring than the identity if an earlier start crashed while it enrolled again.
    const isKnown = ({ clusterId }: ShardingLayoutCandidate): boolean =>
      clusterId === this.#listed.foundClusterId || clusterId === readTopology(disk)?.clusterId;
    const chosen = alternatives.findLast(isKnown) ?? (await this.#running(alternatives));
    if (chosen !== undefined) await reenrolDirectoryInExpectedRing(disk, identity, this.#expected(chosen));
    return this.#expected(chosen);
  }

  /** Calls `onWrongRing` if the other members turn out to run another ring. A restart can then join that ring. */
  watch(clock: Clock, disk: Disk, onWrongRing: (clusterId: string) => void): void {
    this.#watch = { disk, onWrongRing };
    if (this.#listed.members.length > 1) this.#pollLater(clock);
  }

  /**
   * Reports that a peer runs the ring with this id. If this node should be in that ring, `onWrongRing` is called,
   * and the result is true.
   */
  noteRunning(clusterId: string): boolean {
    const isAlternative = (candidate: ShardingLayoutCandidate): boolean => candidate.clusterId === clusterId;
    if (!this.#candidates.slice(1).some(isAlternative) || !this.#openAlternatives().some(isAlternative)) return false;
    this.#watch?.onWrongRing(clusterId);
    return true;
  }

  /** Whether a new directory can enrol in the ring with this id. */
  isCandidate(clusterId: string): boolean {
    return this.#candidates.some((candidate) => candidate.clusterId === clusterId);
  }

  /** Whether the ring with this id was created with exactly this node's settings. */
  isConfiguredRing(clusterId: string): boolean {
    return this.#candidates[0]?.clusterId === clusterId;
  }

  close(): void {
    this.#watch = undefined;
    this.#timer?.cancel();
  }

  #pollLater(clock: Clock): void {
    const alternatives = this.#openAlternatives();
    if (alternatives.length === 0) return;
    const poll = async (): Promise<void> => {
      const running = await this.#running(alternatives);
      if (running !== undefined) this.noteRunning(running.clusterId);
      this.#pollLater(clock);
    };
    this.#timer = clock.setTimer(POLL_MS, () => void poll());
  }

  #openAlternatives(): readonly ShardingLayoutCandidate[] {
    const identity = this.#watch && unconfirmedIdentity(this.#watch.disk);
    return identity === undefined ? [] : this.#alternativesTo(identity);
  }

  #alternativesTo({ clusterId, node }: DirectoryIdentity): readonly ShardingLayoutCandidate[] {
    const at = this.#candidates.findIndex((candidate) => candidate.clusterId === clusterId);
    return at < 0 || node !== this.#listed.node ? [] : this.#candidates.slice(at + 1);
  }

  #running(candidates: readonly ShardingLayoutCandidate[]): Promise<ShardingLayoutCandidate | undefined> {
    const others = this.#listed.members.filter(({ node }) => node !== this.#listed.node);
    return findShardingLayoutOfPeers(this.#dialer, others, candidates);
  }

  #expected(chosen: ShardingLayoutCandidate | undefined): EnrolOptions {
    const { members, node, mayFound } = this.#listed;
    return membershipFromPeerList(members, node, mayFound, chosen?.settings ?? this.#listed);
  }
}

/** A directory with unreadable files counts as confirmed. The node reports or salvages them when it opens them. */
export function unconfirmedIdentity(disk: Disk): DirectoryIdentity | undefined {
  return fallbackOn([DamageError, DiskError], undefined, () => readIdentityIfNeverGreetedPeer(disk));
}
