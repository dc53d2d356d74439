/**
 * The scope of background writes on a ring (`store/background-writer.ts`). A node writes in the partitions that it
 * leads, and followers receive the changes through ordinary replication. A node whose disk is not trusted leads none.
 */
import type { NodeParts } from '@torc/node/node-parts';
import type { PartitionLayout, WritableScope } from '@torc/node/store/background-writer';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { Router } from './router.ts';

/** The number of peers that are asked for the time. With two, one peer whose clock is behind does not delay expiry. */
const PEERS_ASKED = 2;
const ASK_TIMEOUT_MS = 1000;

interface Deps extends PickNodeDependencies<'clock' | 'ring' | 'peers'> {
  readonly node: Pick<NodeParts, 'clock'>;
  readonly leaders: ReplicationHost;
  readonly router: Router;
}

export class LeaderWriteScope implements WritableScope {
  readonly isReplicated = true;
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
    deps.peers.handlers.onRequest('ask-time', () => ({ kind: 'time', wallMs: deps.node.clock.wallMs() }));
  }

  get partitions(): PartitionLayout {
    return this.#deps.leaders.partitions;
  }

  termOf(partition: number): object | undefined {
    const { leaders, ring } = this.#deps;
    const leadership = leaders.trusted;
    return leadership?.leaderOf(partition) === ring.actor ? leadership.termOf(partition) : undefined;
  }

  runsCommands(partition: number): boolean {
    return this.#deps.leaders.trusted?.canRun(partition) === true;
  }

  canWrite(partition: number): boolean {
    return this.runsCommands(partition) && this.#deps.router.routes.hasMajority(partition);
  }

  areAllCaughtUp(partition: number): boolean {
    const { partitions, trusted } = this.#deps.leaders;
    const caughtUp = trusted?.maintenance.leaderReportOf(partition)?.caughtUp ?? [];
    return partitions.replicasOf(partition).every((actor) => caughtUp.includes(actor));
  }

  /** Another member's clock must have reached the time too, so one clock that jumps ahead deletes nothing early. */
  async confirmTime(ownMs: number): Promise<number> {
    const { clock, peers, ring } = this.#deps;
    const { others } = ring;
    if (others.length === 0) return ownMs;
    const asked = others.filter((actor) => peers.isConnected(actor) && !peers.isDown(actor)).slice(0, PEERS_ASKED);
    const deadlineMs = clock.monotonicMs() + ASK_TIMEOUT_MS;
    const replies = await Promise.all(asked.map((actor) => peers.ask(actor, { kind: 'ask-time' }, deadlineMs)));
    const remoteMs = replies.map((reply) => (typeof reply !== 'string' && reply.kind === 'time' ? reply.wallMs : 0));
    return Math.min(ownMs, Math.max(0, ...remoteMs));
  }

  write(partition: number, work: () => void): boolean {
    return this.#deps.router.writeAside(partition, work);
  }
}
