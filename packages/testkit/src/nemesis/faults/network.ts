/** The links between the nodes of a nemesis run, with one proxy for each ordered pair of nodes. */
import { freePortRange } from '../../processes/free-ports.ts';
import { Proxy, OneWayProxyLink } from './proxy.ts';

interface Route {
  readonly from: number;
  readonly to: number;
  readonly target: number;
  readonly proxy: Proxy;
}

/** The proxied links between the nodes of a fault injection run. Its methods identify nodes by index, starting at 0. */
export class ProxiedNetwork implements Disposable {
  readonly #wires = new Map<string, OneWayProxyLink>();
  readonly #routes: Route[] = [];

  /**
   * Creates a proxy for each ordered pair of nodes. If `peerPorts` is empty, there are no proxies and the nodes connect
   * directly.
   */
  static async between(peerPorts: readonly number[]): Promise<ProxiedNetwork> {
    const network = new ProxiedNetwork();
    for (const from of peerPorts.keys()) {
      for (const [to, target] of peerPorts.entries()) {
        if (to === from) continue;
        const proxy = new Proxy(
          { own: await freePortRange(1), target },
          network.wire(from, to),
          network.wire(to, from),
        );
        network.#routes.push({ from, to, target, proxy });
      }
    }
    return network;
  }

  wire(from: number, to: number): OneWayProxyLink {
    const wire = this.#wires.get(`${from} ${to}`) ?? new OneWayProxyLink();
    this.#wires.set(`${from} ${to}`, wire);
    return wire;
  }

  /** Maps each peer port to the proxy port that this node connects to instead. */
  routesOf(node: number): Record<number, number> {
    const own = this.#routes.filter(({ from }) => from === node);
    return Object.fromEntries(own.map(({ target, proxy }) => [target, proxy.port]));
  }

  async up(node: number): Promise<void> {
    await Promise.all(this.#routes.filter(({ to }) => to === node).map(({ proxy }) => proxy.listen()));
  }

  down(node: number): void {
    for (const { to, proxy } of this.#routes) if (to === node) proxy.refuse();
  }

  /** Ends the connections between two nodes. */
  reset(one: number, other: number): void {
    for (const proxy of this.#proxiesBetween(one, other)) proxy.reset();
  }

  /** Ends the connections between two nodes, and resets new ones until the returned object is disposed. */
  reject(one: number, other: number): Disposable {
    const set = (rejects: boolean): void => {
      for (const proxy of this.#proxiesBetween(one, other)) proxy.rejects = rejects;
    };
    set(true);
    this.reset(one, other);
    return { [Symbol.dispose]: () => set(false) };
  }

  #proxiesBetween(one: number, other: number): Proxy[] {
    const routes = this.#routes.filter(
      ({ from, to }) => (from === one && to === other) || (from === other && to === one),
    );
    return routes.map(({ proxy }) => proxy);
  }

  [Symbol.dispose](): void {
    for (const { proxy } of this.#routes) {
      proxy.refuse();
      proxy.reset();
    }
  }
}
