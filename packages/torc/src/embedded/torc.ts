/** The embedded database that `open` returns: a standalone node inside the application's process. */
import { resolve } from 'node:path';
import { Store, type StoreOptions } from '@torc/client/api/store';
import { TorcError } from '@torc/client/api/errors';
import { checkArguments, checkOptions, type KnownOptions } from '@torc/client/api/options';
import { RedisCommandStoreDriver } from '@torc/client/driver/command-driver';
import { NODE_JS_CLOCK } from '@torc/client/timers';
import { composeNode } from '@torc/node/compose';
import { type Bucket, DEFAULT_BUCKETS } from '@torc/node/bucket';
import { requireNonMemberDirectory } from '@torc/server/directory/directory-check';
import { EVICTION_POLICIES, MAX_BUDGET_BYTES } from '@torc/node/eviction/budget';
import { InProcessRuntime } from '@torc/server/in-process-runtime';
import { MemoryDisk } from '@torc/server/ports/disk-memory';
import { defaultMemtableBytes, loweredMemoryBudget, memoryLimitBytes } from '@torc/server/process/memory-limit';
import { NodeRuntime, type NodeRuntimeOptions } from '@torc/server/runtime';
import { LIBRARY_ADVICE } from './advice.ts';
import { batchListenerFor, createEmbeddedCommandChannel, EmbeddedNode } from './embedded-node.ts';
import { toStartError } from './failures.ts';
import { keepAliveUntil } from './keep-alive.ts';
import { type Listening, loopbackAddressOf, type ListenOptions, validatedListenPort } from './listening.ts';
import { invalidOption, requireValidDirectory, requireValidTimeout } from './option-checks.ts';
import { requireBucket, resolveBucketOptions, type BucketOptions } from './buckets.ts';

export interface OpenOptions {
  /**
   * Settings for individual buckets (databases). Each entry sets one bucket's name, and how it handles concurrent
   * writes. Buckets that are not listed keep their defaults. These settings are not saved in the data directory, so
   * pass them every time you call `open`.
   */
  readonly buckets?: readonly BucketOptions[];
  /** The name or number of the bucket that the returned store uses. Default: `default`, which is 0. */
  readonly bucket?: string | number;
  /** Timeout of a call in ms. Default: 5,000. */
  readonly timeoutMs?: number;
  /**
   * Memory budget for memtables and caches, in bytes. Default: 512 MiB, or less to fit a container's limit. A store
   * without a directory ignores this and `memtableBytes`, and uses 32 MiB besides its data.
   */
  readonly memoryBytes?: number;
  /** The size at which a memtable is flushed to disk, in bytes. Default: 64 MiB, or less in a small container. */
  readonly memtableBytes?: number;
  /**
   * Limit on the live data on disk, in bytes, or 0 for none. It is stored in the directory together with
   * `maxmemoryPolicy`, and an `open` with neither option keeps both. Default: 0.
   */
  readonly maxmemoryBytes?: number;
  /** Which keys are evicted at that limit. With `noeviction`, writes fail instead. Default: `noeviction`. */
  readonly maxmemoryPolicy?:
    | 'noeviction'
    | 'allkeys-lru'
    | 'allkeys-lfu'
    | 'allkeys-random'
    | 'volatile-lru'
    | 'volatile-lfu'
    | 'volatile-random'
    | 'volatile-ttl';
  /**
   * The numbers of the databases that always have a key index, which `range` and `keys` need. With `auto`, a database
   * gets one when it is first listed in order. `none` deletes all. A store without a directory ignores this. Default:
   * `auto`.
   */
  readonly keyIndex?: 'auto' | 'none' | readonly number[];
  /** Opens a damaged directory by discarding the data that fails its checksum. Default: `false`. */
  readonly salvage?: boolean;
}

const OPEN_OPTIONS: KnownOptions<OpenOptions> = {
  buckets: 'array',
  bucket: 'other',
  timeoutMs: 'number',
  memoryBytes: 'number',
  memtableBytes: 'number',
  maxmemoryBytes: 'number',
  maxmemoryPolicy: 'string',
  keyIndex: 'other',
  salvage: 'boolean',
};

/** Default timeout of a call. It is documented in `docs/reference/limits.md`. */
const DEFAULT_TIMEOUT_MS = 5000;

