/** The options and the result of `listen`. */
import { TorcError } from '@torc/client/api/errors';
import { checkOptions, type KnownOptions } from '@torc/client/api/options';

export interface ListenOptions {
  /** The port on 127.0.0.1. Default: a free one. */
  readonly port?: number;
}

const LISTEN_OPTIONS: KnownOptions<ListenOptions> = { port: 'number' };

/** The address at which Redis clients reach an embedded node. */
export interface Listening {
  readonly host: string;
  readonly port: number;
  /** Such as `redis://127.0.0.1:7379`. Append `/1` for database 1. */
  readonly url: string;
}

export function validatedListenPort(options: ListenOptions): number {
  checkOptions('listen', options, LISTEN_OPTIONS);
  const { port = 0 } = options;
  if (Number.isInteger(port) && port >= 0 && port <= 65_535) return port;
  throw new TorcError('invalid', 'the option port must be an integer from 0 to 65535');
}

export function loopbackAddressOf(port: number): Listening {
  return { host: '127.0.0.1', port, url: `redis://127.0.0.1:${port}` };
}
