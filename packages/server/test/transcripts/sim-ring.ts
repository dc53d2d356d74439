/**
 * Three to five whole nodes with their RESP servers in the simulator, and a transcript of everything that they send.
 * The ring has one partition by default, and its network has no jitter, so that the transcript stays short and regular.
 */
import assert from 'node:assert/strict';
import type { Topology } from '@torc/cluster/topology/topology';
import { RingApi } from '@torc/node/ring-api';
import { composeNode, type NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '@torc/sim/clock';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimNetwork } from '@torc/sim/network/network';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import { SlotsScannedByThisNode } from '@torc/commands/routing/slots-scanned-by-this-node';
import { RespServer } from '../../src/resp/resp-server.ts';
import type { RedisEmulationOptions } from '../../src/resp/resp-server-options.ts';
import type { ServerRingAccess, RingOptions } from '../../src/admin/server-ring-access.ts';
import { FakeSocket } from '../simulated-server/fake-socket.ts';
import { ErrorReply, type Reply, ReplyReader } from '@torc/testkit/clients/reply-reader';
import { messageLines, replyText } from './message-text.ts';
import { tapTransport } from './tapped-transport.ts';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'] as const;
const LATENCY = { baseMs: 1, jitterMs: 0, tailShare: 0, tailMs: 0 };
const BUCKETS = [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }] as const;
const OPTIONS = {
  ...DEFAULT_NODE_OPTIONS,
  buckets: BUCKETS,
  engine: { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 64 * 1024 },
};

export type Name = (typeof NAMES)[number];

interface Process {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  node?: TorcNode;
  server?: RespServer;
}

type LinesOf = (bytes: Uint8Array, from: string, to: string) => readonly string[];

/** Sends an inline command on one connection, and advances time until the reply arrives. */
type Client = (command: string) => Promise<string>;

/** A reply with its strings decoded. An error is represented as its text with a leading minus sign. */
export type PlainReply = string | number | null | PlainReply[];

/** Like `Client`, but sends several commands in one socket write. */
export type Pipeline = (...commands: readonly string[]) => Promise<PlainReply[]>;

interface SimRingOptions extends Pick<RingOptions, 'keyScope' | 'withoutMajority'>, RedisEmulationOptions {
  readonly partitionBits?: number;
}

