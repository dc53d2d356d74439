/** Sends a node's connections to its peers through proxies. A module that is preloaded into the node calls it. */
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

/** `routesJson` maps the peer ports of the other nodes to the proxy ports to connect to instead. */
export function dialProxies(routesJson: string): void {
  const routes = JSON.parse(routesJson) as Readonly<Record<number, number>>;
  const { connect } = net;
  const routed = (options: net.TcpNetConnectOpts, connected?: () => void): net.Socket =>
    connect({ ...options, port: routes[options.port] ?? options.port }, connected);
  Object.assign(net, { connect: routed });
  syncBuiltinESMExports();
}
