/**
 * Resolves the host names that a node connects to, so that a hanging DNS lookup for one name does not delay others.
 *
 * 1. A name has at most one lookup in flight, however many connections are waiting for it or have timed out.
 * 2. Every connection requests a fresh result, so a host that has moved is found immediately.
 * 3. While DNS is slow or fails, the last known addresses are used. Only "no such name" discards them. A stale address
 *    is harmless, because the handshake verifies the node's name.
 */
import { lookup as systemLookup, type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { callbackify } from 'node:util';
import { errorCodeOf } from '../process/error-code.ts';
import { isLoopback } from './loopback.ts';
import { ResolverProcess } from './resolver-process.ts';

export const STALE_DNS_FALLBACK_DELAY_MS = 250;
export const MAX_CACHED_NAMES = 256;

export interface Resolver {
  /** Resolves to at least one address. Rejects with the code `ENOTFOUND` for a name that does not exist. */
  resolve(host: string): Promise<LookupAddress[]>;
}

export class HostResolver {
  readonly #resolver: Resolver;
  /** The last known addresses of each host name, least recently resolved first. */
  readonly #known = new Map<string, LookupAddress[]>();
  readonly #inFlight = new Map<string, Promise<LookupAddress[]>>();

  constructor(resolver: Resolver) {
    this.#resolver = resolver;
  }

  addressesOf(host: string): Promise<LookupAddress[]> {
    return this.#inFlight.getOrInsertComputed(host, () => this.#beginLookup(host));
  }

  #beginLookup(host: string): Promise<LookupAddress[]> {
    const known = this.#known.get(host);
    return new Promise((resolve, reject) => {
      const timer = known && setTimeout(() => resolve(known), STALE_DNS_FALLBACK_DELAY_MS).unref();
      void this.#refresh(host)
        .finally(() => {
          clearTimeout(timer);
          this.#inFlight.delete(host);
        })
        .then(resolve, reject);
    });
  }

  async #refresh(host: string): Promise<LookupAddress[]> {
    try {
      const addresses = await this.#resolver.resolve(host);
      this.#known.delete(host);
      this.#known.set(host, addresses);
      if (this.#known.size > MAX_CACHED_NAMES) this.#known.delete(this.#known.keys().next().value as string);
      return addresses;
    } catch (error) {
      if (errorCodeOf(error) === 'ENOTFOUND') this.#known.delete(host);
      const known = this.#known.get(host);
      if (known === undefined) throw error;
      return known;
    }
  }
}

/** One instance per process, like the system resolver that it wraps. */
const hostNames = new HostResolver(new ResolverProcess());
const addressesOf = callbackify((host: string) => hostNames.addressesOf(host));

/** The `lookup` option of `net.connect`. The runtime does not call it for IP addresses. */
export const lookupHost: LookupFunction = (host, options, callback) => {
  if (isLoopback(host)) return systemLookup(host, options, callback);
  addressesOf(host, (error: NodeJS.ErrnoException | null, addresses) => {
    if (error !== null || options.all === true) return callback(error, addresses);
    const [{ address, family }] = addresses as [LookupAddress];
    callback(null, address, family);
  });
};
