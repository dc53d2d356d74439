/**
 * One node of an in-process cluster. It is a real ring member that can be stopped, killed and restarted from its disk.
 * Killing a node cancels its timers, blocks its access to its disk and breaks its connections.
 */
import { randomBytes } from 'node:crypto';
import type { Disk } from '@torc/base/ports/disk';
import { TorcError } from '@torc/client/api/errors';
import { checkArguments } from '@torc/client/api/options';
import { Store, type StoreOptions } from '@torc/client/api/store';
import { NODE_JS_CLOCK } from '@torc/client/timers';
import { memberOf } from '@torc/control/member';
import type { Bucket } from '@torc/node/bucket';
import { enrolDataDirectory, type EnrolOptions } from '@torc/ring/membership/enrol';
import { composeNode } from '@torc/node/compose';
import { isInSyncWithMembers } from '@torc/control/status/readiness';
import { InProcessRuntime } from '@torc/server/in-process-runtime';
import type { MemoryNetwork } from '@torc/server/ports/transport-memory';
import { RedisCommandStoreDriver } from '@torc/client/driver/command-driver';
import { LIBRARY_ADVICE } from '../embedded/advice.ts';
import { requireBucket } from '../embedded/buckets.ts';
import { batchListenerFor, createEmbeddedCommandChannel, EmbeddedNode } from '../embedded/embedded-node.ts';
import { throwLoadError, toStartError } from '../embedded/failures.ts';
import { keepAliveUntil } from '../embedded/keep-alive.ts';
import { type Listening, loopbackAddressOf, type ListenOptions, validatedListenPort } from '../embedded/listening.ts';

export type NodeState = 'up' | 'stopped' | 'killed';

const REMEDY_FOR_DAMAGE =
  "Restore a backup. If other nodes have replicas of its data, you can instead remove this node's directory";

/** @internal */
export interface ClusterNodeDeps {
  readonly name: string;
  readonly network: MemoryNetwork;
  /** The ports of the cluster's nodes that listen, by name. */
  readonly ports: Map<string, number>;
  /** Empty if the data is kept in memory. */
  readonly directory: string;
  /** Acquires the node's disk, each time the node starts. The node calls the returned `release` when it stops. */
  readonly takeDisk: () => Promise<{ readonly disk: Disk; readonly release: () => void }>;
  readonly expected: Omit<EnrolOptions, 'node'>;
  readonly buckets: readonly Bucket[];
  readonly storeOptions: StoreOptions;
}

interface Running {
  readonly embedded: EmbeddedNode;
  readonly runtime: InProcessRuntime;
  readonly release: () => void;
}

/** A node of a `Cluster`. Calls on its `Store` objects go to this node, which forwards them to the key's leader. */
export class ClusterNode {
  readonly name: string;
  /** The store for the bucket `default` on this node. Calls fail with `closed` while the node is down. */
  readonly store: Store;
  readonly #parts: ClusterNodeDeps;
  #state: NodeState = 'stopped';
  #running: Running | undefined;
  #turn: Promise<void> = Promise.resolve();

  /** @internal */
  constructor(parts: ClusterNodeDeps) {
    this.name = parts.name;
    this.#parts = parts;
    this.store = this.bucket('default');
  }

  get state(): NodeState {
    return this.#state;
  }

  /** Returns the store for a bucket on this node, by name or number. */
  bucket(name: string | number): Store {
    checkArguments('bucket', arguments, 1);
    const { buckets, storeOptions } = this.#parts;
    const channel = createEmbeddedCommandChannel(
      requireBucket(buckets, name).db,
      () => this.#requireRunning().embedded,
      { name: this.name },
    );
    return new Store(
      new RedisCommandStoreDriver(channel, { freshId: () => randomBytes(8) }),
      NODE_JS_CLOCK,
      storeOptions,
    );
  }

