/**
 * The simulated ring of all tests: whole nodes with their RESP servers, on virtual time, disks and sockets.
 *
 * Without options it is the ring that users get: three members, sixteen unsharded databases, and the default limits and
 * timeouts. Only the files that the engine preallocates are smaller, because simulated disks are in memory.
 */
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import assert from 'node:assert/strict';
import { asciiBytes } from '@torc/base/bytes';
import type { Level } from '@torc/base/consistency-level';
import { ringPositionOf } from '@torc/base/position';
import { DEFAULT_RING_API_OPTIONS } from '@torc/control/ring-api';
import { type Bucket, DEFAULT_BUCKETS } from '@torc/node/bucket';
import type { RingMember } from '@torc/control/member';
import { DEFAULT_PARTITION_COUNT, DEFAULT_REPLICATION_FACTOR } from '@torc/ring/membership/first-topology';
import { initialShardingLayouts } from '@torc/ring/membership/initial-sharding-layouts';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { bytesToText, readLocalRecord } from '@torc/sim/cluster/buckets';
import {
  buildInitialTopology,
  type ClusterShape,
  ClusterWorld,
  type ClusterWorldOptions,
} from '@torc/sim/cluster/cluster-world';
import { type SimServerSettings, SimSocket } from '@torc/sim/cluster/member-resp-server';
import type { RequestResult, SimRequest } from '@torc/sim/cluster/requests';
import type { MemberOverrides, SimMember } from '@torc/sim/cluster/sim-member';
import { RELIABLE_NETWORK } from '@torc/sim/network/settings';
import { SimCoverageAndFaultProbe, type SimCoverageAndFaultProbeOptions } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { ErrorReply, type Reply, ReplyReader } from './clients/reply-reader.ts';

export const LWW_DB = 0;
export const SIBLINGS_DB = 1;

type Topology = ClusterWorld['topology'];

/** A reply with its strings decoded. An error is represented as its text with a leading minus sign. */
export type PlainReply = string | number | null | PlainReply[];

/** Sends inline commands in one socket write, and advances time until all replies have arrived. */
export type Pipeline = (...commands: readonly string[]) => Promise<PlainReply[]>;

export interface SimRingOptions
  extends Partial<Omit<ClusterShape, 'classes' | 'buckets' | 'hasGrowthLabel'>>,
    Partial<Omit<ClusterShape['classes'][number], 'name'>>,
    Partial<Pick<SimCoverageAndFaultProbeOptions, 'always' | 'cruelty' | 'planted'>>,
    Pick<ClusterWorldOptions, 'engineScale' | 'hintPolicy' | 'partitionsPerMember' | 'roomyShare' | 'spareAfterMs'>,
    Pick<SimServerSettings, 'clientScope' | 'keyScope' | 'multiOverSlots' | 'sentinelMinority'>,
    Pick<NonNullable<MemberOverrides['membership']>, 'hasReports' | 'leaderPlacement'>,
    Pick<MemberOverrides, 'wrapTransport'>,
    Partial<Pick<NodeOptions, 'levels' | 'limits' | 'treeSizes' | 'workMemory'>> {
  readonly seed?: number | string;
  /** Unless `members` is given, the ring has this many members in one rack, named `n1`, `n2`, … like their hosts. */
  readonly nodes?: number;
  readonly buckets?: readonly Bucket[];
  /** Changes the first topology. */
  readonly editTopology?: (topology: Topology) => Topology;
  /**
   * Uses the settings of the simulator's seeded runs: tiny engines with random options, short disk writes, a shorter
   * command timeout and drain, and no splits of partitions unless `partitionsPerMember` is given.
   */
  readonly isStressed?: boolean;
  /** Every message takes 1 ms, and disks take no time. */
  readonly hasFixedLatency?: boolean;
  readonly engine?: SimMember['engineOptions'];
  /** Members that `start` leaves stopped. */
  readonly absent?: readonly string[];
  /** Members that run the previous release at first. The ring then lacks this release's formats. */
  readonly older?: readonly string[];
  /** The time that `start` allows for the first elections, once the members are connected. */
  readonly startupMs?: number;
}

/** A stressed ring with one sharded partition, whose database 1 keeps siblings. `start` does not wait for leaders. */
export const TINY_SHARDED = {
  isStressed: true,
  unsharded: [],
  partitionBits: 0,
  startupMs: 0,
  buckets: [
    { name: 'default', db: LWW_DB, conflict: 'latest' },
    { name: 'all', db: SIBLINGS_DB, conflict: 'siblings' },
  ],
} as const satisfies SimRingOptions;

