/**
 * Tracks whether any client of the ring has asked Sentinel for the replicas. Such a client may require ROLE to say
 * `slave` on them, whereas a client with a fixed address may require `master`.
 *
 * 1. The client gets the list only after the live members have been told, because it connects to one of them at once.
 * 2. Every member that knows tells each peer once per connection, so a restarted member learns it again.
 * 3. Nothing is stored. If all members restart together, the next query restores the state.
 */
import { FEATURE_SENTINEL, FEATURE_RELEASE_0_5 } from '@torc/base/ports/transport';
import type { PickNodeDependencies } from '../shared-parts.ts';

/** A hung member delays the list for this long, until the failure detector notices it. */
const REPLY_MS = 500;

type SentinelRolesDeps = PickNodeDependencies<'clock' | 'peers' | 'ring'>;

export class SentinelRoles {
  readonly #deps: SentinelRolesDeps;
  /** For each peer, the request that it has confirmed, or that is on its way. */
  readonly #requests = new Map<number, Promise<void>>();
  #wereRequested = false;

  constructor(deps: SentinelRolesDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    handlers.onRequest('assume-roles', () => {
      this.#wereRequested = true;
      return { kind: 'roles-assumed' };
    });
    handlers.on('lost', (peer) => void this.#requests.delete(peer));
    handlers.on('reached', () => void this.#tellPeers());
    handlers.onRound(() => void this.#tellPeers());
  }

  /** Whether a client may have the list of replicas. A member of 0.4 gives it out without telling the others. */
  get areInUse(): boolean {
    const { peers } = this.#deps;
    const older = peers.knownFeatures.lacking(FEATURE_RELEASE_0_5);
    return this.#wereRequested || older.some((peer) => peers.hasFeature(peer, FEATURE_SENTINEL));
  }

  /** Call before a client gets the list of replicas. Resolves when the live members know, or after `REPLY_MS`. */
  async assume(): Promise<void> {
    this.#wereRequested = true;
    await Promise.all(this.#tellPeers());
  }

  #tellPeers(): Promise<void>[] {
    const { peers, ring } = this.#deps;
    if (!this.#wereRequested) return [];
    return ring.topology.members
      .filter(({ actor }) => peers.hasFeature(actor, FEATURE_RELEASE_0_5) && !peers.isDown(actor))
      .map(({ actor }) => this.#requests.get(actor) ?? this.#tell(actor));
  }

  #tell(peer: number): Promise<void> {
    const { clock, peers } = this.#deps;
    const request = peers.ask(peer, { kind: 'assume-roles' }, clock.monotonicMs() + REPLY_MS).then((reply) => {
      if (typeof reply === 'string' || reply.kind !== 'roles-assumed') this.#requests.delete(peer);
    });
    this.#requests.set(peer, request);
    return request;
  }
}
