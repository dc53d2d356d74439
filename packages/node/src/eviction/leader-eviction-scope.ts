/** Eviction in a ring: a node evicts from the partitions that it leads, and exchanges settings and sizes with peers. */
import { FEATURE_EVICTION } from '@torc/base/ports/transport';
import { SharedDocumentExchange } from '../documents/shared-document-exchange.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { EvictionRing, EvictionScope } from './eviction-scope.ts';

interface Deps extends PickNodeDependencies<'node' | 'ring' | 'peers'> {
  readonly leaders: ReplicationHost;
  readonly router: Router;
}

export class LeaderEvictionScope implements EvictionScope {
  readonly actor: number;
  readonly ring: EvictionRing;
  readonly #deps: Deps;
  readonly #exchange: SharedDocumentExchange;

  constructor(deps: Deps) {
    const { node, peers, ring } = deps;
    const { evictor, ports, stamps } = node;
    const others = (): readonly number[] => ring.others;
    const replica = evictor.settings.document;
    this.#deps = deps;
    this.#exchange = new SharedDocumentExchange({ clock: ports.clock, peers, others, replica });
    this.actor = node.identity.actor;
    this.ring = {
      isUp: (actor) => peers.isConnected(actor) && !peers.isDown(actor),
      outdatedMember: () => peers.knownFeatures.lacking(FEATURE_EVICTION).map((actor) => ring.nameOf(actor))[0],
      expediteDrops: () => deps.leaders.store.expediteDrops(),
      send(report) {
        const message = { kind: 'sizes', stamp: stamps.last, ...report } as const;
        for (const actor of others()) if (peers.hasFeature(actor, FEATURE_EVICTION)) peers.send(actor, message);
      },
      readSettings: () => this.#exchange.readMajority(),
      writeSettings: () => this.#exchange.writeMajority(),
    };
    peers.handlers.onMessage('sizes', (from, report) => {
      evictor.receive(from, report);
      return true;
    });
    peers.handlers.onRound(() => evictor.onRound());
    for (const event of ['reached', 'lost'] as const) peers.handlers.on(event, () => evictor.onRingChange());
  }

  get placement(): object {
    return this.#deps.leaders.partitions;
  }

  get hasSettings(): boolean {
    return !this.#exchange.isGreeting;
  }

  bitsOf(db: number): number {
    return this.#deps.leaders.partitions.bitsOfDatabase(db);
  }

  partitionAt(db: number, position: number): number {
    return this.#deps.leaders.partitions.at(db, position) as number;
  }

  replicasOf(partition: number): readonly number[] {
    return this.#deps.leaders.partitions.replicasOf(partition);
  }

  termOf(partition: number): object | undefined {
    const leadership = this.#deps.leaders.trusted;
    return leadership?.leaderOf(partition) === this.actor ? leadership.termOf(partition) : undefined;
  }

  write(partition: number, work: () => void): boolean {
    return this.#deps.router.writeAside(partition, work);
  }

  close(): void {
    this.#exchange.close();
  }
}
