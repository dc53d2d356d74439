/** The replication factor (Dynamo's N) as operators write it: `5`, or `east=3,west=2` for a count per data centre. */
import { isValidName, TOPOLOGY_LIMITS } from './limits.ts';
import { type DcReplicaCount, type PlacementClass, type Topology, TopologyError } from './topology.ts';

export type ReplicationFactor = Pick<PlacementClass, 'replicaCount' | 'replicaCountByDc'>;

export const DEFAULT_REPLICAS: ReplicationFactor = { replicaCount: 3, replicaCountByDc: [] };

const MAX_COUNT = TOPOLOGY_LIMITS.replicationFactor;
const EXPECTED = `expected a number from 1 to ${MAX_COUNT}, or one for each data centre, such as east=3,west=2`;

/** Throws a `TopologyError` that says what was expected. The caller adds the input and where it came from. */
export function parseReplicationFactor(text: string): ReplicationFactor {
  if (!text.includes('=')) return { replicaCount: parseCount(text), replicaCountByDc: [] };
  const replicaCountByDc = text
    .split(',')
    .map(parseDcCount)
    .sort((a, b) => (a.dc < b.dc ? -1 : 1));
  const repeated = replicaCountByDc.find(({ dc }, at) => dc === replicaCountByDc[at + 1]?.dc);
  if (repeated !== undefined)
    throw new TopologyError(`expected each data centre once, but ${repeated.dc} is listed more often`);
  const replicaCount = replicaCountByDc.reduce((sum, one) => sum + one.replicaCount, 0);
  if (replicaCount > MAX_COUNT)
    throw new TopologyError(`expected at most ${MAX_COUNT} replicas in total, but these add up to ${replicaCount}`);
  return { replicaCount, replicaCountByDc };
}

/** The inverse of {@link parseReplicationFactor}. Equal factors have equal texts. */
export function formatReplicationFactor({ replicaCount, replicaCountByDc }: ReplicationFactor): string {
  if (replicaCountByDc.length === 0) return String(replicaCount);
  return replicaCountByDc.map((one) => `${one.dc}=${one.replicaCount}`).join(',');
}

/** The ring's replication factor, which sharded and unsharded databases share. */
export function replicationFactorOf({ classes }: Pick<Topology, 'classes'>): ReplicationFactor {
  const { replicaCount, replicaCountByDc } = classes[0] ?? DEFAULT_REPLICAS;
  return { replicaCount, replicaCountByDc };
}

function parseDcCount(text: string): DcReplicaCount {
  const separator = text.lastIndexOf('=');
  const dc = text.slice(0, separator).trim();
  if (separator < 0 || !isValidName(dc)) throw new TopologyError(EXPECTED);
  return { dc, replicaCount: parseCount(text.slice(separator + 1)) };
}

function parseCount(text: string): number {
  const count = /^\d+$/.test(text.trim()) ? Number(text) : 0;
  if (count < 1 || count > MAX_COUNT) throw new TopologyError(EXPECTED);
  return count;
}

/**
 * Whether a sharded database would use more of these members than an unsharded one. With counts per data centre, each
 * is judged alone, and members elsewhere store nothing.
 */
export function hasMoreMembersThanReplicas(
  members: readonly { readonly dc: string }[],
  { replicaCount, replicaCountByDc }: ReplicationFactor,
): boolean {
  if (replicaCountByDc.length === 0) return members.length > replicaCount;
  return replicaCountByDc.some((one) => members.filter(({ dc }) => dc === one.dc).length > one.replicaCount);
}
