/**
 * The number of the protocol between members. Release 0.N speaks protocol N, and accepts the peers whose number differs
 * from its own by at most one. Code for a lower number than `MIN_PROTOCOL` can therefore be deleted.
 *
 * The number travels as the name `protocol=N` in the feature list of a handshake or a join request, because release 0.5
 * accepts no further field there. Releases up to 0.5 sent no number, and are recognised by the names that they added.
 */

export const PROTOCOL = 6;
export const MIN_PROTOCOL: number = PROTOCOL - 1;

const PREFIX = 'protocol=';

/** For each release from 0.1 to 0.5, a name that it was the first to announce. */
const FIRST_ANNOUNCED = ['leaders', 'collections', 'eviction', 'transactions', 'roles'];

export function protocolFeature(protocol: number): string {
  return `${PREFIX}${protocol}`;
}

/** The protocol of the node that announced these features. */
export function protocolOf(features: readonly string[]): number {
  const announced = features.find((feature) => /^protocol=\d{1,6}$/.test(feature));
  if (announced !== undefined) return Number(announced.slice(PREFIX.length));
  return FIRST_ANNOUNCED.findLastIndex((feature) => features.includes(feature)) + 1;
}

export function releaseOf(protocol: number): string {
  return `0.${protocol}`;
}
