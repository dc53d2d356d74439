/**
 * Computes the exact minimum number of replica moves, as a minimum-cost flow through partitions, domains and nodes. An
 * existing replica costs 0 and a new one 1. It shares the planner's domain bounds and shares, but not its algorithm.
 */
import { failureDomainsOf } from '../../src/placement/failure-domains.ts';
import type { PlacementClassPlan } from '../../src/placement/plan.ts';
import type { PlacementClassWithReplicas, Topology } from '../../src/topology/topology.ts';

/** The penalty for missing an edge's lower bound. It exceeds the total cost of all moves. */
const MUST = 1_000_000;
const EPSILON = 1e-9;

class Flow {
  readonly #to: number[] = [];
  readonly #room: number[] = [];
  readonly #cost: number[] = [];
  readonly #edges: number[][] = [];

  node(): number {
    return this.#edges.push([]) - 1;
  }

  /** Adds an edge that carries between `low` and `high` units of flow, at `cost` per unit. */
  edge(from: number, to: number, low: number, high: number, cost = 0): void {
    if (low > 0) this.#pair(from, to, low, cost - MUST);
    if (high > low) this.#pair(from, to, high - low, cost);
  }

  #pair(from: number, to: number, room: number, cost: number): void {
    for (const [a, b, r, c] of [
      [from, to, room, cost],
      [to, from, 0, -cost],
    ] as const) {
      this.#edges[a]?.push(this.#to.length);
      this.#to.push(b);
      this.#room.push(r);
      this.#cost.push(c);
    }
  }

  /** Sends the maximum flow from `source` to `sink`, one unit at a time on the cheapest path. Returns flow and cost. */
  send(source: number, sink: number): { sent: number; cost: number } {
    let sent = 0;
    let cost = 0;
    for (;;) {
      const distance = new Array<number>(this.#edges.length).fill(Infinity);
      const by = new Array<number>(this.#edges.length).fill(-1);
      distance[source] = 0;
      const queue = [source];
      const queued = new Set(queue);
      for (let node = queue.shift(); node !== undefined; node = queue.shift()) {
        queued.delete(node);
        for (const edge of this.#edges[node] as number[]) {
          const to = this.#to[edge] as number;
          const reached = (distance[node] as number) + (this.#cost[edge] as number);
          if ((this.#room[edge] as number) === 0 || reached >= (distance[to] as number)) continue;
          distance[to] = reached;
          by[to] = edge;
          if (!queued.has(to)) queue.push(to);
          queued.add(to);
        }
      }
      if (distance[sink] === Infinity) return { sent, cost };
      for (let node = sink; node !== source; node = this.#to[(by[node] as number) ^ 1] as number) {
        const edge = by[node] as number;
        (this.#room[edge] as number) -= 1;
        (this.#room[edge ^ 1] as number) += 1;
      }
      sent += 1;
      cost += distance[sink] as number;
    }
  }
}

/**
 * Returns the minimum number of new replicas over all plans with the same failure-domain spread and the same per-node
 * shares. Throws if there is no such plan.
 */
export function fewestMoves(
  topology: Topology,
  placed: PlacementClassWithReplicas,
  { shares }: PlacementClassPlan,
): number {
  const domains = failureDomainsOf(topology.members, placed);
  const flow = new Flow();
  const source = flow.node();
  const sink = flow.node();
  let must = 0;
  const edge = (from: number, to: number, low: number, high: number, cost = 0): void => {
    must += low;
    flow.edge(from, to, low, high, cost);
  };
  const nodes = domains.nodes.map(({ actor }) => {
    const node = flow.node();
    const share = shares.get(actor) ?? 0;
    edge(node, sink, Math.floor(share + EPSILON), Math.ceil(share - EPSILON));
    return node;
  });
  for (const { replicas } of placed.placements) {
    const inFlow = domains.all.map(() => flow.node());
    flow.edge(source, inFlow[0] as number, 0, domains.replicas);
    for (const domain of domains.all) {
      for (const { index, low, high } of domain.children)
        edge(inFlow[domain.index] as number, inFlow[index] as number, low, high);
      if (domain.level !== 'host') continue;
      for (let node = domain.first; node < domain.end; node += 1) {
        const isNew = !replicas.some(({ actor }) => actor === domains.nodes[node]?.actor);
        flow.edge(inFlow[domain.index] as number, nodes[node] as number, 0, 1, isNew ? 1 : 0);
      }
    }
  }
  const { sent, cost } = flow.send(source, sink);
  const moves = cost + must * MUST;
  if (sent !== domains.replicas * placed.placements.length || moves < 0 || moves >= MUST)
    throw new Error('no plan keeps these bounds and shares');
  return moves;
}
