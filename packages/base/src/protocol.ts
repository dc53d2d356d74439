/**
 * The number of the protocol between members. Release 0.N speaks protocol N, and accepts the peers whose number differs
 * from its own by at most one. Code for a lower number than `MIN_PROTOCOL` can therefore be deleted.
 *
 * The number travels as the name `protocol=N` in the feature list of a handshake or a join request, because release 0.5
 * accepts no further field there. Releases up to 0.5 sent no number, and are recognised by the names that they added.
 */

export const PROTOCOL = 7;
export const MIN_PROTOCOL: number = PROTOCOL - 1;

const PREFIX = 'protocol=';

/** For each release from 0.1 to 0.5, a name that it was the first to announce. */
const FIRST_ANNOUNCED = ['leaders', 'collections', 'eviction', 'transactions', 'roles'];

/** A ring of release 0.5 or earlier would turn these features off for a member that was upgraded by mistake. */
const NAMES_OF_RELEASE_0_5 = `leaders time databases conditions pubsub scripts collections redis-8-commands busy-notices
  uses use-counts whole-database layout-changes selective-switches pipelines tracking sentinel roles eviction
  replication-changes transactions`.split(/\s+/);

/** The features with which a node announces its protocol. */
export function protocolFeatures(protocol: number = PROTOCOL): string[] {
  return [`${PREFIX}${protocol}`, ...NAMES_OF_RELEASE_0_5];
}

export function announcesProtocol(features: readonly string[]): boolean {
  return features.some(isProtocolFeature);
}

/** The protocol of the node that announced these features. */
export function protocolOf(features: readonly string[]): number {
  const announced = features.find(isProtocolFeature);
  if (announced !== undefined) return Number(announced.slice(PREFIX.length));
  return FIRST_ANNOUNCED.findLastIndex((feature) => features.includes(feature)) + 1;
}

function releaseOf(protocol: number): string {
  return `0.${protocol}`;
}

export function areCompatible(a: number, b: number): boolean {
  return Math.abs(a - b) <= 1;
}

/** Names one or more nodes, and their protocol. */
export interface ProtocolUser {
  readonly name: string;
  readonly protocol: number;
}

/** Explains why two nodes refuse each other, and how to upgrade their ring. */
export function incompatibilityText(peer: ProtocolUser, own: ProtocolUser): string {
  const [older, newer] = [Math.min(peer.protocol, own.protocol), Math.max(peer.protocol, own.protocol)];
  const fact = `release ${releaseOf(peer.protocol)} on ${peer.name} is incompatible with release ${releaseOf(own.protocol)} on ${own.name}`;
  const fullStop = `stop all nodes and start them all with release ${releaseOf(newer)}`;
  if (areCompatible(older, newer)) return `${fact}, because the ring uses a newer format: upgrade the older node`;
  // Release 0.0 has no leaders, and works with no other. Release 0.5 still accepts all releases from 0.1.
  if (older === 0) return `${fact}: ${fullStop}`;
  const first = Math.max(older + 1, FIRST_ANNOUNCED.length);
  const steps = first < newer - 1 ? `each release from ${releaseOf(first)} to` : 'release';
  return `${fact}: upgrade the ring node by node through ${steps} ${releaseOf(newer - 1)}, or ${fullStop}`;
}

function isProtocolFeature(feature: string): boolean {
  return /^protocol=\d{1,6}$/.test(feature);
}
