/**
 * Counts the messages and disk syncs that a SET costs in a cluster of any size. Every node gets the same load. Its
 * clients send a pipeline of SETs for keys of which that node is the leader, and wait for the replies.
 *
 * Computation takes no simulated time, so writes accumulate into batches only while a node waits for its disk or its
 * peers.
 */
import { assert } from '@torc/base/assert';
import type { Topology } from '@torc/cluster/topology/topology';
import { CLUSTER_INLINE_SYNC_LIMITS } from '@torc/storage/commit-log/inline-sync-policy';
import { DEFAULT_ENGINE_OPTIONS, type EngineOptions } from '@torc/storage/options';
import { RELIABLE_NETWORK, sampleLatencyMs } from '../network/settings.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { ClusterWorld } from './cluster-world.ts';
import { respCommandsForRequest } from './requests.ts';
import type { SimMember } from './sim-member.ts';

export interface WriteLoadOptions {
  readonly connectionsPerNode: number;
  readonly pipeline: number;
  /**
   * The number of pipelines to measure, across the whole ring. They are preceded by a warm-up of `samples / 4`
   * pipelines.
   */
  readonly samples: number;
}

/** The measured cost of writes. Messages and syncs are summed over all nodes, and the messages include gossip. */
export interface MessagesAndSyncsPerWrite {
  readonly messagesPerSet: number;
  readonly syncsPerSet: number;
  readonly setsPerNodeSecond: number;
}

/** The simulated duration of each disk write and each disk sync. */
const DISK_MS = 0.125;
const VALUE = 'x'.repeat(100);
const KEYS_PER_NODE = 500;
const WHERE = { db: 0, level: 'quorum' } as const;
/**
 * The server's default engine options, but with only a minimal reserve of disk space and no background checksum
 * scrubbing.
 */
const ENGINE: EngineOptions = { ...DEFAULT_ENGINE_OPTIONS, reserveBytes: 4096, scrubBytesPerSecond: 0 };

/**
 * Simulates the given load, and returns the messages and disk syncs per SET. Throws if a SET fails. The result depends
 * only on the arguments.
 */
export async function measureWriteCost(
  topology: Topology,
  load: WriteLoadOptions,
  seed: number,
): Promise<MessagesAndSyncsPerWrite> {
  const random = new SimRandom(seed);
  const world = await startRing(topology, random);
  const clients = new Clients(world, load, random.fork('clients'));
  const countsAfter = async (samples: number): Promise<Record<'sets' | 'messages' | 'syncs' | 'ms', number>> => {
    await world.settle(clients.run(samples * load.pipeline));
    const syncs = world.members.reduce((sum, { disk }) => sum + disk.syncs, 0);
    return { sets: clients.sets, messages: world.network.sentMessages, syncs, ms: world.scheduler.nowMs() };
  };
  const before = await countsAfter(load.samples / 4);
  const after = await countsAfter(load.samples);
  const sets = after.sets - before.sets;
  return {
    messagesPerSet: (after.messages - before.messages) / sets,
    syncsPerSet: (after.syncs - before.syncs) / sets,
    setsPerNodeSecond: (1000 * sets) / world.members.length / (after.ms - before.ms),
  };
}

async function startRing(topology: Topology, random: SimRandom): Promise<ClusterWorld> {
  const probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0 });
  const world = new ClusterWorld({ random, probe, topology, reportViolation: (what) => assert(false, what) });
  for (const member of world.members) member.engineOptions = ENGINE;
  await world.start();
  for (const member of world.members) {
    member.disk.faults.set({ shortWrites: 0, nowMs: DISK_MS, laterMs: [DISK_MS, DISK_MS] });
    member.running.node.engine.log.pace.limits = CLUSTER_INLINE_SYNC_LIMITS;
  }
  return world;
}

/** The simulated clients of all nodes. They keep sending SETs as long as the simulation runs. */
class Clients {
  /** Number of SETs acknowledged so far. */
  sets = 0;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  #goal: { readonly sets: number; resolve(): void; reject(error: unknown): void } | undefined;

  constructor(world: ClusterWorld, { connectionsPerNode, pipeline }: WriteLoadOptions, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    for (const [leader, keys] of keysByLeader(world)) {
      for (let connection = 0; connection < connectionsPerNode; connection += 1)
        this.#send(leader, keys, pipeline).catch((error: unknown) => this.#goal?.reject(error));
    }
  }

  /** Resolves when this many further SETs are acknowledged. */
  run(sets: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#goal = { sets: this.sets + sets, resolve, reject };
    });
  }

  async #send(leader: SimMember, keys: readonly string[], pipeline: number): Promise<never> {
    const connection = leader.connect();
    const oneWayMs = (): number => sampleLatencyMs(RELIABLE_NETWORK.distances.rack, this.#random);
    for (;;) {
      await this.#world.sleep(oneWayMs() + oneWayMs());
      const steps = Array.from({ length: pipeline }, () =>
        respCommandsForRequest({ ...WHERE, kind: 'write', isPlain: true, key: this.#random.pick(keys), value: VALUE }),
      );
      for (const { outcome, code } of await connection.send(WHERE, steps.flat()))
        assert(outcome === 'applied', `a SET at ${leader.id} ended with ${code ?? outcome}`);
      this.sets += pipeline;
      if (this.#goal !== undefined && this.sets >= this.#goal.sets) this.#goal.resolve();
    }
  }
}

function keysByLeader(world: ClusterWorld): ReadonlyMap<SimMember, readonly string[]> {
  const keys = new Map(world.members.map((member): [SimMember, string[]] => [member, []]));
  for (let index = 0; index < KEYS_PER_NODE * world.members.length; index += 1) {
    const key = `key:${index}`;
    keys.get(world.replicasOf({ db: WHERE.db, key })[0] as SimMember)?.push(key);
  }
  return keys;
}