/** The size of an empty directory's reserve of disk space, which then grows with the data. */
const RESERVE_STEP_BYTES = 256 * 1024;

const REMEDY_FOR_DAMAGE =
  'Restore a backup, or copy the directory and then open it with the option salvage, which discards the damaged data';

/** A node that has started. */
interface Started {
  /** Empty if the data is kept in memory. */
  readonly directory: string;
  readonly runtime: Pick<NodeRuntime, 'holdsDirectory' | 'close'>;
  readonly embedded: EmbeddedNode;
}

interface Opened extends Started {
  readonly buckets: readonly Bucket[];
  readonly options: StoreOptions;
  closing?: Promise<void>;
}

/** An embedded node, created by `open`. It is a `Store` for one bucket; `bucket` gives access to the others. */
export class Torc extends Store {
  readonly #opened: Opened;

  private constructor(opened: Opened, bucket: Bucket) {
    const close = (): Promise<void> => (opened.closing ??= keepAliveUntil(closeAll(opened)));
    super(
      new RedisCommandStoreDriver(createEmbeddedCommandChannel(bucket.db, () => nodeOf(opened), { close })),
      NODE_JS_CLOCK,
      opened.options,
    );
    this.#opened = opened;
  }

  /** @internal */
  static async open(directory: string | undefined, options: OpenOptions): Promise<Torc> {
    checkOptions('open', options, OPEN_OPTIONS);
    requireValidTimeout(options.timeoutMs);
    const buckets = resolveBucketOptions(options.buckets ?? []);
    const bucket = requireBucket(buckets, options.bucket ?? 'default');
    const started = await (directory === undefined
      ? startInMemory(buckets, options)
      : startOnDisk(directory, buckets, options));
    return new Torc({ ...started, buckets, options: { timeoutMs: options.timeoutMs ?? DEFAULT_TIMEOUT_MS } }, bucket);
  }

