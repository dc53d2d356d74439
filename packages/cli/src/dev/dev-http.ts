/** Chooses the ports on which the nodes of `torc dev` serve HTTP and the live page. */
import { requireFreePort } from '@torc/server/net/listen';
import { DEFAULT_PORT } from '@torc/server/serve-defaults';

export const DEV_HTTP_PORT = 8379;

export interface HttpFlags {
  readonly port: number;
  /** False with `--no-http`. */
  readonly http: boolean;
  readonly httpPort?: number;
}

/**
 * The nodes use consecutive ports, or each a free one if the first is 0. The default never makes a start fail: a node
 * picks a free port if its usual one is taken, or if the ring is not on its usual client ports.
 */
export async function httpPortArgsForNode({ port, http, httpPort }: HttpFlags, index: number): Promise<string[]> {
  if (httpPort !== undefined) return ['--http-port', String(httpPort === 0 ? 0 : httpPort + index)];
  if (!http) return [];
  const usual = DEV_HTTP_PORT + index;
  return ['--http-port', String(port === DEFAULT_PORT && (await isFree(usual)) ? usual : 0)];
}

function isFree(port: number): Promise<boolean> {
  return requireFreePort(['127.0.0.1'], port).then(
    () => true,
    () => false,
  );
}
