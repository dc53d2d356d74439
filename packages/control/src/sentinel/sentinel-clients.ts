/**
 * Tracks whether the ring has Sentinel clients, and whether one has asked for the replicas. Sentinel clients need a
 * former master to disconnect them, and may require ROLE to say `slave` on replicas. Both behaviours would disturb
 * other clients, so each is enabled only after a Sentinel query shows that it is needed.
 *
 * 1. A client gets the replicas only after the live members have been told, because it connects to one of them at once.
 * 2. Each member sends this state to each peer once per connection, so a restarted member learns it again.
 * 3. Nothing is stored. If all members restart together, the next query restores the state.
 */
import type { PickNodeDependencies } from '@torc/ring/shared-parts';

/** Reply timeout. A hung member delays each list of replicas by this much until it is detected as down. */
const REPLY_MS = 500;

type SentinelClientsDeps = PickNodeDependencies<'clock' | 'peers' | 'ring'>;

export class SentinelClients {
  readonly #deps: SentinelClientsDeps;
  /** The acknowledged or pending notification of each peer. */
  readonly #requests = new Map<number, Promise<void>>();
  #exist = false;
  #knowReplicas = false;

  constructor(deps: SentinelClientsDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    handlers.onRequest('note-sentinel-clients', (_from, { knowReplicas }) => {
      this.#note(knowReplicas);
      return { kind: 'sentinel-clients-noted' };
    });
    handlers.on('lost', (peer) => void this.#requests.delete(peer));
    handlers.on('reached', () => void this.#tellPeers());
    handlers.onRound(() => void this.#tellPeers());
  }

  /** Whether a client has asked any member for the master or the replicas. */
  get exist(): boolean {
    return this.#exist;
  }

  /** Whether a client may have the list of replicas. */
  get knowReplicas(): boolean {
    return this.#knowReplicas;
  }

  noteMasterQuery(): void {
    this.#note(false);
    void this.#tellPeers();
  }

  /** Call before a client gets the list of replicas. Resolves when the live members know, or after `REPLY_MS`. */
  async noteReplicaQuery(): Promise<void> {
    this.#note(true);
    await Promise.all(this.#tellPeers());
  }

  #note(knowReplicas: boolean): void {
    this.#exist = true;
    if (!knowReplicas || this.#knowReplicas) return;
    this.#knowReplicas = true;
    this.#requests.clear();
  }

  #tellPeers(): Promise<void>[] {
    const { peers, ring } = this.#deps;
    if (!this.#exist) return [];
    return ring.topology.members
      .filter(({ actor }) => peers.isConnected(actor) && !peers.isDown(actor))
      .map(({ actor }) => this.#requests.get(actor) ?? this.#tell(actor));
  }

  #tell(peer: number): Promise<void> {
    const { clock, peers } = this.#deps;
    const notice = { kind: 'note-sentinel-clients', knowReplicas: this.#knowReplicas } as const;
    const request = peers.ask(peer, notice, clock.monotonicMs() + REPLY_MS).then((reply) => {
      if (typeof reply === 'string' || reply.kind !== 'sentinel-clients-noted') this.#requests.delete(peer);
    });
    this.#requests.set(peer, request);
    return request;
  }
}