  /**
   * Returns the store for a bucket (database), by name or number. Closing it leaves the node open, but closing the node
   * also closes the store.
   */
  bucket(name: string | number): Store {
    checkArguments('bucket', arguments, 1);
    const { options, buckets } = this.#opened;
    const driver = new RedisCommandStoreDriver(
      createEmbeddedCommandChannel(requireBucket(buckets, name).db, () => nodeOf(this.#opened)),
    );
    return new Store(driver, NODE_JS_CLOCK, options);
  }

  /**
   * Lets Redis clients, such as BullMQ, connect to this node until it is closed. It listens on 127.0.0.1, without a
   * password. Later calls return the same address.
   */
  async listen(options: ListenOptions = {}): Promise<Listening> {
    checkArguments('listen', arguments, 1);
    const { directory, runtime } = this.#opened;
    const port = validatedListenPort(options);
    return loopbackAddressOf(await nodeOf(this.#opened).listen({ port, directory, mayReply: runtime.holdsDirectory }));
  }
}

/**
 * Opens an embedded database in a directory, creating it if necessary. Only one process can have a directory open at a
 * time. Without a directory, the data is kept in memory, up to 1 GiB, until the store is closed.
 */
export function open(options?: OpenOptions): Promise<Torc>;
export function open(directory: string, options?: OpenOptions): Promise<Torc>;
export async function open(...args: [first?: string | OpenOptions, options?: OpenOptions]): Promise<Torc> {
  checkArguments('open', args, 2);
  const [first, options = {}] = args;
  if (args.length === 0) return Torc.open(undefined, {});
  // A directory that is missing by mistake, as in `open(process.env.DATA)`, must not give a store that loses its data.
  const isOptions = args.length === 1 && Object.prototype.toString.call(first) === '[object Object]';
  if (isOptions && ['directory', 'dir', 'path'].some((name) => name in (first as object))) {
    throw new TorcError('invalid', 'the directory is not an option: pass it as the first argument');
  }
  if (isOptions) return Torc.open(undefined, first as OpenOptions);
  requireValidDirectory(first);
  return Torc.open(first as string, options);
}

async function startOnDisk(directory: string, buckets: readonly Bucket[], options: OpenOptions): Promise<Started> {
  const settings = { ...settingOf(options), ...budgetOf(options), advice: LIBRARY_ADVICE };
  try {
    const runtime = await NodeRuntime.acquireSilently({ dataDirectory: directory, ...settings });
    try {
      requireNonMemberDirectory(runtime.ports.disk, LIBRARY_ADVICE);
      const node = await composeNode(runtime.ports, runtime.listener, { ...runtime.options, buckets });
      const embedded = new EmbeddedNode(node, runtime.ports);
      runtime.server = embedded;
      runtime.ports.clock.unref();
      return { directory: resolve(directory), runtime, embedded };
    } catch (error) {
      await runtime.close();
      throw error;
    }
  } catch (error) {
    throw toStartError(error, directory, REMEDY_FOR_DAMAGE);
  }
}

/** The node has the small buffers of a cluster's node, whatever the options for memory say. */
async function startInMemory(buckets: readonly Bucket[], options: OpenOptions): Promise<Started> {
  const { maxmemoryBytes: maxBytes, maxmemoryPolicy: policy } = budgetOf(options);
  const maxmemory = (maxBytes ?? policy) === undefined ? undefined : { maxBytes, policy };
  const runtime = new InProcessRuntime(new MemoryDisk(), { buckets, advice: LIBRARY_ADVICE });
  // With a `let`, the minifier of webpack 5.114.6 moves the declaration below the listener's first call.
  const composed: { embedded?: EmbeddedNode } = {};
  const node = await composeNode(
    runtime.ports,
    batchListenerFor(() => composed.embedded),
    { ...runtime.options, maxmemory },
  );
  const embedded = new EmbeddedNode(node, runtime.ports);
  composed.embedded = embedded;
  runtime.ports.clock.unref();
  return { directory: '', embedded, runtime: { holdsDirectory: () => true, close: () => runtime.close() } };
}

function nodeOf({ closing, embedded, runtime }: Opened): EmbeddedNode {
  if (closing !== undefined) throw new TorcError('closed', 'the store is closed');
  if (runtime.holdsDirectory()) return embedded;
  throw new TorcError('closed', 'another process has taken over the data directory, or its lock file was removed');
}

async function closeAll({ embedded, runtime }: Opened): Promise<void> {
  await embedded.close();
  await runtime.close();
}

function settingOf({ salvage = false, memoryBytes, memtableBytes, keyIndex = 'auto' }: OpenOptions): {
  readonly salvage: boolean;
  readonly engine: NonNullable<NodeRuntimeOptions['engine']>;
} {
  for (const [name, bytes] of Object.entries<unknown>({ memoryBytes, memtableBytes }))
    if (!(Number(bytes ?? 1) > 0)) throw invalidOption(name, 'a number of bytes above 0');
  const isDatabase = (db: unknown): boolean => DEFAULT_BUCKETS.some((bucket) => bucket.db === db);
  if (Array.isArray(keyIndex) ? !keyIndex.every(isDatabase) : keyIndex !== 'auto' && keyIndex !== 'none')
    throw invalidOption('keyIndex', "'auto', 'none' or an array of database numbers");
  const lowered = memoryBytes === undefined ? loweredMemoryBudget(memoryLimitBytes(), memtableBytes) : undefined;
  const engine = {
    reserveStepBytes: RESERVE_STEP_BYTES,
    keyIndex,
    ...(lowered === undefined ? {} : { memoryBytes: lowered, memtableBytes: defaultMemtableBytes(lowered) }),
    ...(memoryBytes === undefined ? {} : { memoryBytes }),
    ...(memtableBytes === undefined ? {} : { memtableBytes }),
  };
  return { salvage, engine };
}

function budgetOf({ maxmemoryBytes, maxmemoryPolicy }: OpenOptions): Omit<NodeRuntimeOptions, 'dataDirectory'> {
  const maxBytes = maxmemoryBytes ?? 0;
  if (!Number.isInteger(maxBytes) || maxBytes < 0 || maxBytes > MAX_BUDGET_BYTES)
    throw new TorcError('invalid', `maxmemoryBytes must be a whole number from 0 to ${MAX_BUDGET_BYTES}`);
  if (!EVICTION_POLICIES.includes(maxmemoryPolicy ?? 'noeviction'))
    throw new TorcError('invalid', `maxmemoryPolicy must be one of ${EVICTION_POLICIES.join(', ')}`);
  return { maxmemoryBytes, maxmemoryPolicy };
}