export class SimRing {
  readonly #scheduler = new Scheduler();
  readonly #random = new SimRandom('transcripts');
  readonly network: SimNetwork = new SimNetwork(
    { scheduler: this.#scheduler, random: this.#random.fork('network') },
    { distances: { host: LATENCY, rack: LATENCY, dc: LATENCY, world: LATENCY } },
  );
  readonly #topology: Topology;
  readonly #options: SimRingOptions;
  readonly #processes = new Map<Name, Process>();
  readonly #lines: string[] = [];
  #beganMs: number | undefined;
  #isShown = false;
  #linesOf: LinesOf = messageLines;
  #starts = 0;

  private constructor(names: readonly Name[], options: SimRingOptions) {
    this.#topology = ringOf(names, options.partitionBits ?? 0);
    this.#options = options;
  }

  /** Starts a cluster, and advances time well past its first leader election. */
  static async start(nodes: number, options: SimRingOptions = {}): Promise<SimRing> {
    const names = NAMES.slice(0, nodes);
    const ring = new SimRing(names, options);
    for (const name of names) ring.network.addHost({ name });
    for (const name of names) await ring.startNode(name);
    await ring.pass(3000);
    return ring;
  }

  get nowMs(): number {
    return this.#scheduler.nowMs();
  }

  get transcript(): string {
    return this.#lines.join('\n').trim();
  }

  /**
   * Adds `comment` to the transcript, followed by the messages sent during `action`. Other messages are not recorded.
   */
  async show(comment: string, action: () => Promise<unknown>): Promise<void> {
    this.#beganMs ??= this.#scheduler.nowMs();
    this.#lines.push('', `# ${comment}`);
    this.#isShown = true;
    await action();
    this.#isShown = false;
  }

  /** Sets the function that formats later messages for the transcript. */
  describeBy(linesOf: LinesOf): void {
    this.#linesOf = linesOf;
  }

  /** Pauses a node for `ms`, which delays its timers and its messages. */
  stall(name: Name, ms: number): void {
    this.#note(name, undefined, `stands still for ${ms / 1000} s`);
    this.#processes.get(name)?.clock.block(ms);
  }

  pass(ms: number): Promise<void> {
    return this.#scheduler.runFor(ms);
  }

  connect(name: Name): Client {
    let onReply = (_: string): void => {};
    const socket = new FakeSocket({ highWaterMark: 65_536, onSent: (bytes) => onReply(replyText(bytes)) });
    this.#processes.get(name)?.server?.accept(socket.asSocket());
    return async (command) => {
      this.#note('client', name, command);
      const replied = new Promise<string>((resolve) => {
        onReply = resolve;
      });
      socket.push(Buffer.from(`${command}\r\n`));
      const reply = await this.#scheduler.settle(replied);
      this.#note(name, 'client', reply);
      return reply;
    };
  }

  /** Opens a connection to a node. `onPush` receives messages that arrive while no command is pending. */
  pipeline(name: Name, onPush: (push: PlainReply) => void = () => {}): Pipeline {
    const reader = new ReplyReader();
    let onReply = onPush;
    const onSent = (bytes: Buffer): void => {
      reader.push(bytes);
      for (let reply = reader.next(); reply !== undefined; reply = reader.next()) onReply(plain(reply));
    };
    const socket = new FakeSocket({ highWaterMark: 65_536, onSent });
    this.#processes.get(name)?.server?.accept(socket.asSocket());
    return (...commands) => {
      const replies: PlainReply[] = [];
      const replied = new Promise<PlainReply[]>((resolve) => {
        onReply = (reply) => {
          if (replies.push(reply) < commands.length) return;
          onReply = onPush;
          resolve(replies);
        };
      });
      socket.push(Buffer.from(commands.map((command) => `${command}\r\n`).join('')));
      return this.#scheduler.settle(replied);
    };
  }

  /** Starts removing a member, and advances time until it has handed over its last replica. */
  async drain(name: Name): Promise<void> {
    const { growth } = this.#processes.get(name)?.server?.ringHost?.ring ?? assert.fail(`${name} does not run`);
    const change = await this.#scheduler.settle(growth.apply({ kind: 'remove', node: name }));
    assert(!('refused' in change), JSON.stringify(change));
    for (let waitedMs = 0; !growth.isDraining; waitedMs += 100) {
      assert(waitedMs < 60_000, `${name} still has replicas`);
      await this.pass(100);
    }
  }

  /** Moves a node's records to tables, which removes its commit log. */
  async flush(name: Name): Promise<void> {
    await this.#scheduler.settle(this.#processes.get(name)?.node?.flush() ?? assert.fail(`${name} does not run`));
  }

  killAfter(ms: number, name: Name): void {
    this.#scheduler.at(this.#scheduler.nowMs() + ms, () => {
      const { clock, disk } = this.#processes.get(name) as Process;
      this.#note(name, undefined, 'is killed');
      disk.crash('killed');
      clock.kill();
      this.network.kill(name, 0);
    });
  }

  /** Shuts a node down in the same order as the server does. */
  async stopNode(name: Name): Promise<void> {
    const { node, server } = this.#processes.get(name) as Required<Process>;
    server.finish();
    await this.#scheduler.settle(node.close());
    this.killAfter(0, name);
    await this.pass(1);
  }

  async quiesce(name: Name, forMs: number): Promise<void> {
    const { quiesce } = this.#processes.get(name)?.server?.ringHost?.ring ?? assert.fail(`${name} does not run`);
    const status = await this.#scheduler.settle(quiesce.set(name, forMs));
    assert(!('refused' in status), JSON.stringify(status));
  }

  /** `lacks` lists handshake features that the node does not announce, as if it ran an older release. */
  async startNode(name: Name, lacks: readonly string[] = []): Promise<void> {
    this.#starts += 1;
    const label = `start ${this.#starts}`;
    const random = this.#random.fork(label);
    const clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
    const disk =
      this.#processes.get(name)?.disk.restartProcess({ label, clock }) ??
      new SimDisk({ clock, random: random.fork('disk') });
    disk.faults.set({ laterMs: [0, 0] });
    const process: Process = { clock, disk };
    this.#processes.set(name, process);
    const listener: CommitLogBatchListener = {
      durable: (batch) => process.server?.durable(batch),
      abandoned: (above) => process.server?.abandoned(above),
      refused: () => assert.fail('the disk is full'),
      stopped: (error) => assert.fail(error),
    };
    const onSend = (to: string, bytes: Uint8Array): void => {
      if (this.#isShown) for (const line of this.#linesOf(bytes, name, to)) this.#note(name, to, line);
    };
    const ports = createEnginePorts({
      clock,
      disk,
      random,
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }),
    });
    const composed = composeNode(ports, listener, OPTIONS, {
      actor: NAMES.indexOf(name) + 1,
      topology: this.#topology,
      withoutMajority: this.#options.withoutMajority,
      transport: (own) => {
        const identity = { ...own, features: own.features.filter((feature) => !lacks.includes(feature)) };
        return tapTransport(this.network.open({ host: name, clock, identity }), onSend);
      },
    });
    process.node = await this.#scheduler.settle(composed);
    process.server = serve(process.node, ports, this.#options);
  }

  #note(from: string, to: string | undefined, text: string): void {
    if (!this.#isShown) return;
    const ms = (this.#scheduler.nowMs() - (this.#beganMs ?? 0)).toFixed(0);
    this.#lines.push(
      `${ms.padStart(5)}  ${from.padStart(6)} ${(to === undefined ? '' : `-> ${to}`).padEnd(10)} ${text}`,
    );
  }
}

