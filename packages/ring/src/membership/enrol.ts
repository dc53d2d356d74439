/**
 * Checks a data directory before the engine is opened: it belongs to a returning member, is initialized for a new
 * member, or is rejected.
 *
 * 1. The topology is made durable before the identity. So a directory with an identity but no topology is damaged,
 *    while one with a topology but no identity was only partly initialized, and is initialized again. A sole
 *    founder keeps that topology, because its next start may not know the options that the ring was created with.
 * 2. The boot number is durably incremented before the node contacts any peer.
 */
import { type Advice, SERVER_ADVICE } from '@torc/base/advice';
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { decodeTopology, encodeTopology } from '@torc/cluster/topology/codec';
import { hasUnshardedPlacementClass } from '@torc/cluster/topology/database-layout';
import type { NewMember } from '@torc/cluster/topology/edits';
import { allowsMembershipChanges, memberOf, TopologyError, type Topology } from '@torc/cluster/topology/topology';
import { logSegmentNumbers, manifestNumbers } from '@torc/storage/commit-log/names';
import type { Bucket } from '@torc/node/bucket';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { parentOf } from '@torc/base/ports/disk-path';
import { LOST_WRITES_FILE, OWN_BOOT_HISTORY_FILE } from './cluster-files.ts';
import { type ReplicationFactor, unknownDcProblem } from './initial-replicas.ts';
import type { InitialShardingLayouts } from './initial-sharding-layouts.ts';
import { firstTopology, NEW_RING_NOTE } from './first-topology.ts';
import { IDENTITY_FILE, readIdentity, writeIdentity, type DirectoryIdentity } from './identity-file.ts';
import { readTopology, TOPOLOGY_FILE } from './topology-file.ts';

/** The data directory cannot be used as requested. The message explains why, and what to do. */
export class MembershipError extends Error {
  override readonly name = 'MembershipError';
}

/**
 * Advice on how a removed node can rejoin. Restarting it with its original flags does not work: it would bootstrap
 * again, and the ring would reject it again.
 */
export function rejoinAdvice(keepsWrites: boolean): string {
  const data = keepsWrites
    ? `keep its directory until you have reviewed ${LOST_WRITES_FILE}, which has acknowledged writes that the ring may lack`
    : 'its data is no longer needed, so you can delete its directory';
  return `${data}. To add it again, start it on an empty directory with --join HOST:PORT of a member, instead of --bootstrap, --expect and --peers`;
}

/** The layouts apply only if a new cluster is formed. Without them, all databases are sharded. */
export interface EnrolOptions extends Partial<InitialShardingLayouts> {
  /** The name of the starting node. */
  readonly node: string;
  /** All members, this one included. */
  readonly members: readonly NewMember[];
  /** The id to use if a new cluster is created. */
  readonly clusterId: string;
  /** A precomputed result of `firstTopology`, which nodes in one process can share. */
  readonly first?: Topology;
  /**
   * Whether a data directory that is not in use yet may be initialized as a member's. If false, such a directory is
   * rejected.
   */
  readonly mayFound: boolean;
  /** Whether a single-member ring may be created from the data of a standalone node. */
  readonly keepsData?: boolean;
  /** The databases to create if a new cluster is formed. Default: `DEFAULT_BUCKETS`. */
  readonly buckets?: readonly Bucket[];
  readonly partitionBits?: number;
  readonly replicas?: ReplicationFactor | undefined;
  /** Default: `SERVER_ADVICE`. */
  readonly advice?: Advice;
}

export interface EnrolResult {
  readonly identity: DirectoryIdentity;
  readonly topology: Topology;
}

export async function enrolDataDirectory(disk: Disk, expected: EnrolOptions): Promise<EnrolResult> {
  const found = identityOf(disk);
  return found === undefined ? enrolNew(disk, expected) : enrolReturning(disk, expected, found);
}

/**
 * Stores the topology that a later `enrolDataDirectory` with `keepsData` will use. The directory remains that of a
 * standalone node. Does nothing if it is already enrolled.
 */
export async function storeFirstTopology(disk: Disk, expected: EnrolOptions): Promise<void> {
  if (identityOf(disk) !== undefined) return;
  await replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(bootstrapTopology(expected)));
}

/** Initializes an unused directory for a node that a ring has admitted. `admission.topology` is encoded. */
export async function enrolAdmittedNode(
  disk: Disk,
  node: string,
  admission: { readonly actor: number; readonly topology: Uint8Array },
): Promise<EnrolResult> {
  const first = decodeTopology(admission.topology);
  if (memberOf(first, admission.actor)?.id !== node) throw new MembershipError(`the ring has not admitted ${node}`);
  return enrolNew(disk, { node, members: [], clusterId: first.clusterId, first, mayFound: true });
}

/** Throws if the stored topology shows that the node was removed from its ring. */
export function requireNotRemovedFromRing(disk: Disk): void {
  const found = identityOf(disk);
  const topology = found && readTopology(disk);
  if (found === undefined || topology?.clusterId !== found.clusterId || !allowsMembershipChanges(topology)) return;
  if (memberOf(topology, found.actor) !== undefined) return;
  const advice = rejoinAdvice(
    disk.list(parentOf(LOST_WRITES_FILE)).some((name) => LOST_WRITES_FILE.endsWith(`/${name}`)),
  );
  throw new MembershipError(`${found.node} was removed from cluster ${found.clusterId}: ${advice}`);
}

