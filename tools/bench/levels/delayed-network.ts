/** The links between the nodes of a ring, through proxies that delay them. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { Worker } from 'node:worker_threads';
import { percentile } from '../statistics.ts';

/** Maps ports to those of their proxies. */
type Routes = Readonly<Record<number, number>>;

const PINGS = 15;

export class DelayedNetwork {
  readonly #thread: Worker;
  readonly #routes: readonly Routes[];
  /** Stands behind the proxies like another node, so that their delay can be measured. */
  readonly #echo: Server;

  private constructor(thread: Worker, routes: readonly Routes[], echo: Server) {
    this.#thread = thread;
    this.#routes = routes;
    this.#echo = echo;
  }

  /** The links have no delay at first. */
  static async between(peerPorts: readonly number[]): Promise<DelayedNetwork> {
    const echo = createServer({ noDelay: true }, (socket) => socket.on('error', () => socket.destroy()).pipe(socket));
    await once(echo.listen(0, '127.0.0.1'), 'listening');
    const workerData = [...peerPorts, (echo.address() as AddressInfo).port];
    const thread = new Worker(new URL('proxy-thread.ts', import.meta.url), { workerData });
    const [routes] = (await once(thread, 'message')) as [readonly Routes[]];
    return new DelayedNetwork(thread, routes, echo);
  }

  /** Returns the flags of Node.js that connect the node with this index to the proxies. */
  runtimeFlagsOf(node: number): readonly string[] {
    const preload = new URL('proxy-preload.ts', import.meta.url);
    preload.searchParams.set('routes', JSON.stringify(this.#routes[node]));
    return ['--conditions=torc-src', '--import', preload.href];
  }

  async setRoundTrip(roundTripMs: number): Promise<void> {
    this.#thread.postMessage(roundTripMs);
    await once(this.#thread, 'message');
  }

  /** Returns the median round trip of one byte through a proxy, in ms. */
  async measureRoundTrip(): Promise<number> {
    const port = this.#routes[0]?.[(this.#echo.address() as AddressInfo).port] as number;
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    const timesMs: number[] = [];
    for (let ping = 0; ping < PINGS; ping += 1) {
      const sentMs = performance.now();
      socket.write('p');
      await once(socket, 'data');
      timesMs.push(performance.now() - sentMs);
    }
    socket.destroy();
    return percentile(timesMs, 0.5);
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
    this.#echo.close();
  }
}
