/** The options of the network client, and the code that validates them and connects to a ring. */
import { checkTimeoutMs } from './api/call.ts';
import { TorcError } from './api/errors.ts';
import type { Level } from '@torc/base/consistency-level';
import { checkConsistencyLevel } from './api/levels.ts';
import type { KnownOptions } from './api/options.ts';
import { Store } from './api/store.ts';
import type { ClientPlatform } from './connection/platform.ts';
import { formatHostPort, parseRedisUrl } from './connection/redis-url.ts';
import { connectionSetupOf, type TlsOptions } from './connection/setup.ts';
import { RingEndpoints } from './ring/endpoints.ts';
import { RetryBudget } from './ring/retry-budget.ts';
import { ClusterCommandChannel } from './ring/cluster-command-channel.ts';
import { RedisCommandStoreDriver } from './driver/command-driver.ts';

export interface ConnectOptions {
  /** Seed nodes, as `host:port` or `[::1]:port`. One reachable node is enough to discover the others. */
  readonly nodes?: readonly string[];
  /**
   * `redis://user:password@host:port/bucket`, or `rediss://` for TLS. The port defaults to 6379. Other options override
   * the corresponding parts of the URL. If neither `url` nor `nodes` is given, the environment variable `TORC_URL` is
   * used.
   */
  readonly url?: string | undefined;
  /**
   * Whether to connect to the addresses that the ring reports for its nodes, which saves a hop. With `false`, the
   * client uses only the given addresses, such as that of a load balancer. Default: `true`.
   */
  readonly discover?: boolean;
  /**
   * The client's availability zone, as in the nodes' `--zone`. Reads for which the client sets the level `one` or
   * `local_one` go to a replica in this zone, and also to another if that one is late. It needs `discover`.
   */
  readonly zone?: string | undefined;
  /** User name. Default: `default`. */
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** Path of a file that contains the password on a single line. It is read once, by `connect`. */
  readonly passwordFile?: string;
  /** Enables TLS. `true` verifies servers against the system's certificate authorities. */
  readonly tls?: boolean | TlsOptions | undefined;
  /**
   * The database: its number, as in Redis's `SELECT`, or its default name, `default` or `db1` to `db15`. Default: 0.
   */
  readonly bucket?: number | string;
  /** `readLevel` and `writeLevel` are the levels of calls that specify none. Default: the database's or node's. */
  readonly readLevel?: Level;
  readonly writeLevel?: Level;
  /** Timeout of a call in ms. Default: 5,000. */
  readonly timeoutMs?: number;
  /**
   * Whether to give each write a random id, which is stored with the value. If a write fails with `UnknownOutcome`,
   * `Store.resolve` can use the id to check whether it was applied. Default: `true`.
   */
  readonly ids?: boolean;
  /**
   * Whether to retry a blind write (one without a causal context) if the connection broke after the write was sent. The
   * retry may overwrite a value that another client wrote in between. Only writes with an operation id are retried. The
   * id comes from the write's `id` option, or is generated if the `ids` option is on. Default: `false`.
   */
  readonly retryBlindWrites?: boolean;
}

export const CONNECT_OPTIONS: KnownOptions<ConnectOptions> = {
  nodes: 'array',
  url: 'string',
  discover: 'boolean',
  zone: 'string',
  user: 'string',
  password: 'string',
  passwordFile: 'string',
  tls: 'other',
  bucket: 'other',
  readLevel: 'other',
  writeLevel: 'other',
  timeoutMs: 'number',
  ids: 'boolean',
  retryBlindWrites: 'boolean',
};

export const TLS_OPTIONS: KnownOptions<TlsOptions> = { ca: 'other', cert: 'other', key: 'other', serverName: 'string' };

/** The default timeout of a call. Published in `docs/reference/limits.md`. */
const DEFAULT_TIMEOUT_MS = 5000;
const ID_BYTES = 12;
const ADDRESS = /^(?:[^\s:]+|\[[\da-fA-F:.]+\]):([1-9]\d{0,4})$/;

/**
 * Connects to the ring, fetches its slot table and returns a store. Rejects with the error code `unavailable` if no
 * node is reachable, or `denied` if authentication or a permission check fails.
 */
export async function connectOnPlatform(
  platform: ClientPlatform,
  options: Omit<ConnectOptions, 'passwordFile'>,
): Promise<Store> {
  const url = options.url === undefined ? undefined : parseRedisUrl(options.url);
  const { nodes = url === undefined ? [] : [formatHostPort(url.host, url.port)] } = options;
  const bucket = databaseNumberOf(options.bucket === undefined ? (url?.bucket ?? 0) : options.bucket);
  const { user = url?.user, password = url?.password, tls = url?.isTls ?? false } = options;
  const { readLevel, writeLevel } = options;
  const timeoutMs = checkTimeoutMs(options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const zone = options.zone ?? undefined;
  if (nodes.length === 0 || !nodes.every((address) => Number(ADDRESS.exec(address)?.[1]) < 65_536)) {
    throw new TorcError('invalid', 'no valid server address: pass nodes as host:port, pass a url, or set TORC_URL');
  }
  if (url?.isTls === true && tls === false)
    throw new TorcError('invalid', 'a rediss:// URL requires TLS, but the option tls is false');
  if (zone !== undefined && options.discover === false)
    throw new TorcError('invalid', 'the option zone has no effect if discover is false: omit one of them');
  for (const level of [readLevel, writeLevel]) if (level !== undefined) checkConsistencyLevel(level);
  const setup = connectionSetupOf({ user, password, tls: tls === true ? {} : tls || undefined }, bucket);
  const hasLogin = (user ?? password) !== undefined;
  const endpoints = new RingEndpoints(platform, {
    seeds: nodes,
    setup,
    hasLogin,
    discovers: options.discover !== false,
    zone,
  });
  try {
    await endpoints.begin();
  } catch (error) {
    await endpoints.close();
    throw error;
  }
  const { ids = true, retryBlindWrites = false } = options;
  const freshId = ids ? (): Uint8Array => platform.freshBytes(ID_BYTES) : undefined;
  const channel = new ClusterCommandChannel(platform, endpoints, new RetryBudget());
  const driver = new RedisCommandStoreDriver(channel, { readLevel, writeLevel, freshId, retryBlindWrites });
  return new Store(driver, platform.clock, { timeoutMs });
}

/** The names that `--bucket` gives are not looked up, because most users may not read the topology. */
function databaseNumberOf(bucket: number | string): number {
  const db =
    typeof bucket === 'number' ? bucket : bucket === 'default' ? 0 : Number(/^db([1-9]|1[0-5])$/.exec(bucket)?.[1]);
  if (Number.isInteger(db) && db >= 0 && db < 65_280) return db;
  throw new TorcError('invalid', 'the option bucket must be an integer from 0 to 65279, "default", or "db1" to "db15"');
}