/** A stressed ring with one sharded database and larger memtables, which often takes rare code paths. */
export const SMALL_SHARDED = {
  isStressed: true,
  unsharded: [],
  partitionBits: 0,
  roomyShare: 1,
  cruelty: 0.1,
  buckets: DEFAULT_BUCKETS.slice(0, 1),
} satisfies SimRingOptions;

/** The default engine, with less preallocated space. */
export const IN_MEMORY_ENGINE: NodeOptions['engine'] = {
  ...DEFAULT_NODE_OPTIONS.engine,
  segmentBytes: 256 * 1024,
  reserveBytes: 4096,
  aheadBytes: 0,
};

const ONE_MS = { baseMs: 1, jitterMs: 0, tailShare: 0, tailMs: 0 };
const FIXED_NETWORK = { ...RELIABLE_NETWORK, distances: { host: ONE_MS, rack: ONE_MS, dc: ONE_MS, world: ONE_MS } };

/** `count` nodes of a data centre, on hosts of their own and in up to three racks: `a1`, `a2`, and so on. */
export function nodesInDc(dc: string, count: number): ClusterShape['members'] {
  return Array.from({ length: count }, (_, n) => {
    const id = `${dc}${n + 1}`;
    return { id, host: `h-${id}`, rack: `r${n % 3}`, dc, weight: 100 };
  });
}

export class SimRing {
  readonly world: ClusterWorld;
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  readonly #options: SimRingOptions;

  /** Creates a ring whose members are stopped. */
  constructor(options: SimRingOptions = {}) {
    const { seed = 1, engine = {} } = options;
    const random = new SimRandom(`story ${seed}`);
    this.#options = options;
    this.random = random.fork('story');
    this.probe = new SimCoverageAndFaultProbe({
      cruelty: 0,
      ...options,
      random: random.fork('probe'),
    });
    this.world = new ClusterWorld({
      ...options,
      random,
      probe: this.probe,
      topology: topologyOf(options),
      settings: options.hasFixedLatency === true ? FIXED_NETWORK : RELIABLE_NETWORK,
      overrides: overridesOf(options),
      reportViolation: (what) => assert.fail(what),
    });
    for (const member of this.world.members) member.engineOptions = { ...engine };
    for (const id of options.older ?? []) this.sim(id).protocol = MIN_PROTOCOL;
  }

  static start(options: SimRingOptions = {}): Promise<SimRing> {
    return new SimRing(options).start();
  }

  async start(): Promise<this> {
    const { absent, startupMs = 2500 } = this.#options;
    await this.world.start(absent);
    if (startupMs > 0) await this.world.pass(startupMs);
    return this;
  }

  sim(id: string): SimMember {
    return this.world.members.find((member) => member.id === id) as SimMember;
  }

  node(id: string): RingMember {
    return this.sim(id).running;
  }

  /** The names of the replicas of a key, in order of preference. */
  replicas(key: string, db = LWW_DB): readonly string[] {
    return this.world.replicasOf({ db, key }).map(({ id }) => id);
  }

  /** The first running node that believes it leads the key. */
  leader(key: string, db = LWW_DB): string | undefined {
    const position = ringPositionOf(asciiBytes(key), 0, key.length);
    return this.world.members.find(
      ({ actor, member }) => member?.router.leaderOf(member.leaders.partitions.at(db, position) ?? 0) === actor,
    )?.id;
  }

  /** The live values in one node's own copy. */
  storedValues(id: string, key: string, db = LWW_DB): readonly string[] {
    const versions =
      readLocalRecord(this.node(id).node, { db, key })?.siblings.slice(0, db === SIBLINGS_DB ? undefined : 1) ?? [];
    return versions.filter(({ tombstone }) => tombstone !== true).map(({ value }) => bytesToText(value));
  }

  /** Cuts these nodes off from all others. */
  cutOff(...ids: readonly string[]): { heal(): void } {
    return this.world.network.isolate(ids.map((id) => this.sim(id).host));
  }

  /** With `protocol`, the node announces the number of another release. */
  async startNode(id: string, protocol: number = PROTOCOL): Promise<void> {
    this.sim(id).protocol = protocol;
    await this.world.settle(this.sim(id).start());
  }

  async stopNode(id: string): Promise<void> {
    await this.world.settle(this.sim(id).stop());
    await this.world.pass(1);
  }

  /** Opens a connection to a node. `onBytes` receives the server's output. */
  openSocket(id: string, onBytes: (bytes: Uint8Array) => void): SimSocket {
    const { clock, server } = this.sim(id);
    const socket = new SimSocket(clock, onBytes);
    (server ?? assert.fail(`${id} does not run`)).accept(socket);
    return socket;
  }

