/** Formats the results of `torc verify` and `torc repair --wait` as text or JSON. */
import { type JsonTextOrHexBytes, toJsonBytes, quoteBytes } from '@torc/server/bytes-text';
import { countWithNounText } from '../table.ts';
import type { PartitionComparison } from './compare-replicas.ts';

/**
 * Maximum keys, and pages, printed per follower and partition. The JSON output has every key that the leader reported.
 */
const SHOWN_KEYS = 5;

type Difference = PartitionComparison['differences'][0];

interface DifferenceJson extends Pick<Difference, 'leader' | 'leaves' | 'pages'> {
  readonly follower: string;
  readonly keys: readonly (Omit<Difference['keys'][0], 'key'> & { readonly key: JsonTextOrHexBytes })[];
}

export type ComparisonJson = ReturnType<typeof countsOf> & {
  /** The partitions that differ, have been repaired, or could not be compared. */
  readonly partitions: readonly (Omit<PartitionComparison, 'differences'> & { differences: DifferenceJson[] })[];
};

export function replicaComparisonJson(results: readonly PartitionComparison[]): ComparisonJson {
  const notable = results.filter(({ verdict, differences }) => verdict !== 'equal' || differences.length > 0);
  const partitions = notable.map(({ differences, ...result }) => ({
    ...result,
    differences: differences.map(({ leader, node: follower, leaves, keys, pages }) => ({
      leader,
      follower,
      leaves,
      keys: keys.map((one) => ({ ...one, key: toJsonBytes(Buffer.from(one.key, 'hex')) })),
      ...(pages && { pages }),
    })),
  }));
  return { ...countsOf(results), partitions };
}

export function replicaComparisonText(results: readonly PartitionComparison[]): string {
  const { equal, repaired, differ, unknown } = countsOf(results);
  const skipped = [...new Set(results.flatMap((result) => result.skipped))];
  const why = skipped.length > 0 ? `${skipped.join(', ')} did not participate` : 'they have no leader';
  const lines = [
    ...results.flatMap((result) => result.differences.flatMap((difference) => differenceLines(result, difference))),
    `${equal} of ${countWithNounText(results.length, 'partition')} are identical on all replicas${repaired > 0 ? `, ${repaired} after a repair` : ''}.`,
    ...(differ > 0 ? [`Partitions that differ: ${differ}. To repair them: torc repair --wait`] : []),
    ...(unknown > 0
      ? [`Partitions not fully compared: ${unknown}, because ${why}. Check torc status, and try again.`]
      : []),
  ];
  return `${lines.join('\n')}\n`;
}

function countsOf(
  results: readonly PartitionComparison[],
): Record<'equal' | 'repaired' | 'differ' | 'unknown', number> {
  const those = (wanted: PartitionComparison['verdict']): PartitionComparison[] =>
    results.filter(({ verdict }) => verdict === wanted);
  return {
    equal: those('equal').length,
    repaired: those('equal').filter(({ differences }) => differences.length > 0).length,
    differ: those('differs').length,
    unknown: those('unknown').length,
  };
}

function differenceLines({ placementClass, partition }: PartitionComparison, difference: Difference): string[] {
  const { leader, node, leaves, keys, pages = [] } = difference;
  const how = { leader: `missing on ${leader}`, follower: `missing on ${node}`, neither: 'different records' };
  return [
    `Partition ${partition}${placementClass === 'default' ? '' : ` (${placementClass})`}: ${node} differs from its leader ${leader} in ${countWithNounText(leaves, 'key range')}`,
    ...keys
      .slice(0, SHOWN_KEYS)
      .map(({ db, key, lacking }) => `  db ${db} ${quoteBytes(Buffer.from(key, 'hex'))}: ${how[lacking]}`),
    ...pages
      .slice(0, SHOWN_KEYS)
      .map(
        ({ db, collection, page, lacking }) => `  db ${db} page ${page} of collection ${collection}: ${how[lacking]}`,
      ),
    ...(Math.max(keys.length, pages.length) > SHOWN_KEYS ? ['  and more: see --json'] : []),
  ];
}
