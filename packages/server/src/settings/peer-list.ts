/**
 * Parses the list of ring members, such as `n1=127.0.0.1:17379,n2=127.0.0.1:17380/rack=r2`. Every member is started
 * with this list. An entry consists of a node name, the address of the node's peer port, and optional attributes, each
 * after a slash. The order of entries is irrelevant.
 */
import { createHash, randomBytes } from 'node:crypto';
import { type MemberAddress, endpointText } from '@torc/base/address';
import { DEFAULT_BUCKETS, type Bucket } from '@torc/node/bucket';
import type { EnrolOptions } from '@torc/ring/membership/enrol';
import type { InitialShardingLayouts } from '@torc/ring/membership/initial-sharding-layouts';
import { DEFAULT_DC, DEFAULT_RACK } from '@torc/ring/membership/first-topology';
import {
  DEFAULT_REPLICAS,
  formatReplicationFactor,
  isDefaultReplicationFactor,
  type ReplicationFactor,
} from '@torc/ring/membership/initial-replicas';
import { normalizeHost, isWildcardAddress } from '../net/endpoint.ts';

export { DEFAULT_PARTITION_COUNT } from '@torc/ring/membership/first-topology';

/** The default distance from the RESP port to the peer port. */
export const PEER_PORT_OFFSET = 10_000;

export const MAX_MEMBERS = 64;
export const MEMBER_NAME_PATTERN: RegExp = /^[A-Za-z0-9][\w.-]{0,63}$/;
const ENTRY = /^([^=/]+)=(\[[^\]]+\]|[^:/]+):(\d{1,5})((?:\/[a-z]+=[^/]+)*)$/;

export interface PeerListEntry extends MemberAddress {
  readonly node: string;
  readonly dc: string;
  readonly rack: string;
  readonly hostLabel: string;
  readonly weight: number;
}

/** An invalid member list. The message describes the valid form. */
export class PeerListError extends Error {
  override readonly name = 'PeerListError';
}

/**
 * Parses a comma-separated member list, and returns the members sorted by name. Throws a `PeerListError` if it is
 * invalid.
 */
export function parsePeerList(text: string): readonly PeerListEntry[] {
  return validateMemberList(text.split(',').map(parseMember));
}

/** Checks for duplicate names and ports, and returns the members sorted by name. Throws a `PeerListError`. */
export function validateMemberList(list: readonly PeerListEntry[]): readonly PeerListEntry[] {
  const members = [...list].sort((a, b) => (a.node < b.node ? -1 : 1));
  if (members.length > MAX_MEMBERS)
    throw new PeerListError(`the list has ${members.length} members; the maximum is ${MAX_MEMBERS}`);
  const taken = new Map<string, string>();
  for (const { node, host, peerPort, respPort } of members) {
    for (const what of [`the name ${node}`, `port ${peerPort} of ${host}`, `port ${respPort} of ${host}`]) {
      const other = taken.get(what);
      if (other !== undefined) throw new PeerListError(`${other} and ${node} both have ${what}`);
      taken.set(what, node);
    }
  }
  return members;
}

/**
 * The settings with which a new ring is created. They have no effect on an existing ring. Without layouts, all
 * databases are sharded.
 */
export interface RingCreationSettings extends Partial<InitialShardingLayouts> {
  /** The names and conflict rules of the databases. Default: `DEFAULT_BUCKETS`. */
  readonly buckets?: readonly Bucket[];
  /** The partition count, if lower than the default. Must be a power of two. */
  readonly partitions?: number;
  readonly replicas?: ReplicationFactor | undefined;
}

export interface MemberSettings extends RingCreationSettings {
  readonly node: string;
  /**
   * The members with which the ring was created, as returned by `parsePeerList`. Members that were added later are not
   * listed here; they are recorded in the ring's topology.
   */
  readonly members: readonly PeerListEntry[];
  /** Whether this node may create a new cluster if its data directory has never been used. */
  readonly mayFound: boolean;
}

/**
 * Builds the membership that this node expects its data directory to have. `enrol` stores it in a new directory, or
 * compares it with an existing one.
 *
 * The cluster id is a hash of the member list, plus any settings that differ from the default. Nodes that were
 * configured differently therefore get different ids, and cannot form one cluster.
 */