  /** Opens a connection to a node. `onPush` receives messages that arrive while no command is pending. */
  pipeline(id: string, onPush: (push: PlainReply) => void = () => {}): Pipeline {
    const reader = new ReplyReader();
    let onReply = onPush;
    const socket = this.openSocket(id, (bytes) => {
      reader.push(Buffer.from(bytes));
      for (let reply = reader.next(); reply !== undefined; reply = reader.next()) onReply(plain(reply));
    });
    return (...commands) => {
      const replies: PlainReply[] = [];
      const replied = new Promise<PlainReply[]>((resolve) => {
        onReply = (reply) => {
          if (replies.push(reply) < commands.length) return;
          onReply = onPush;
          resolve(replies);
        };
      });
      socket.receive(Buffer.from(commands.map((command) => `${command}\r\n`).join('')));
      return this.world.settle(replied);
    };
  }

  write(
    id: string,
    key: string,
    value: string | undefined,
    level: Level,
    more: Partial<SimRequest> = {},
  ): Promise<RequestResult> {
    return this.world.settle(this.startWrite(id, key, value, level, more));
  }

  /** Sends the write without advancing time. */
  startWrite(
    id: string,
    key: string,
    value: string | undefined,
    level: Level,
    more: Partial<SimRequest> = {},
  ): Promise<RequestResult> {
    return this.sim(id).ask({ kind: 'write', db: LWW_DB, key, value, level, isPlain: true, ...more });
  }

  read(id: string, key: string, level: Level, more: Partial<SimRequest> = {}): Promise<RequestResult> {
    return this.world.settle(this.sim(id).ask({ kind: 'read', db: LWW_DB, key, level, isPlain: true, ...more }));
  }
}

/** Returns the values of a read, after asserting that it succeeded. */
export function valuesOf(read: RequestResult): readonly string[] {
  assert.equal(read.outcome, 'applied', JSON.stringify(read));
  return read.values;
}

function topologyOf(options: SimRingOptions): Topology {
  const { nodes = 3, buckets = DEFAULT_BUCKETS, editTopology = (topology: Topology) => topology } = options;
  const { replicaCount = DEFAULT_REPLICATION_FACTOR, replicaCountByDc = [], unsharded } = options;
  const names = Array.from({ length: nodes }, (_, n) => `n${n + 1}`);
  const members = options.members ?? names.map((id) => ({ id, host: id, rack: 'r', dc: 'a', weight: 100 }));
  return editTopology(
    buildInitialTopology({
      partitionBits: Math.log2(DEFAULT_PARTITION_COUNT),
      formats: options.older && MIN_PROTOCOL,
      ...options,
      ...initialShardingLayouts(
        unsharded === undefined ? { replicas: { replicaCount, replicaCountByDc } } : { unsharded },
        members,
        buckets,
      ),
      members,
      classes: [{ name: 'main', replicaCount, replicaCountByDc }],
      buckets: buckets.map((bucket) => ({ ...bucket, placementClass: 'main' })),
    }),
  );
}

function overridesOf(options: SimRingOptions): MemberOverrides {
  const {
    keyScope = 'ring',
    multiOverSlots,
    sentinelMinority,
    leaderPlacement,
    partitionsPerMember,
    wrapTransport,
  } = options;
  const { limits = DEFAULT_NODE_OPTIONS.limits, treeSizes, workMemory } = options;
  const [node, server] = [
    { levels: options.levels, limits, workMemory, ...(treeSizes && { treeSizes }) },
    { keyScope, multiOverSlots, sentinelMinority, clientScope: options.clientScope },
  ];
  const membership = {
    repairsVoters: options.voters === undefined,
    leaderPlacement,
    hasReports: options.hasReports === true,
  };
  if (options.isStressed === true) return { node, membership, server, wrapTransport };
  return {
    node: { ...node, engine: IN_MEMORY_ENGINE },
    // `undefined` selects the product's default.
    membership: { ...membership, partitionsPerMember, drainMs: undefined },
    server: {
      ...server,
      timeoutMs: DEFAULT_RING_API_OPTIONS.deadlineMs,
      placeOf: (host) => ({ host, respPort: 7379, peerPort: 17379, tlsPort: 7380 }),
    },
    diskFaults: options.hasFixedLatency === true ? { laterMs: [0, 0] } : {},
    wrapTransport,
  };
}

export function plain(reply: Reply): PlainReply {
  if (reply instanceof ErrorReply) return `-${reply.message}`;
  if (Array.isArray(reply)) return reply.map(plain);
  if (Buffer.isBuffer(reply)) return reply.toString();
  if (reply instanceof Map) return [...reply].flat().map(plain);
  assert(reply === null || typeof reply === 'number' || typeof reply === 'string', 'the reply is of another type');
  return reply;
}
