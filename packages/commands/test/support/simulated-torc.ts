/** A standalone node or a ring of three, with the production RESP server, on simulated time, disks and sockets. */
import assert from 'node:assert/strict';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { withShardingLayout } from '@torc/cluster/topology/database-layout';
import { DEFAULT_LIMITS, type NodeLimits } from '@torc/node/limits';
import type { Socket } from 'node:net';
import type { TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import { RingApi } from '@torc/node/ring-api';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { RespServer } from '@torc/server/resp/resp-server';
import { SimClock } from '@torc/sim/clock';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { SimSocket } from '@torc/sim/cluster/member-resp-server';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimNetwork } from '@torc/sim/network/network';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { SimScriptWorkers } from '@torc/sim/script-workers';
import { type ReplyTree, ReplyTreeReader } from '@torc/testkit/clients/reply-tree';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { TestConnection, TestServer } from './replay.ts';

export interface Setup {
  readonly kind: 'standalone' | 'ring';
  readonly treeSizes: TreeSizeLimits;
  /** The index of the node that clients connect to. */
  readonly entryNode: number;
  /** Whether database 0 of a ring is unsharded. */
  readonly isUnsharded?: boolean;
  readonly limits?: NodeLimits;
  /** Rarely taken code paths that are forced every time. */
  readonly always?: readonly string[];
}

interface RunningNode {
  readonly node: TorcNode;
  readonly server: RespServer;
  readonly clock: SimClock;
}

const MEMBERS = ['n1', 'n2', 'n3'];
const LATENCY = { baseMs: 1, jitterMs: 0, tailShare: 0, tailMs: 0 };
const ENGINE = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 4096, aheadBytes: 0 };
const WALL_START_MS = 1_800_000_000_000;
/** Virtual times: for the first elections, for a reply, and for a request to reach the leader and block there. */
const STARTUP_MS = 3000;
const REPLY_TIMEOUT_MS = 10_000;
const SETTLE_MS = 100;

export class SimulatedTorc implements TestServer {
  readonly #scheduler = new Scheduler();
  readonly #random = new SimRandom('command transcripts');
  readonly #nodes: RunningNode[] = [];
  readonly #setup: Setup;

  private constructor(setup: Setup) {
    this.#setup = setup;
  }

  static async start(setup: Setup): Promise<SimulatedTorc> {
    const torc = new SimulatedTorc(setup);
    await (setup.kind === 'ring' ? torc.#startRing() : torc.#startNode('standalone'));
    return torc;
  }

  /** The number of collection pages that commands have looked up, on all nodes. */
  get pageLookups(): number {
    return this.#nodes.reduce((sum, { node }) => sum + node.pageLookups, 0);
  }

  connect(entryNode: number = this.#setup.entryNode): TestConnection {
    const scheduler = this.#scheduler;
    const { server, clock } = this.#nodes[entryNode] as RunningNode;
    const reader = new ReplyTreeReader();
    const socket = new SimSocket(clock, (bytes) => reader.push(Buffer.from(bytes)));
    let isClosed = false;
    server.accept(socket as unknown as Socket);
    socket.on('close', () => {
      isClosed = true;
    });
    const receiveWithin = async (limitMs: number): Promise<ReplyTree | undefined> => {
      let reply: ReplyTree | undefined;
      await scheduler.runUntil(() => (reply ??= reader.next()) !== undefined, limitMs);
      return reply;
    };
    return {
      send: (bytes) => void clock.setTimer(0, () => socket.emit('data', bytes)),
      receive: async () => (await receiveWithin(REPLY_TIMEOUT_MS)) ?? assert.fail('the server sent no reply'),
      receiveUnlessBlocked: () => receiveWithin(SETTLE_MS),
      close: async () => {
        socket.destroy();
        await scheduler.runUntil(() => isClosed);
      },
    };
  }

  async #startRing(): Promise<void> {
    const network = new SimNetwork(
      { scheduler: this.#scheduler, random: this.#random.fork('network') },
      { distances: { host: LATENCY, rack: LATENCY, dc: LATENCY, world: LATENCY } },
    );
    const sharded = buildInitialTopology({
      members: MEMBERS.map((id) => ({ id, host: id, rack: 'rack', dc: 'dc', weight: 100 })),
      partitionBits: 2,
      classes: [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }],
      buckets: DEFAULT_BUCKETS.map((bucket) => ({ ...bucket, placementClass: 'main' })),
    });
    const topology =
      this.#setup.isUnsharded === true
        ? withShardingLayout(withUnshardedPlacementClass(sharded), [0], 'unsharded')
        : sharded;
    for (const name of MEMBERS) network.addHost({ name });
    for (const [index, host] of MEMBERS.entries()) {
      await this.#startNode(host, (clock) => ({
        actor: index + 1,
        topology,
        transport: (identity) => network.open({ host, clock, identity }),
      }));
    }
    await this.#scheduler.runFor(STARTUP_MS);
  }

  async #startNode(name: string, membership?: (clock: SimClock) => Parameters<typeof composeNode>[3]): Promise<void> {
    const { always = [], limits = DEFAULT_LIMITS, treeSizes } = this.#setup;
    const random = this.#random.fork(name);
    const clock = new SimClock(this.#scheduler, { wallStartMs: WALL_START_MS });
    const disk = new SimDisk({ clock, random: random.fork('disk') });
    const ports = createEnginePorts({
      clock,
      disk,
      random,
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0, always }),
    });
    let server: RespServer | undefined;
    const listener: CommitLogBatchListener = {
      durable: (batch) => server?.durable(batch),
      abandoned: (above) => server?.abandoned(above),
      refused: () => assert.fail('the disk is full'),
      stopped: (error) => assert.fail(error),
    };
    const options = { ...DEFAULT_NODE_OPTIONS, engine: ENGINE, limits, treeSizes };
    const node = await this.#scheduler.settle(composeNode(ports, listener, options, membership?.(clock)));
    server = serve(node, clock, random.fork('server'));
    this.#nodes.push({ node, server, clock });
  }
}

function serve(node: TorcNode, clock: SimClock, random: SimRandom): RespServer {
  const { member } = node;
  const server = new RespServer(node, clock, {
    host: 'nowhere',
    port: 0,
    maxConnections: 100,
    limits: DEFAULT_RESP_LIMITS,
    version: '0',
    runId: '0',
    directory: 'nowhere',
    sync: 'always',
    debugAllowed: false,
    saves: { list: () => Promise.resolve([]), remove: () => Promise.resolve() },
    random: () => random.fraction(),
    shutdown: () => {},
    memoryBytes: ENGINE.memoryBytes,
    scriptWorkers: new SimScriptWorkers(clock, random.fork('scripts')),
    ...(member && {
      ringHost: { ring: new RingApi(member, clock), leaders: member.router, listed: [], placeOf: () => undefined },
    }),
  });
  member?.begin(server.runner);
  return server;
}