export function membershipFromPeerList(
  list: readonly PeerListEntry[],
  node: string,
  mayFound: boolean,
  {
    buckets = DEFAULT_BUCKETS,
    partitions,
    replicas = DEFAULT_REPLICAS,
    unsharded = [],
    hasGrowthLabel = false,
  }: RingCreationSettings = {},
): EnrolOptions {
  const others = [
    bucketText(buckets),
    partitions === undefined ? '' : `partitions=${partitions}`,
    unsharded.length === 0 ? '' : `unsharded=${unsharded.join()}`,
    hasGrowthLabel ? 'shard-on-growth' : '',
    isDefaultReplicationFactor(replicas) ? '' : `replicas=${formatReplicationFactor(replicas)}`,
  ];
  const text = [...list.map(memberText), ...others.filter((other) => other !== '')].join('\n');
  return {
    buckets,
    replicas,
    unsharded,
    hasGrowthLabel,
    ...(partitions !== undefined && { partitionBits: Math.log2(partitions) }),
    node,
    mayFound,
    clusterId: `torc-${createHash('sha256').update(text).digest('hex').slice(0, 16)}`,
    members: list.map(({ node: id, dc, rack, hostLabel, weight }) => ({ id, host: hostLabel, rack, dc, weight })),
  };
}

/** Returns the id for a ring whose first topology is computed by one node only. */
export function randomClusterId(): string {
  return `torc-${randomBytes(8).toString('hex')}`;
}

/** The canonical text of a member, with all defaults written out. `parseMember` reads it. */
export function memberText({ node, host, peerPort, respPort, dc, rack, hostLabel, weight }: PeerListEntry): string {
  return `${node}=${endpointText({ host, port: peerPort })}/resp=${respPort}/dc=${dc}/rack=${rack}/host=${hostLabel}/weight=${weight}`;
}

/** Parses one entry of a list. Throws a `PeerListError`. */
export function parseMember(text: string): PeerListEntry {
  const [, node = '', typed = '', port = '', rest = ''] = ENTRY.exec(text.trim()) ?? [];
  if (!MEMBER_NAME_PATTERN.test(node)) {
    throw new PeerListError(`invalid member "${text}": use name=host:port, as in n1=127.0.0.1:17379`);
  }
  const host = normalizeHost(typed);
  if (host === undefined || isWildcardAddress(host)) {
    throw new PeerListError(
      `invalid host "${typed}" for ${node}: use a name or address that the other members can reach`,
    );
  }
  const attributes = new Map(
    rest
      .split('/')
      .slice(1)
      .map((pair) => pair.split('=') as [string, string]),
  );
  const take = (name: string, otherwise: string): string => {
    const value = attributes.get(name);
    attributes.delete(name);
    if (value === undefined) return otherwise;
    if (!MEMBER_NAME_PATTERN.test(value)) throw new PeerListError(`invalid ${name} "${value}" for ${node}`);
    return value;
  };
  const peerPort = parsePort(port, node);
  const member = {
    node,
    host,
    peerPort,
    respPort: parsePort(take('resp', String(peerPort - PEER_PORT_OFFSET)), node),
    dc: take('dc', DEFAULT_DC),
    rack: take('rack', DEFAULT_RACK),
    hostLabel: take('host', node),
    weight: parseWeight(take('weight', '1'), node),
  };
  const [unknown] = attributes.keys();
  if (unknown !== undefined) {
    throw new PeerListError(`unknown attribute "${unknown}" for ${node}: use resp, dc, rack, host or weight`);
  }
  return member;
}

function parsePort(text: string, node: string): number {
  const port = Number(text);
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) return port;
  throw new PeerListError(
    `invalid port ${text} for ${node}: ports range from 1 to 65535, and the RESP port is the peer port minus ${PEER_PORT_OFFSET} unless /resp= is given`,
  );
}

function parseWeight(text: string, node: string): number {
  const weight = Number(text);
  if (/^\d{1,5}$/.test(text) && weight >= 1 && weight <= 65_535) return weight;
  throw new PeerListError(`invalid weight ${text} for ${node}: use an integer from 1 to 65535`);
}

/** Formats, in canonical form, the databases whose name or conflict rule differs from the default. */
function bucketText(buckets: readonly Bucket[]): string {
  return buckets
    .filter(
      ({ name, db, conflict }) => name !== DEFAULT_BUCKETS[db]?.name || conflict !== DEFAULT_BUCKETS[db]?.conflict,
    )
    .map(({ name, db, conflict }) => `${name}@${db}:${conflict}`)
    .join(',');
}
