/**
 * One node of a cluster in this process: the real member, which can be stopped, killed and started again on what its disk
 * holds. After a kill nothing of it has any effect: its clock has ended, its disk is taken away, its connections break.
 */
import { randomBytes } from 'node:crypto';
import type { Disk } from '@torc/base/ports/disk';
import type { CallClock } from '@torc/client/api/call';
import { TorcError } from '@torc/client/api/errors';
import { Store, type StoreOptions } from '@torc/client/api/store';
import type { Bucket } from '@torc/node/bucket';
import { enrol, type Expected } from '@torc/node/membership/enrol';
import { compose } from '@torc/node/compose';
import { hasMet } from '@torc/node/admin/readiness';
import { InProcessRuntime } from '@torc/server/in-process-runtime';
import type { MemoryNetwork } from '@torc/server/ports/transport-memory';
import { CommandDriver } from '@torc/client/driver/command-driver';
import { bucketNamed } from '../embedded/buckets.ts';
import { channelTo, EmbeddedNode } from '../embedded/embedded-node.ts';

export type NodeState = 'up' | 'stopped' | 'killed';

/** @internal */
export interface ClusterNodeParts {
  readonly name: string;
  readonly network: MemoryNetwork;
  /** Each start asks for the disk anew; `release` gives it back. */
  readonly takeDisk: () => Promise<{ readonly disk: Disk; readonly release: () => void }>;
  readonly expected: Omit<Expected, 'node'>;
  readonly buckets: readonly Bucket[];
  readonly clock: CallClock;
  readonly storeOptions: StoreOptions;
}

interface Running {
  readonly embedded: EmbeddedNode;
  readonly runtime: InProcessRuntime;
  readonly release: () => void;
}

/** A node of a `Cluster`. `store` asks it, and through it the key's leader. */
export class ClusterNode {
  readonly name: string;
  /** The bucket `default`, asked of this node. Calls are answered `closed` while it is down. */
  readonly store: Store;
  readonly #parts: ClusterNodeParts;
  #state: NodeState = 'stopped';
  #running: Running | undefined;
  #turn: Promise<void> = Promise.resolve();

  /** @internal */
  constructor(parts: ClusterNodeParts) {
    this.name = parts.name;
    this.#parts = parts;
    this.store = this.bucket('default');
  }

  get state(): NodeState {
    return this.#state;
  }

  /** The store of another bucket, asked of this node. */
  bucket(name: string): Store {
    const { buckets, clock, storeOptions } = this.#parts;
    const channel = channelTo(bucketNamed(buckets, name).db, () => this.#now().embedded);
    return new Store(new CommandDriver(channel, { freshId: () => randomBytes(8) }), clock, storeOptions);
  }

  /** Starts it on its disk, where it is down. It serves as soon as it has met its peers: `Cluster.settled`. */
  start(): Promise<void> {
    return this.#inTurn(() => this.#start());
  }

  /** Ends it cleanly: what it was asked is answered first, everything accepted is on its disk. */
  stop(): Promise<void> {
    return this.#inTurn(() => this.#end('stopped'));
  }

  /** Ends it as `kill -9` does: what it had written to its disk is there for the next start, and nothing else. */
  kill(): Promise<void> {
    return this.#inTurn(() => this.#end('killed'));
  }

  /** Whether it serves together with every one of these nodes. @internal */
  hasMet(others: readonly string[]): boolean {
    const member = this.#running?.embedded.node.member;
    return member !== undefined && hasMet(member, others);
  }

  async #start(): Promise<void> {
    if (this.#running !== undefined) return;
    const { name, network, expected, buckets, takeDisk } = this.#parts;
    const { disk, release } = await takeDisk();
    const runtime = new InProcessRuntime(disk, { buckets });
    const { clock } = runtime.ports;
    let embedded: EmbeddedNode | undefined;
    try {
      const { identity, topology } = await enrol(runtime.ports.disk, { ...expected, node: name });
      const node = await compose(
        runtime.ports,
        { durable: () => {}, refused: () => {}, stopped: (error) => embedded?.stopped(error) },
        runtime.options,
        { ...identity, topology, transport: (own) => network.open({ clock, address: name, identity: own }) },
      );
      embedded = new EmbeddedNode(node, runtime.ports);
      this.#running = { embedded, runtime, release };
      this.#state = 'up';
    } catch (error) {
      await runtime.kill();
      release();
      throw error;
    }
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
      this.#parts.network.vanish(this.name);
      embedded.cut(new TorcError('closed', `node ${this.name} was killed`));
      await runtime.kill();
    }
    release();
  }

  #now(): Running {
    if (this.#running !== undefined) return this.#running;
    throw new TorcError('closed', `node ${this.name} is ${this.#state}`);
  }

  /** One after the other: a start that is under way is not overtaken by a stop. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.#turn.then(work);
    this.#turn = turn.catch(() => undefined);
    return turn;
  }
}
