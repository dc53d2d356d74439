/** Runs the production RESP server and node with virtual time, one simulated disk and fake sockets. */
import { composeNode, type NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimClock } from '@torc/sim/clock';
import { SimCompressor } from '@torc/sim/compressor';
import { SimDisk, type DiskImage, type SimDiskOptions } from '@torc/sim/disk/disk';
import { SimExecutor } from '@torc/sim/executor';
import { SimCoverageAndFaultProbe, type SimCoverageAndFaultProbeOptions } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { SimScriptWorkers } from '@torc/sim/script-workers';
import { createStorageJobs } from '@torc/storage/jobs';
import type { EngineOptions } from '@torc/storage/options';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { ClientEviction } from '@torc/server/resp/connection/client-eviction';
import { RespServer } from '@torc/server/resp/resp-server';
import { CheckingClient } from './checking-client.ts';
import { ReplyLedger, type ObservedWrites } from './reply-ledger.ts';

const MIB = 1024 * 1024;
const WALL_START_MS = 1_800_000_000_000;
const SILENT: CommitLogBatchListener = { durable(): void {}, refused(): void {}, stopped(): void {} };

export interface RespWorldOptions {
  readonly seed?: number | string;
  /** Probability of taking rarely used code paths. At 1, every sync and every table read runs on the thread pool. */
  readonly cruelty?: number;
  /** Names of rarely used code paths that are forced every time. */
  readonly always?: SimCoverageAndFaultProbeOptions['always'];
  readonly engine?: Partial<EngineOptions>;
  readonly valueBytes?: number;
  readonly workMemory?: NodeOptions['workMemory'];
  readonly disk?: SimDiskOptions;
  readonly planted?: readonly PlantedBug[];
  readonly latencyBudgetMs?: number;
  /** Whether the reply ledger intercepts the node's reads and writes. Default: true. */
  readonly hasLedger?: boolean;
}

export class RespWorld {
  readonly scheduler: Scheduler = new Scheduler();
  readonly random: SimRandom;
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly probe: SimCoverageAndFaultProbe;
  readonly ledger: ReplyLedger = new ReplyLedger();
  readonly clients: CheckingClient[] = [];
  readonly cuts: ClientEviction[] = [];
  stopped: Error | undefined;
  readonly #options: NodeOptions;
  #node: TorcNode | undefined;
  #server: RespServer | undefined;

  private constructor(options: RespWorldOptions) {
    const { seed = 1, cruelty = 0, always = [], engine = {}, disk = {}, planted = [], workMemory } = options;
    this.random = new SimRandom(seed);
    this.clock = new SimClock(this.scheduler, { wallStartMs: WALL_START_MS });
    this.disk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') }, disk);
    this.probe = new SimCoverageAndFaultProbe({ random: this.random.fork('probe'), cruelty, always, planted });
    const limits = { ...DEFAULT_NODE_OPTIONS.limits, valueBytes: options.valueBytes ?? 4 * MIB };
    const small = {
      reserveBytes: 4096,
      aheadBytes: 0,
      scrubBytesPerSecond: 0,
      memoryBytes: 16 * MIB,
      memtableBytes: 4 * MIB,
    };
    const sizes = { ...DEFAULT_NODE_OPTIONS.engine, ...small, ...engine };
    this.#options = { ...DEFAULT_NODE_OPTIONS, limits, engine: sizes, workMemory };
  }

  static async open(options: RespWorldOptions = {}): Promise<RespWorld> {
    const world = new RespWorld(options);
    await world.#open(options);
    return world;
  }

  get node(): TorcNode {
    return this.#node as TorcNode;
  }

  get server(): RespServer {
    return this.#server as RespServer;
  }

  connect(highWaterMark = 64 * 1024, afterSend?: () => void): CheckingClient {
    const client = new CheckingClient(`client ${this.clients.length}`, this.ledger, highWaterMark, afterSend);
    this.clients.push(client);
    this.server.accept(client.socket.asSocket());
    return client;
  }

  /** Limits the disk's free space to `roomBytes`. */
  fill(roomBytes: number): void {
    this.disk.capacityBytes = this.disk.usedBytes() + roomBytes;
  }

  /** Advances time until every command is answered. Returns `false` if that does not happen within `limitMs`. */
  answered(limitMs = 10_000): Promise<boolean> {
    return this.scheduler.runUntil(() => this.clients.every(({ unanswered }) => unanswered === 0), limitMs);
  }

  /** Opens a second node on a disk image, and checks its contents against the reply ledger. */
  async judge(image: DiskImage, known: ObservedWrites, name: string): Promise<void> {
    const scheduler = new Scheduler();
    const clock = new SimClock(scheduler, { wallStartMs: WALL_START_MS });
    const random = this.random.fork(name);
    const disk = new SimDisk({ clock, random }, { image });
    const probe = new SimCoverageAndFaultProbe({ random, cruelty: 0 });
    const node = await scheduler.settle(composeNode(portsOf({ clock, disk, random, probe }), SILENT, this.#options));
    this.ledger.judgeImage(node, known, name);
  }

  async #open({ latencyBudgetMs, hasLedger = true }: RespWorldOptions): Promise<void> {
    const { clock, disk, probe, ledger } = this;
    const listener: CommitLogBatchListener = {
      durable: (batch) => {
        ledger.durable(batch);
        this.#server?.durable(batch);
      },
      refused: (batch) => {
        ledger.refused(batch);
        this.#server?.refused(batch);
      },
      stopped: (error) => {
        this.stopped = error;
        this.#server?.stopped();
      },
    };
    const ports = portsOf({ clock, disk, probe, random: this.random.fork('node') });
    this.#node = await this.scheduler.settle(composeNode(ports, listener, this.#options));
    if (hasLedger) ledger.listen(this.#node);
    const commandRandom = this.random.fork('commands');
    this.#server = new RespServer(this.#node, clock, {
      host: 'nowhere',
      port: 0,
      maxConnections: 100,
      limits: DEFAULT_RESP_LIMITS,
      latencyBudgetMs,
      version: '0',
      runId: '0',
      directory: 'nowhere',
      sync: 'always',
      debugAllowed: false,
      random: () => commandRandom.fraction(),
      shutdown: () => undefined,
      scriptWorkers: new SimScriptWorkers(clock, this.random.fork('scripts')),
      onEviction: (cut) => this.cuts.push(cut),
    });
  }
}

interface SimPorts {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly probe: SimCoverageAndFaultProbe;
  readonly random: SimRandom;
}

function portsOf(ports: SimPorts): NodePorts {
  const files = { ...ports, compressor: new SimCompressor() };
  const jobs = createStorageJobs(files);
  return { ...files, executor: new SimExecutor({ clock: ports.clock, random: ports.random.fork('executor'), jobs }) };
}
