/**
 * Sends one HTTP request to an object store or a token service, and reads the whole reply. It replaces the SDK's
 * transport, whose timeout ends when the response headers arrive, so that a download could hang forever.
 */
import { lookup } from 'node:dns';
import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import type { LookupFunction } from 'node:net';
import { Readable } from 'node:stream';
import { errorCodeOf } from '@torc/server/process/error-code';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { disableBuiltInProxy, proxyFor, type ProxySettings, requestToProxy } from './proxy.ts';
import { errorKindOf, S3Error } from './s3-error.ts';

export const IDLE_TIMEOUT_MS = 30_000;
const CONNECT_TIMEOUT_MS = 10_000;
/** The body is written in chunks of this size. Each completed write resets the idle timeout of a slow upload. */
const WRITE_BYTES: number = 64 * 1024;

/** Matches the error codes for an untrusted certificate, and for one that does not match the host name. */
const BAD_CERTIFICATE = /CERT|^UNABLE_TO_(GET|VERIFY)_/;

export interface HttpRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port: number | undefined;
  readonly method: string;
  /** URL-encoded, including the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface HttpReply {
  readonly status: number;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface AttemptLimits {
  readonly signal: AbortSignal;
  /** The request fails if no byte is sent or received for this long. */
  readonly idleTimeoutMs: number;
}

type OptionalLimits = { readonly [Name in keyof AttemptLimits]: AttemptLimits[Name] | undefined };

/** Rejects with an `S3Error`. It follows no redirect, because a signature is valid for one URL only. */
export type Transport = (request: HttpRequest, limits: OptionalLimits) => Promise<HttpReply>;

/** `ca` replaces the trusted certificate authorities. A request does not keep the process alive. */
export function createTransport(ca: string | undefined, proxies: ProxySettings): Transport {
  disableBuiltInProxy();
  let tunnels: HttpsProxyAgent<string> | undefined;
  const open = (origin: URL, proxy: URL | undefined, options: RequestOptions): ClientRequest => {
    if (proxy === undefined) return (origin.protocol === 'https:' ? httpsRequest : httpRequest)(origin, options);
    if (origin.protocol !== 'https:')
      return requestToProxy(proxy, { ...options, path: `${origin.origin}${options.path}` });
    tunnels ??= new HttpsProxyAgent(proxy, { keepAlive: true, timeout: CONNECT_TIMEOUT_MS, ca });
    const outgoing = httpsRequest(origin, { ...options, agent: tunnels });
    // The agent would pass the proxy's refusal on as the store's reply.
    return outgoing.on('proxyConnect', ({ statusCode }: { readonly statusCode: number }) => {
      if (statusCode === 200) return;
      const kind = errorKindOf(statusCode, undefined) === 'transient' ? 'no-reply' : 'refused';
      const problem = `the proxy ${proxy.host} answered ${statusCode} for ${origin.host}`;
      outgoing.destroy(new S3Error(kind, `${problem}; check HTTPS_PROXY and NO_PROXY`));
    });
  };
  return async (request, { signal, idleTimeoutMs = IDLE_TIMEOUT_MS }) => {
    const { protocol, hostname, port, method, path, headers, body } = request;
    const origin = new URL(`${protocol}//${hostname}:${port ?? ''}`);
    const proxy = proxyFor(origin, proxies);
    const peer = proxy === undefined ? hostname : `${hostname} through the proxy ${proxy.host}`;
    const outgoing = open(origin, proxy, {
      method,
      path,
      headers,
      signal,
      ca,
      lookup: lookupWithLocalSubdomains,
      timeout: CONNECT_TIMEOUT_MS,
    });
    // Once the socket has connected, this idle timeout replaces the connect timeout.
    outgoing.setTimeout(idleTimeoutMs, () => {
      const problem = outgoing.socket?.connecting
        ? `no connection to ${peer} within ${CONNECT_TIMEOUT_MS / 1000} s`
        : `${peer} was silent for ${idleTimeoutMs / 1000} s`;
      outgoing.destroy(new S3Error('stalled', problem));
    });
    outgoing.on('socket', (socket) => socket.unref());
    Readable.from(piecesOf(body)).pipe(outgoing);
    return replyTo(outgoing).catch((error: unknown) => {
      throw error instanceof S3Error ? error : networkError(peer, error as Error);
    });
  };
}

function replyTo(outgoing: ClientRequest): Promise<HttpReply> {
  return new Promise((resolve, reject) => {
    outgoing.on('error', reject).on('response', (incoming: IncomingMessage) => {
      const chunks: Buffer[] = [];
      incoming.on('error', reject).on('data', (chunk: Buffer) => chunks.push(chunk));
      incoming.on('end', () => {
        const headers = Object.entries(incoming.headers).map(([name, value]) => [name, String(value)] as const);
        resolve({
          status: incoming.statusCode ?? 0,
          headers: Object.fromEntries(headers),
          body: Buffer.concat(chunks),
        });
        // A store may refuse an upload before it has read the body.
        if (!outgoing.writableEnded) outgoing.destroy();
      });
    });
  });
}

function networkError(peer: string, error: Error): S3Error {
  const code = errorCodeOf(error) ?? '';
  // If several addresses were tried, Node.js throws an AggregateError, which has a code but no message.
  const text = `the connection to ${peer} failed: ${error.message.trim() || code}`;
  if (!BAD_CERTIFICATE.test(code)) return new S3Error('no-reply', text);
  return new S3Error('refused', `${text}; check the endpoint, or set AWS_CA_BUNDLE to the file of its authority`);
}

/** Resolves names such as `bucket.localhost` to loopback (RFC 6761). Many system resolvers would query DNS instead. */
const lookupWithLocalSubdomains: LookupFunction = (host, options, callback) =>
  lookup(host.endsWith('.localhost') ? 'localhost' : host, options, callback);

function* piecesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += WRITE_BYTES) yield bytes.subarray(at, at + WRITE_BYTES);
}