  /**
   * Lets Redis clients connect to this node, on 127.0.0.1 and without a password. Later calls return the same address,
   * and the node listens on it again after a restart.
   */
  async listen(options: ListenOptions = {}): Promise<Listening> {
    checkArguments('listen', arguments, 1);
    const { directory, name, ports } = this.#parts;
    const wanted = validatedListenPort(options);
    const port = await this.#requireRunning().embedded.listen({
      port: ports.get(name) ?? wanted,
      directory,
      portOf: (member) => ports.get(member),
    });
    ports.set(name, port);
    return loopbackAddressOf(port);
  }

  /** Restarts a stopped or killed node from its disk. Use `Cluster.settled` to wait until it is ready to serve. */
  async start(): Promise<void> {
    checkArguments('start', arguments, 0);
    return this.#runSerially(() => this.#start()).catch((error: unknown) => {
      throw toStartError(error, this.#parts.directory || this.name, REMEDY_FOR_DAMAGE);
    });
  }

  /** Stops the node gracefully, after pending calls have finished and all accepted writes are on disk. */
  async stop(): Promise<void> {
    checkArguments('stop', arguments, 0);
    return this.#runSerially(() => this.#end('stopped'));
  }

  /** Stops the node abruptly, like `kill -9`. Only data that was already written to its disk survives. */
  async kill(): Promise<void> {
    checkArguments('kill', arguments, 0);
    return this.#runSerially(() => this.#end('killed'));
  }

  /** Whether this node is ready to serve and in contact with all of the given nodes. @internal */
  hasMet(others: readonly string[]): boolean {
    const member = this.#running && memberOf(this.#running.embedded.node);
    return member !== undefined && isInSyncWithMembers(member, others);
  }

  async #start(): Promise<void> {
    if (this.#running !== undefined) return;
    const { name, network, expected, buckets, takeDisk } = this.#parts;
    const loading = Promise.all([import('@torc/control/compose'), import('@torc/control/ring-api')]);
    const [{ joinRing }, { RingApi }] = await loading.catch(throwLoadError);
    const { disk, release } = await takeDisk();
    const runtime = new InProcessRuntime(disk, { buckets, advice: LIBRARY_ADVICE });
    const { clock } = runtime.ports;
    let embedded: EmbeddedNode | undefined;
    try {
      const { identity, topology } = await enrolDataDirectory(runtime.ports.disk, { ...expected, node: name });
      const node = await composeNode(
        runtime.ports,
        batchListenerFor(() => embedded),
        runtime.options,
        joinRing({
          ...identity,
          topology,
          // Links fail only through `Cluster.cut`, whose caller wants the two sides to be apart.
          usesRelays: () => false,
          transport: (own) => network.open({ clock, address: name, identity: own }),
        }),
      );
      const member = memberOf(node);
      embedded = new EmbeddedNode(node, runtime.ports, member && new RingApi(member, clock));
      await member?.levels.catchUp();
      this.#running = { embedded, runtime, release };
      this.#state = 'up';
      clock.unref();
    } catch (error) {
      await runtime.kill();
      release();
      throw error;
    }
    if (this.#parts.ports.has(name)) await this.listen();
  }

  async #end(state: 'stopped' | 'killed'): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    const { embedded, runtime, release } = running;
    this.#running = undefined;
    this.#state = state;
    if (state === 'stopped') {
      await embedded.close();
      await runtime.close();
    } else {
      this.#parts.network.killNode(this.name);
      embedded.abort(new TorcError('closed', `node ${this.name} was killed`));
      await runtime.kill();
    }
    release();
  }

  #requireRunning(): Running {
    if (this.#running !== undefined) return this.#running;
    throw new TorcError('closed', `node ${this.name} is ${this.#state}`);
  }

  /** Serializes start, stop and kill, so that a stop cannot overtake a start in progress. */
  #runSerially(work: () => Promise<void>): Promise<void> {
    const turn = keepAliveUntil(this.#turn.then(work));
    this.#turn = turn.catch(() => undefined);
    return turn;
  }
}
