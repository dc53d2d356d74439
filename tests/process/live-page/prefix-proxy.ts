/** A reverse proxy that serves a node under a path prefix, and answers with an HTML page when it has no node. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';

const PREFIX = '/tools/torc/';

export class PrefixProxy implements Disposable {
  readonly #server = createServer((incoming, outgoing) => this.#pass(incoming, outgoing));
  #target: string | undefined;

  static async start(target: string): Promise<PrefixProxy> {
    const proxy = new PrefixProxy();
    proxy.switchTo(target);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${PREFIX}`;
  }

  /** Closes all connections, and sends later requests to the page at `target`. */
  switchTo(target: string | undefined): void {
    this.#target = target;
    this.#server.closeAllConnections();
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #pass(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { url = '', method, headers } = incoming;
    if (!url.startsWith(PREFIX)) return void outgoing.writeHead(404).end();
    if (this.#target === undefined) return void outgoing.writeHead(502).end('<h1>Bad Gateway</h1>');
    const upstream = request(this.#target + url.slice(PREFIX.length), { method, headers }, (response) => {
      if (outgoing.destroyed) return void response.destroy();
      pipeline(response, outgoing.writeHead(response.statusCode ?? 502, response.headers), () => undefined);
    });
    incoming.pipe(upstream).on('error', () => outgoing.destroy());
  }
}
