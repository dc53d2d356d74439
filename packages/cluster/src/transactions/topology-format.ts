/** The topology edit that allows commands across slots (`docs/internals/transactions.md`). */
import { withTargetPlacement } from '../placement/target-placement.ts';
import { MIN_FORMAT_FOR_TRANSACTIONS, type Topology } from '../topology/topology.ts';

export function allowsTransactions({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= MIN_FORMAT_FOR_TRANSACTIONS;
}

/** The epoch is unchanged. */
export function withTransactions(topology: Topology): Topology {
  if (allowsTransactions(topology)) return topology;
  return { ...withTargetPlacement(topology), formatNumber: MIN_FORMAT_FOR_TRANSACTIONS, allowsCollections: true };
}
