/**
 * The number of the protocol between members. Release 0.N speaks protocol N, and accepts the peers whose number differs
 * from its own by at most one. Code for a lower number than `MIN_PROTOCOL` can therefore be deleted.
 *
 * The number travels as the name `protocol=N` in the feature list of a handshake or a join request.
 */

export const PROTOCOL = 7;
export const MIN_PROTOCOL: number = PROTOCOL - 1;

const PREFIX = 'protocol=';

/** Stands for all releases up to 0.5, which announce no number. */
export const UNNUMBERED_PROTOCOL = 5;

/** The features with which a node announces its protocol. */
export function protocolFeatures(protocol: number = PROTOCOL): string[] {
  return [`${PREFIX}${protocol}`];
}

export function announcesProtocol(features: readonly string[]): boolean {
  return features.some(isProtocolFeature);
}

/** The protocol of the node that announced these features. */
export function protocolOf(features: readonly string[]): number {
  const announced = features.find(isProtocolFeature);
  return announced === undefined ? UNNUMBERED_PROTOCOL : Number(announced.slice(PREFIX.length));
}

function releaseOf(protocol: number): string {
  return `0.${protocol}${protocol === UNNUMBERED_PROTOCOL ? ' or older' : ''}`;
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
  const fact = `release ${releaseOf(peer.protocol)} on ${peer.name} is incompatible with release ${releaseOf(own.protocol)} on ${own.name}`;
  if (areCompatible(peer.protocol, own.protocol))
    return `${fact}, because the ring uses a newer format: upgrade the older node`;
  const newer = releaseOf(Math.max(peer.protocol, own.protocol));
  return `${fact}: upgrade the ring one release at a time, or stop all nodes and start them all with release ${newer}`;
}

function isProtocolFeature(feature: string): boolean {
  return /^protocol=\d{1,6}$/.test(feature);
}