/**
 * Reads the data directory's identity file. Returns `undefined` if the directory belongs to no cluster. Throws if the
 * file is missing although a cluster member has used the directory.
 */
export function identityOf(disk: Disk): DirectoryIdentity | undefined {
  const found = readIdentity(disk);
  if (found === undefined && readSmallFile(disk, OWN_BOOT_HISTORY_FILE, 1) !== undefined) {
    throw new DamageError(IDENTITY_FILE, 0, 'the file is missing, although a cluster member has used this directory');
  }
  return found;
}

/** Reads the topology of a directory that has an identity. Throws a `DamageError` if it is invalid or missing. */
export function readMemberTopology(disk: Disk): Topology {
  const topology = readTopology(disk);
  if (topology !== undefined) return topology;
  throw new DamageError(
    TOPOLOGY_FILE,
    0,
    'the topology file is missing, although the identity file shows that this node is a member',
  );
}

/** Throws if the directory belongs to a cluster. Used when starting a standalone node. */
export function requireStandaloneDirectory(disk: Disk, advice: Advice = SERVER_ADVICE): void {
  const found = identityOf(disk);
  if (found === undefined) return;
  const flags = 'its original options, that is, with --join, with --bootstrap and --expect, or with --node and --peers';
  throw new MembershipError(
    `the directory belongs to node ${found.node} of cluster ${found.clusterId}: ${advice.memberDirectory(flags)}`,
  );
}

/** Throws if the directory cannot be used for a new member, because it belongs to one already or holds data. */
export function requireUnusedDataDirectory(disk: Disk): void {
  const found = identityOf(disk);
  if (found !== undefined) {
    throw new MembershipError(
      `the directory belongs to node ${found.node} of cluster ${found.clusterId}, which was created from a member list: start it with --node and --peers`,
    );
  }
  const names = disk.list('');
  if (manifestNumbers(names).length === 0 && logSegmentNumbers(names).length === 0) return;
  throw new MembershipError('the directory holds the data of a standalone node: a new member needs an empty directory');
}

async function enrolNew(disk: Disk, expected: EnrolOptions): Promise<EnrolResult> {
  const { node, clusterId, first, mayFound, keepsData = false } = expected;
  if (!mayFound) {
    throw new MembershipError(
      'the directory belongs to no cluster: use --bootstrap to create a new cluster, or --join instead of --peers if this member has lost its disk',
    );
  }
  const stored = keepsData ? storedFirstTopology(disk, node) : undefined;
  const topology = stored ?? first ?? bootstrapTopology(expected);
  if (!keepsData || topology.members.length > 1) requireUnusedDataDirectory(disk);
  const member = topology.members.find(({ id }) => id === node);
  if (member === undefined) throw new MembershipError(`the list of members does not include this node, ${node}`);
  const identity = { clusterId: stored?.clusterId ?? clusterId, node, actor: member.actor, boot: 1 };
  await replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(topology));
  await writeIdentity(disk, identity);
  return { identity, topology };
}

/** Ignores a file that is damaged or describes another ring: nothing depends on it before the identity is written. */
function storedFirstTopology(disk: Disk, node: string): Topology | undefined {
  try {
    const stored = readTopology(disk);
    return stored?.members.every(({ id }) => id === node) === true ? stored : undefined;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return undefined;
  }
}

function bootstrapTopology(expected: EnrolOptions): Topology {
  const problem = unknownDcProblem(expected.members, expected.replicas);
  if (problem !== undefined) throw new MembershipError(`cannot create the cluster: ${problem}`);
  try {
    return firstTopology(expected.clusterId, expected.members, expected);
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    throw new MembershipError(`cannot create the cluster: ${error.message}`);
  }
}

async function enrolReturning(
  disk: Disk,
  { node, members, advice = SERVER_ADVICE }: EnrolOptions,
  found: DirectoryIdentity,
): Promise<EnrolResult> {
  if (found.node !== node) {
    throw new MembershipError(`the directory belongs to node ${found.node}, not to ${node}: ${advice.wrongMember}`);
  }
  const topology = readMemberTopology(disk);
  requireNotRemovedFromRing(disk);
  const known = topology.members.find(({ actor }) => actor === found.actor);
  if (topology.clusterId !== found.clusterId || known?.id !== node) {
    throw new DamageError(TOPOLOGY_FILE, 0, `the file does not belong to node ${node} of cluster ${found.clusterId}`);
  }
  const [named, stored] = [members, topology.members].map((list) =>
    list
      .map(({ id }) => id)
      .sort()
      .join(', '),
  );
  if (named !== stored && !mayHaveOtherMembers(topology)) {
    throw new MembershipError(
      `the given member list is ${String(named)}, but the members of the cluster are ${String(stored)}`,
    );
  }
  const identity = { ...found, boot: found.boot + 1 };
  await writeIdentity(disk, identity);
  return { identity, topology };
}

/** Whether members may have joined or left since the ring was created. */
function mayHaveOtherMembers(topology: Topology): boolean {
  const { changes = [] } = topology;
  if (changes.length > 0) return !changes.every(({ log }) => log.some(({ text }) => text === NEW_RING_NOTE));
  // A ring with unsharded databases has a format that allows changes from the start.
  return allowsMembershipChanges(topology) && !hasUnshardedPlacementClass(topology);
}
