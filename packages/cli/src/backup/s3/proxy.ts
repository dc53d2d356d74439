/**
 * Reaches an object store through the proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY choose, as the AWS CLI does.
 * Node's own support for proxies has no subnets in NO_PROXY, and needs a scheme in the proxy's URL.
 */
import http, { type ClientRequest, request as httpRequest } from 'node:http';
import https, { request as httpsRequest, type RequestOptions } from 'node:https';
import { BlockList, isIP, isIPv6 } from 'node:net';
import { unescape } from 'node:querystring';
import { S3Error } from './s3-error.ts';

/** The values of the three variables. */
export interface ProxySettings {
  readonly http: string | undefined;
  readonly https: string | undefined;
  readonly exceptions: string | undefined;
}

/**
 * Turns off Node.js's own proxy support (NODE_USE_ENV_PROXY) for `node:http` and `node:https`. It would send requests
 * for the proxy through the proxy again, and reads NO_PROXY differently. The global agents are replaced, because the
 * AWS SDK accepts no other agent for the instance metadata service, whose credentials must not pass through a proxy.
 */
export function disableBuiltInProxy(): void {
  // These are the options of Node.js's global agents.
  const options = { keepAlive: true, timeout: 5000 };
  http.globalAgent = new http.Agent(options);
  https.globalAgent = new https.Agent(options);
}

/** Returns `undefined` for a direct connection. Throws an `S3Error` if the proxy that applies is invalid. */
export function proxyFor(origin: URL, settings: ProxySettings): URL | undefined {
  const [name, text] = origin.protocol === 'https:' ? ['HTTPS_PROXY', settings.https] : ['HTTP_PROXY', settings.http];
  const patterns = settings.exceptions?.toLowerCase().match(/[^\s,]+/g) ?? [];
  if (text === undefined || patterns.some((pattern) => matches(origin, pattern))) return undefined;
  // A password may contain a percent sign that begins no escape.
  const url = (text.includes('://') ? text : `http://${text}`).replaceAll(/%(?![\da-f]{2})/gi, '%25');
  if (/^https?:/i.test(url) && URL.canParse(url)) return new URL(url);
  // The value is not shown, because it may contain a password.
  throw new S3Error('refused', `invalid ${name}: use http://host:port or https://host:port, or set NO_PROXY`);
}

/** Sends a plain request to the proxy, with the login of its URL. `http-proxy-agent` would ignore the timeout. */
export function requestToProxy(proxy: URL, options: RequestOptions): ClientRequest {
  const host = bareHostOf(proxy);
  const send = proxy.protocol === 'https:' ? httpsRequest : httpRequest;
  // Without `servername`, Node.js would compare the proxy's certificate with the Host header, which names the store.
  const request = send({ ...options, host, port: proxy.port, servername: isIP(host) === 0 ? host : '' });
  const login = Buffer.from(unescape(`${proxy.username}:${proxy.password}`)).toString('base64');
  return proxy.username === '' ? request : request.setHeader('proxy-authorization', `Basic ${login}`);
}

/** Returns the host name, without the brackets of an IPv6 address. */
function bareHostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}

/** A pattern is `*`, a subnet, or a host with an optional port. A host includes its subdomains. */
function matches(origin: URL, pattern: string): boolean {
  const host = bareHostOf(origin);
  const [, network, bits] = /^(.+)\/(\d+)$/.exec(pattern) ?? [];
  if (network !== undefined) return isInSubnet(host, network, Number(bits));
  const port = origin.port || (origin.protocol === 'https:' ? '443' : '80');
  const suffix = pattern.replace(/^\*?\.?/, '.');
  const names = [host, origin.hostname, `${origin.hostname}:${port}`];
  return pattern === '*' || names.some((name) => `.${name}`.endsWith(suffix));
}

function isInSubnet(host: string, network: string, bits: number): boolean {
  const [family, maxBits] = isIPv6(host) ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
  if (isIP(host) === 0 || isIP(host) !== isIP(network) || bits > maxBits) return false;
  const subnet = new BlockList();
  subnet.addSubnet(network, bits, family);
  return subnet.check(host, family);
}
