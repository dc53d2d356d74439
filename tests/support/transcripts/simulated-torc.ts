/** A standalone node or a ring of three, with the production RESP server, on simulated time, disks and sockets. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { memberOf } from '@torc/control/member';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { RespServer } from '@torc/server/resp/resp-server';
import { SimClock } from '@torc/sim/clock';
import { SimSocket, simulatedServerOptions } from '@torc/sim/cluster/member-resp-server';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { type ReplyTree, ReplyTreeReader } from '@torc/testkit/clients/reply-tree';
import { IN_MEMORY_ENGINE, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import type { TestConnection, TestServer } from './replay.ts';

/** `unsharded` is the default ring. */
export const LAYOUTS = ['standalone', 'unsharded', 'sharded'] as const;
export type Layout = (typeof LAYOUTS)[number];

export interface Setup extends Pick<SimRingOptions, 'always' | 'limits' | 'treeSizes'> {
  readonly layout: Layout;
  /** The index of the node that clients connect to. Default: 0, which leads database 0 if that is unsharded. */
  readonly entryNode?: number;
}

interface RunningNode {
  readonly node: TorcNode;
  openSocket(onBytes: (bytes: Uint8Array) => void): SimSocket;
}

/** Four partitions are enough for each node to lead some keys and forward others. */
const SHARDED = { unsharded: [], partitionBits: 2 };
/** A new ring moves leaders for a few seconds, and each move invalidates the keys that clients track. */
const STARTUP_MS = 10_000;
const WALL_START_MS = 1_800_000_000_000;
/** Virtual times: for a reply, and for a request to reach the leader and block there. */
const REPLY_TIMEOUT_MS = 10_000;
const SETTLE_MS = 100;

export class SimulatedTorc implements TestServer {
  readonly #scheduler: Scheduler;
  readonly #nodes: readonly RunningNode[];
  readonly #entryNode: number;

  private constructor(scheduler: Scheduler, nodes: readonly RunningNode[], entryNode: number) {
    this.#scheduler = scheduler;
    this.#nodes = nodes;
    this.#entryNode = entryNode;
  }

  static async start({ layout, entryNode = 0, ...options }: Setup): Promise<SimulatedTorc> {
    if (layout === 'standalone') {
      const scheduler = new Scheduler();
      return new SimulatedTorc(scheduler, [await startStandaloneNode(scheduler, options)], entryNode);
    }
    // Leaders that follow the clients would turn the entry node into the leader, in the middle of some case.
    const shape = { ...(layout === 'sharded' && SHARDED), leaderPlacement: 'spread' } as const;
    const ring = await SimRing.start({ ...options, ...shape, startupMs: STARTUP_MS });
    const leader = ring.leader('');
    const members = ring.world.members.toSorted((a, b) => Number(b.id === leader) - Number(a.id === leader));
    const nodes = members.map(
      ({ id, running }): RunningNode => ({ node: running.node, openSocket: (onBytes) => ring.openSocket(id, onBytes) }),
    );
    return new SimulatedTorc(ring.world.scheduler, nodes, entryNode);
  }

  /** The number of collection pages that commands have looked up, on all nodes. */
  get pageLookups(): number {
    return this.#nodes.reduce((sum, { node }) => sum + node.pageLookups, 0);
  }

  get committedTransactions(): number {
    return this.#nodes.reduce((sum, { node }) => sum + (memberOf(node)?.transactions.counts.committed ?? 0), 0);
  }

  connect(entryNode: number = this.#entryNode): TestConnection {
    const scheduler = this.#scheduler;
    const reader = new ReplyTreeReader();
    const socket = (this.#nodes[entryNode] as RunningNode).openSocket((bytes) => reader.push(Buffer.from(bytes)));
    let isClosed = false;
    socket.on('close', () => {
      isClosed = true;
    });
    const receiveWithin = async (limitMs: number): Promise<ReplyTree | undefined> => {
      let reply: ReplyTree | undefined;
      await scheduler.runUntil(() => (reply ??= reader.next()) !== undefined, limitMs);
      return reply;
    };
    return {
      send: (bytes) => socket.receive(bytes),
      receive: async () => (await receiveWithin(REPLY_TIMEOUT_MS)) ?? assert.fail('the server sent no reply'),
      receiveUnlessBlocked: () => receiveWithin(SETTLE_MS),
      close: async () => {
        socket.destroy();
        await scheduler.runUntil(() => isClosed);
      },
    };
  }
}

async function startStandaloneNode(
  scheduler: Scheduler,
  { always = [], ...options }: Omit<Setup, 'layout' | 'entryNode'>,
): Promise<RunningNode> {
  const random = new SimRandom('command transcripts').fork('standalone');
  const clock = new SimClock(scheduler, { wallStartMs: WALL_START_MS });
  const disk = new SimDisk({ clock, random: random.fork('disk') });
  const probe = new SimCoverageAndFaultProbe({ random, cruelty: 0, always });
  let server: RespServer | undefined;
  const listener: CommitLogBatchListener = {
    durable: (batch) => server?.durable(batch),
    abandoned: (above) => server?.abandoned(above),
    refused: () => assert.fail('the disk is full'),
    stopped: (error) => assert.fail(error),
  };
  const ports = createEnginePorts({ clock, disk, random, probe });
  const node = await scheduler.settle(
    composeNode(ports, listener, { ...DEFAULT_NODE_OPTIONS, engine: IN_MEMORY_ENGINE, ...options }),
  );
  server = new RespServer(node, clock, simulatedServerOptions(clock, random.fork('server')));
  return {
    node,
    openSocket: (onBytes) => {
      const socket = new SimSocket(clock, onBytes);
      server.accept(socket as unknown as Socket);
      return socket;
    },
  };
}
