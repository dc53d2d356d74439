/** Exchanges the eviction settings and the sizes of partitions with the other members of a ring. */
import type { NodeParts } from '@torc/node/node-parts';
import type { EvictionRing, SizeReport } from '@torc/node/eviction/eviction-ring';
import { exchangeInRing, type SharedDocumentExchange } from '../documents/shared-document-exchange.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { ClockLags } from './clock-lags.ts';

interface Deps extends PickNodeDependencies<'ring' | 'peers'> {
  readonly node: Pick<NodeParts, 'engine' | 'evictor' | 'ports' | 'stamps'>;
  readonly leaders: ReplicationHost;
}

export class EvictionPeers implements EvictionRing {
  readonly #deps: Deps;
  readonly #exchange: SharedDocumentExchange;
  readonly #clockLags: ClockLags;

  constructor(deps: Deps) {
    const { node, peers, ring } = deps;
    const { engine, evictor, ports } = node;
    this.#deps = deps;
    this.#clockLags = new ClockLags({ clock: ports.clock, peers, ring });
    this.#exchange = exchangeInRing({ ...ports, engine, peers, ring }, evictor.settings.document);
    peers.handlers.onMessage('sizes', (from, report) => {
      evictor.receive(from, report);
      return true;
    });
    peers.handlers.onRound(() => evictor.onRound());
    for (const event of ['reached', 'lost'] as const) peers.handlers.on(event, () => evictor.onRingChange());
  }

  get hasSettings(): boolean {
    return !this.#exchange.isGreeting;
  }

  isUp(actor: number): boolean {
    const { peers } = this.#deps;
    return peers.isConnected(actor) && !peers.isDown(actor);
  }

  clockLagMsOf(actor: number): number | undefined {
    return this.#clockLags.lagMsOf(actor);
  }

  expediteDrops(): void {
    this.#deps.leaders.store.expediteDrops();
  }

  send(report: SizeReport): void {
    const { node, peers, ring } = this.#deps;
    const message = { kind: 'sizes', stamp: node.stamps.last, ...report } as const;
    for (const actor of ring.others) peers.send(actor, message);
  }

  readSettings(): Promise<boolean> {
    return this.#exchange.readMajority();
  }

  writeSettings(): Promise<boolean> {
    return this.#exchange.writeMajority();
  }

  /** See `SharedDocumentExchange.pendingMembers`. */
  pendingMembers(names?: readonly string[]): number[] {
    return this.#exchange.pendingMembers(names);
  }

  close(): void {
    this.#exchange.close();
  }
}
