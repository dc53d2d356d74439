/**
 * The home of each partition: the replicas that it has while all members are up. It is derived and not stored: members
 * are fixed, so the planner gives the placement with which the ring began, on every node and at any time.
 */
import { type Domains, domainsOf } from '../placement/domains.ts';
import { replicasAt } from '../placement/moves.ts';
import { planReplicas } from '../placement/plan.ts';
import type { Topology } from '../topology/topology.ts';

/** With fewer copies, one that is down leaves no leader to fill a spare. */
export const LEAST_COPIES = 3;

export interface ClassHome {
  /** By partition: actor numbers in preference order. */
  readonly replicas: readonly (readonly number[])[];
  readonly domains: Domains;
  /** By actor: its index in `domains.nodes`. Members that may hold no replica are missing. */
  readonly nodeOf: ReadonlyMap<number, number>;
}

/** By the name of the placement class. */
export type HomePlan = ReadonlyMap<string, ClassHome>;

export function homePlanOf(topology: Topology): HomePlan {
  const classes = topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map(() => ({ number: 0, replicas: [] })),
  }));
  const plan = planReplicas({ ...topology, classes });
  return new Map(
    classes.map((placed, at) => {
      const planned = plan.classes[at] as (typeof plan.classes)[0];
      const domains = domainsOf(topology.members, placed);
      const replicas = placed.placements.map((_, partition) => replicasAt(planned, partition));
      return [
        placed.name,
        { replicas, domains, nodeOf: new Map(domains.nodes.map(({ actor }, node) => [actor, node])) },
      ];
    }),
  );
}

/** Documents with the same text have the same home. */
export function homePlanKey({ classes, members, partitionBits }: Topology): string {
  return JSON.stringify([
    members,
    partitionBits,
    classes.map(({ name, copies, copiesByDc }) => [name, copies, copiesByDc]),
  ]);
}

/** Whether the replicas are spread over data centres, racks and hosts as the planner has to spread them. */
export function isSpread({ domains, nodeOf }: ClassHome, actors: readonly number[], without: number): boolean {
  const nodes = actors.filter((actor) => actor !== without).map((actor) => nodeOf.get(actor) ?? -1);
  // Only the domain of the replica that leaves can fall below its bound.
  return [domains.dcOf, domains.rackOf, domains.hostOf].every((domainOf) =>
    actors.every((actor) => {
      const domain = domainOf[nodeOf.get(actor) ?? -1];
      if (domain === undefined) return actor === without;
      const count = nodes.filter((node) => domainOf[node] === domain).length;
      return count >= (domains.low[domain] as number) && count <= (domains.high[domain] as number);
    }),
  );
}

/** Whether any partition could give a replica to a spare. */
export function hasSpares(homePlan: HomePlan): boolean {
  return [...homePlan.values()].some(
    ({ domains }) => domains.replicas >= LEAST_COPIES && domains.nodes.length > domains.replicas,
  );
}
