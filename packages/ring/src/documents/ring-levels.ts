/**
 * Shares the databases' default levels with the other members, and checks levels against the number of replicas.
 *
 * The levels are not part of the topology, so a new level and a concurrent reduction of the replicas can both be
 * accepted. Commands whose level cannot be met then fail with `LEVEL`: they never run at a weaker level.
 */
import type { Topology } from '@torc/cluster/topology/topology';
import type { NodeParts } from '@torc/node/node-parts';
import {
  type LevelsChange,
  type ReplicaRequirement,
  requirementsOf,
  unmetRequirement,
} from '@torc/node/levels/default-levels';
import { exchangeInRing, type SharedDocumentExchange } from './shared-document-exchange.ts';
import { awaitFormats } from '../membership/agreed-formats.ts';
import type { RefusedTopologyChange } from '../membership/change-results.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';

const PROTOCOL_OF_SLOPPY = 7;
const REPLY_MS = 2000;
const STARTUP_READ_MS = 1000;

type Deps = PickNodeDependencies<'clock' | 'engine' | 'peers' | 'probe' | 'ring'> & {
  readonly node: Pick<NodeParts, 'levels'>;
};

export class RingLevels {
  readonly #deps: Deps;
  readonly #exchange: SharedDocumentExchange;
  /** The number of replicas that this node's `--read-level` and `--write-level` require. */
  readonly #minReplicas: number;

  constructor(deps: Deps) {
    const { node, peers } = deps;
    const { document: replica, ofNode } = node.levels;
    this.#deps = deps;
    this.#exchange = exchangeInRing(deps, replica);
    this.#minReplicas = Math.max(...requirementsOf(ofNode).map(({ count }) => count));
    peers.handlers.onRequest('ask-min-replicas', () => ({ kind: 'min-replicas', count: this.#minReplicas }));
  }

  /** Fetches the levels that changed while this member was away. Gives up if too few members answer in time. */
  async catchUp(): Promise<void> {
    // `readMajority` asks only connected peers, so wait for the connections first.
    await this.#exchange.caughtUp();
    await new Promise<void>((resolve, reject) => {
      const timeout = this.#deps.clock.setTimer(STARTUP_READ_MS, resolve);
      this.#exchange.readMajority().then(() => {
        timeout.cancel();
        resolve();
      }, reject);
    });
  }

  /** Changes the levels of databases on the whole ring. Resolves when every member that answers applies them. */
  async change(databases: readonly number[], change: LevelsChange): Promise<RefusedTopologyChange | undefined> {
    if (!(await this.#exchange.readMajority()))
      return { refused: 'unavailable', message: 'too few members can be reached: nothing was changed' };
    const obstacle = this.#obstacleTo(requirementsOf(change));
    if (obstacle !== undefined) return { refused: 'invalid', message: obstacle };
    const refusal = Object.values(change).includes('sloppy') ? await this.#allowSloppy() : undefined;
    if (refusal !== undefined) return refusal;
    await this.#deps.node.levels.change(databases, change);
    if (await this.#exchange.writeMajority()) return undefined;
    const message = 'too few members have stored the change: it takes effect on the others when they can be reached';
    return { refused: 'unavailable', message };
  }

  /**
   * Describes a default level for which the proposed topology would leave too few replicas, if there is one. The flags
   * of members that do not answer are unknown.
   */
  async conflictWith(next: Topology): Promise<string | undefined> {
    const { node, ring } = this.#deps;
    const count = targetReplicaCountOf(next);
    if (count >= targetReplicaCountOf(ring.topology)) return undefined;
    const staying = next.members.filter(({ state }) => state === 'active');
    const [flags] = await Promise.all([
      Promise.all(staying.map(({ actor }) => this.#flagsOf(actor))),
      this.#exchange.readMajority(),
    ]);
    const unmet = unmetRequirement([...node.levels.requirements, ...flags.flat()], count);
    return unmet && `${unmet}, but the ring would have ${count}`;
  }

  /** See `SharedDocumentExchange.pendingMembers`. */
  pendingMembers(names?: readonly string[]): number[] {
    return this.#exchange.pendingMembers(names);
  }

  close(): void {
    this.#exchange.close();
  }

  /** A member of release 0.6 could not read the document, and would lose all levels in it. */
  async #allowSloppy(): Promise<RefusedTopologyChange | undefined> {
    const obstacle = await awaitFormats(this.#deps, PROTOCOL_OF_SLOPPY);
    if (obstacle === undefined) return undefined;
    return { refused: 'unavailable', message: `a database cannot have the level sloppy yet, because ${obstacle}` };
  }

  #obstacleTo(requirements: readonly ReplicaRequirement[]): string | undefined {
    const { ring } = this.#deps;
    const count = Math.min(votingReplicaCountOf(ring.topology), targetReplicaCountOf(ring.topology));
    const unmet = unmetRequirement(requirements, count);
    return unmet && `${unmet}, but the ring has ${count}: choose a lower level, or add replicas first`;
  }

  async #flagsOf(actor: number): Promise<ReplicaRequirement[]> {
    const { clock, peers, ring } = this.#deps;
    const setting = `--read-level or --write-level of ${ring.nameOf(actor)}`;
    if (actor === ring.actor) return [{ setting, count: this.#minReplicas }];
    const reply = await peers.ask(actor, { kind: 'ask-min-replicas' }, clock.monotonicMs() + REPLY_MS);
    return typeof reply !== 'string' && reply.kind === 'min-replicas' ? [{ setting, count: reply.count }] : [];
  }
}

/** Replicas per partition after all moves. With too few hosts, this is below the replication factor. */
function targetReplicaCountOf(topology: Topology): number {
  return topology.classes[0]?.homes?.[0]?.length ?? votingReplicaCountOf(topology);
}

/** The fewest voting replicas that any partition has now. */
function votingReplicaCountOf({ classes }: Topology): number {
  return classes
    .flatMap(({ placements }) => placements)
    .reduce((least, { replicas }) => Math.min(least, replicas.filter(({ counted }) => counted).length), Infinity);
}