function plain(reply: Reply): PlainReply {
  if (reply instanceof ErrorReply) return `-${reply.message}`;
  if (Array.isArray(reply)) return reply.map(plain);
  if (Buffer.isBuffer(reply)) return reply.toString();
  if (reply instanceof Map) return [...reply].flat().map(plain);
  assert(reply === null || typeof reply === 'number' || typeof reply === 'string', 'the reply is of another type');
  return reply;
}

/** The replicas of a single partition are on `n1`, the preferred leader, `n2` and `n3`. */
function ringOf(names: readonly Name[], partitionBits: number): Topology {
  const planned = buildInitialTopology({
    members: names.map((id) => ({ id, host: id, rack: 'rack', dc: 'dc', weight: 100 })),
    partitionBits,
    classes: [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }],
    buckets: BUCKETS,
  });
  if (partitionBits > 0) return planned;
  const classes = planned.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map((one) => ({
      ...one,
      replicas: one.replicas.map((replica, at) => ({ ...replica, actor: at + 1 })),
    })),
  }));
  return { ...planned, classes };
}

function serve(node: TorcNode, { clock }: NodePorts, options: SimRingOptions): RespServer {
  const { keyScope = 'ring', sentinelMinority } = options;
  const { member } = node;
  assert(member !== undefined);
  const ring = new RingApi(member, clock);
  const scanScope =
    keyScope === 'node' ? new SlotsScannedByThisNode({ leaders: member.router, ring }, clock) : undefined;
  const ringHost: ServerRingAccess = {
    ring,
    placeOf: (host) => ({ host, respPort: 7379, peerPort: 17379, tlsPort: 7380 }),
    listed: [],
    leaders: member.router,
    keyScope,
    scanScope,
  };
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
    random: () => 0.5,
    shutdown: () => {},
    memoryBytes: OPTIONS.engine.memoryBytes,
    ringHost,
    sentinelMinority,
  });
  member.begin(server.runner);
  scanScope?.begin();
  return server;
}
