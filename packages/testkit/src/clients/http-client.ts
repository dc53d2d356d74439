/** An HTTP client for tests. Unlike `fetch`, it sends paths and headers exactly as given, on one connection. */
import { once } from 'node:events';
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { Agent as TlsAgent, type AgentOptions, request as tlsRequest } from 'node:https';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';

export type HeaderFields = Readonly<Record<string, string>>;

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** The parsed body, if it is JSON. */
  readonly json: unknown;
  /** The status, followed by the error code if there is one, as in `404 NOTFOUND`. */
  readonly outcome: string;
}

export class HttpClient implements Disposable {
  readonly #port: number;
  readonly #agent: Agent;

  constructor(port: number, tls?: AgentOptions) {
    const options = { keepAlive: true, maxSockets: 1 };
    this.#port = port;
    this.#agent = tls === undefined ? new Agent(options) : new TlsAgent({ ...options, ...tls });
  }

  async send(
    method: string,
    path: string,
    headers: HeaderFields = {},
    body?: string | Uint8Array,
  ): Promise<HttpAnswer> {
    const options = { host: '127.0.0.1', port: this.#port, agent: this.#agent, method, path, headers };
    const sent = (this.#agent instanceof TlsAgent ? tlsRequest : request)(options);
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    const bytes = await buffer(response);
    const text = bytes.toString();
    const status = response.statusCode ?? 0;
    const isJson = response.headers['content-type'] === 'application/json' && text !== '';
    const json: unknown = isJson ? JSON.parse(text) : undefined;
    const outcome = status >= 400 && isJson ? `${status} ${(json as { code: string }).code}` : String(status);
    return { status, headers: response.headers, bytes, text, json, outcome };
  }

  get(path: string, headers?: HeaderFields): Promise<HttpAnswer> {
    return this.send('GET', path, headers);
  }

  put(path: string, body: string | Uint8Array, headers?: HeaderFields): Promise<HttpAnswer> {
    return this.send('PUT', path, headers, body);
  }

  post(path: string, body: unknown, headers?: HeaderFields): Promise<HttpAnswer> {
    return this.send('POST', path, headers, JSON.stringify(body));
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}

/** Parses the HTTP port from a node's output. */
export function httpPortOf({ output }: { readonly output: string }): number {
  return Number(/^torc http \S+:(\d+)\/$/m.exec(output)?.[1]);
}

/** Writes raw bytes to a new connection, and resolves with all that the server sends until it closes the connection. */
export async function exchangeRaw(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  let received = '';
  socket.on('data', (chunk: Buffer) => (received += chunk.toString('latin1')));
  socket.on('error', () => {});
  socket.write(text, 'latin1');
  await new Promise((resolve) => socket.once('close', resolve));
  return received;
}
