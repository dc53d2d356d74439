/** Derives a node's listen addresses and advertised address from its settings. */
import type { AdvertisedAddress, MemberAddress } from '@torc/base/address';
import { isWildcardAddress } from '../net/endpoint.ts';
import { isLoopback } from '../net/loopback.ts';
import { PeerListError } from './peer-list.ts';

export interface AddressOptions {
  /** The default host, used if neither `bind` nor `advertise` is set. */
  readonly host: string;
  /** The addresses to listen on. Without it a member listens on the address that it advertises. */
  readonly bind?: readonly string[];
  readonly advertise?: AdvertisedAddress;
}

export interface OwnAddress {
  readonly bind: readonly string[];
  /** The client port to listen on. Like `peerPort`, it may differ from the advertised port. */
  readonly port: number;
  readonly peerPort: number;
  readonly advertised: MemberAddress;
}

/**
 * Computes the node's listen addresses and advertised address. The node listens on the ports in `usual`. The host in
 * `usual` is the default, used when `advertise` gives no host.
 */
export function ownAddress({ bind, advertise }: AddressOptions, usual: MemberAddress): OwnAddress {
  const { host, respPort, peerPort } = { ...usual, ...advertise };
  // If the advertised address is a loopback address, listen on it in addition to `bind`, because peers on this machine
  // connect to it.
  const isBound = bind !== undefined && (!isLoopback(host) || bind.some(isWildcardAddress));
  return {
    bind: isBound ? bind : [...new Set([...(bind ?? []), host])],
    port: usual.respPort,
    peerPort: usual.peerPort,
    advertised: { host, respPort, peerPort },
  };
}

/**
 * Returns the host that a bootstrapping or joining node advertises to other nodes. `known` is this node's host in its
 * stored member list, if there is such a list. Throws a `PeerListError` if the result would be a wildcard address.
 */
export function hostToAdvertise({ host, bind, advertise }: AddressOptions, known?: string): string {
  const named = advertise?.host ?? bind?.find((one) => !isLoopback(one)) ?? bind?.[0] ?? known ?? host;
  if (!isWildcardAddress(named)) return named;
  throw new PeerListError(
    `--bind ${named} is a wildcard address that other nodes cannot connect to: add --advertise HOST`,
  );
}
