/**
 * Keeps web pages of other origins from using the node through a visitor's browser, even on loopback without a
 * password.
 *
 * 1. A browser names the page in `Origin` on every request that can write or whose response a script can read. It must
 *    equal `Host`.
 * 2. Images and scripts are requested without `Origin`, but with `Sec-Fetch-Site`. Another site may only link to `/`.
 * 3. A page can point its own DNS name at the node, and is then of the same origin (DNS rebinding). `Host` must
 *    therefore be an IP address, `localhost` or a name that the operator has configured.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { normalizeHost } from '../net/endpoint.ts';
import { HttpError } from './http-error.ts';

export class OriginGuard {
  readonly #names: ReadonlySet<string>;
  /** The last `Host` that passed, which nearly every request repeats. */
  #knownHost = 'localhost';

  /** `names` are in lower case. */
  constructor(names: readonly string[]) {
    this.#names = new Set(['localhost', ...names]);
  }

  /** Throws an `HttpError` if the request must not be served. */
  check({ headers, method, url = '' }: Pick<IncomingMessage, 'headers' | 'method' | 'url'>): void {
    const { host = '', origin, 'sec-fetch-site': site = 'none' } = headers;
    if (host !== this.#knownHost) this.#checkHost(host);
    const isOwnOrigin = origin === undefined || origin === `http://${host}` || origin === `https://${host}`;
    const isOwnSite = site === 'none' || site === 'same-origin';
    if (isOwnOrigin && (isOwnSite || (method === 'GET' && /^\/(\?|$)/.test(url) && isLink(headers)))) return;
    throw new HttpError('ORIGIN', 'web pages of other origins may not use this node: send the request from a server');
  }

  #checkHost(host: string): void {
    const name = normalizeHost(host.replace(/:\d{1,5}$/, ''));
    if (name === undefined || (isIP(name) === 0 && !this.#names.has(name))) {
      throw new HttpError(
        'HOST',
        'this node does not know the name in the Host header: use its IP address, or add the name to --http-hosts',
      );
    }
    this.#knownHost = host;
  }
}

/** Whether the request opens a page in a window of its own, instead of in a frame. */
function isLink(headers: IncomingMessage['headers']): boolean {
  return headers['sec-fetch-dest'] === 'document';
}
