/**
 * The runtime of a standalone node or ring member: the real disk, clock and other I/O implementations, the options, the
 * listener for write batches, and the logger.
 */
import { resolve } from 'node:path';
import process from 'node:process';
import type { Advice } from '@torc/base/advice';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import type { LatencyEvents } from '@torc/commands/admin/info/latency-events';
import type { NodePorts } from '@torc/node/compose';
import type { EvictionPolicy } from '@torc/node/eviction/budget';
import { FalseRingError } from '@torc/ring/membership/false-ring';
import { ProcessRevertedError, ProcessSupersededError } from '@torc/ring/membership/stale-disk-check';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { MAX_VALUE_BYTES } from '@torc/node/limits';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import type { EngineOptions } from '@torc/storage/options';
import type { RecoveryReport } from '@torc/storage/recovery';
import { useNativeBulkMemory } from './ports/bulk-memory-native.ts';
import { SystemClock } from './ports/clock-system.ts';
import { NativeCompressor } from './ports/compressor-native.ts';
import { DirectoryLock } from './directory/directory-lock.ts';
import { markFalseRing } from './directory/false-ring-marker.ts';
import { FsDisk } from './ports/disk-fs.ts';
import type { EngineJobSettings } from './engine-jobs.ts';
import { WorkerExecutor } from './ports/executor-worker.ts';
import { defaultCompactionThreads } from './process/memory-limit.ts';
import { DescriptorBudget } from './process/descriptor-budget.ts';
import { BackgroundJobMonitor } from './log/job-monitor.ts';
import { type LockHolder, describeHolder } from './directory/lock-holder.ts';
import { NodeLog } from './log/node-log.ts';
import type { NodeStateLogger } from './log/node-state-logger.ts';
import { SystemRandom } from './ports/random-system.ts';
import { DirectoryLockLostError } from './directory/directory-lock-guard.ts';
import { StallRecorder } from './stalls/stall-recorder.ts';
import { SystemThreadMonitor } from './stalls/thread-monitor.ts';
import { workerModuleUrl } from './worker-modules.ts';
import { type LevelFlags, levelsOfFlags } from './settings/level-flags.ts';

export interface NodeRuntimeOptions extends LevelFlags {
  readonly dataDirectory: string;
  /** Maximum size of a stored value, in bytes. This setting must not exceed `MAX_CONFIGURABLE_VALUE_BYTES`. */
  readonly maxValueBytes?: number;
  /** The initial value of `notify-keyspace-events`, from `parseEventClasses`. */
  readonly eventClasses?: number;
  /** `--maxmemory` and `--maxmemory-policy`, if given. An embedded node with neither keeps its stored settings. */
  readonly maxmemoryBytes?: number | undefined;
  readonly maxmemoryPolicy?: EvictionPolicy | undefined;
  /** Continue recovery past damage, discarding the damaged data. */
  readonly salvage?: boolean;
  /** Overrides of the default engine options. */
  readonly engine?: Partial<EngineOptions>;
  /** Default: `SERVER_ADVICE`. */
  readonly advice?: Advice;
  /** The page sizes of collections, for tests. */
  readonly treeSizes?: NodeOptions['treeSizes'];
}

export class NodeRuntime {
  readonly options: NodeOptions;
  readonly ports: NodePorts & { readonly clock: SystemClock; readonly executor: WorkerExecutor };
  readonly listener: CommitLogBatchListener;
  /** Resolves with the error after a fatal disk failure, or when another process has taken over from this node. */
  readonly failed: Promise<Error>;
  /** Resolves when a client sends SHUTDOWN. */
  readonly shutdownRequested: Promise<void>;
  readonly requestShutdown: () => void;
  /** Notified when write batches commit or fail. Unset during recovery, when no client is waiting for a reply. */
  server: CommitLogBatchListener | undefined;
  /**
   * Polls the node's state and logs changes in it. Set once the node is serving. A rejected write batch triggers an
   * immediate poll.
   */
  watch: NodeStateLogger | undefined;
  /** The number of other members. Their connections count against the open file limit. */
  peers = 0;
  /** Returns `false` once the directory lock is lost. The node must then send no more replies. */
  readonly holdsDirectory: () => boolean;
  readonly log: NodeLog;
  readonly jobs: BackgroundJobMonitor;
  readonly #directory: string;
  readonly #lock: DirectoryLock;
  readonly #disk: FsDisk;
  readonly #beganMs = performance.now();
  /** When the shutdown began. */
  #stopMs: number | undefined;

  /** Locks the data directory, creating it durably if necessary. */
  static async acquire(options: NodeRuntimeOptions, log: NodeLog): Promise<NodeRuntime> {
    const onWait = (holder: LockHolder): void => log.emit('waits-for-holder', { holder: describeHolder(holder) });
    return new NodeRuntime(options, log, await DirectoryLock.acquire(options.dataDirectory, onWait, options.advice));
  }

  private constructor(options: NodeRuntimeOptions, log: NodeLog, lock: DirectoryLock) {
    const { lockGuard } = lock;
    useNativeBulkMemory();
    const clock = new SystemClock();
    this.#disk = new FsDisk(options.dataDirectory, lockGuard.require, clock);
    this.#lock = lock;
    this.holdsDirectory = lockGuard.isHeld;
    this.#directory = resolve(options.dataDirectory);
    this.log = log;
    this.jobs = new BackgroundJobMonitor(log);
    this.options = nodeOptions(options);
    const settings: EngineJobSettings = { root: options.dataDirectory, lockNonce: lockGuard.nonce };
    const jobs = { module: () => workerModuleUrl('engine-jobs'), settings };
    const dedicated = { kind: 'compact', threads: this.options.engine.compactionThreads };
    this.ports = {
      clock,
      random: new SystemRandom(),
      disk: this.#disk,
      probe: NO_OP_PROBE,
      compressor: new NativeCompressor(),
      executor: new WorkerExecutor({ ...jobs, threads: 1, dedicated, ended: this.jobs.ended }),
    };
    const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
    this.failed = failed;
    const { promise: shutdownRequested, resolve: requestShutdown } = Promise.withResolvers<void>();
    this.shutdownRequested = shutdownRequested;
    this.requestShutdown = () => {
      log.emit('shutdown-asked', {});
      requestShutdown();
    };
    this.listener = {
      durable: (batch) => this.server?.durable(batch),
      refused: (batch) => {
        this.watch?.poll();
        this.server?.refused(batch);
      },
      abandoned: (above) => this.server?.abandoned?.(above),
      stopped: (error) => {
        // The loss of the directory lock has already been reported by the `onLoss` handler below.
        if (error instanceof DirectoryLockLostError) return;
        if (error instanceof ProcessSupersededError) log.emit('superseded', { error: error.message });
        else if (error instanceof FalseRingError) this.#noteFalseRing(error);
        else if (error instanceof ProcessRevertedError) log.emit('reverted', { error: error.message });
        else log.emit('disk-failed', { error: error.message });
        this.server?.stopped(error);
        fail(error);
      },
    };
    lockGuard.onLoss((error) => {
      log.emit('directory-lost', { error: error.message });
      this.server?.stopped(error);
      fail(error);
    });
  }

  /**
   * Creates a runtime that logs nothing, for an embedded node. The embedding program receives errors from the calls
   * that it makes on the node.
   */
  static acquireSilently(options: NodeRuntimeOptions): Promise<NodeRuntime> {
    return NodeRuntime.acquire(options, new NodeLog());
  }

  /**
   * Returns a function that gives the number of clients that the open file limit allows. Throws a `FileLimitError` if
   * it allows none.
   */
  clientLimit(wanted: number): () => number {
    const { compactionThreads } = this.options.engine;
    const engineFiles = (): number => this.#disk.openFiles;
    const room = new DescriptorBudget({ engineFiles, peers: () => this.peers, compactionThreads });
    room.requireOneClient();
    const allowed = room.maxClients();
    if (allowed < wanted) this.log.emit('fewer-clients', { allowed, wanted, openFiles: room.limit });
    return room.maxClients;
  }

  starting(version: string): void {
    this.log.emit('starting', { version, processId: process.pid, directory: this.#directory });
  }

  report({ gaps, fresh, tables, keys, batches, cutBytes, cutAt, manifestCutBytes }: RecoveryReport): void {
    if (cutAt !== undefined) this.log.emit('log-tail-cut', { ...cutAt, cutBytes });
    if (manifestCutBytes > 0) this.log.emit('manifest-tail-cut', { cutBytes: manifestCutBytes });
    for (const gap of gaps) this.log.emit('range-given-up', { lastBatch: undefined, ...gap });
    if (fresh) this.log.emit('created', {});
    else this.log.emit('recovered', { tables, keys, batches, cutBytes, tookMs: this.ageMs });
  }

  /** Starts recording the stalls of the event loop. Not for an embedded node, whose program owns the event loop. */
  recordStalls(latency: LatencyEvents, wallMs: () => number): void {
    latency.stalls.isRecording = true;
    const recorder = new StallRecorder(new SystemThreadMonitor(), (durationMs, parts) =>
      latency.addStall({ wallMs: wallMs(), durationMs, parts }),
    );
    this.ports.clock.recordStalls(recorder);
  }

  /** Whole milliseconds since the runtime was created. */
  get ageMs(): number {
    return Math.round(performance.now() - this.#beganMs);
  }

  /** Called before the node is closed. From now on, job errors are not reported as failures. */
  stopping(connections: number): void {
    this.#stopMs = performance.now();
    this.jobs.close();
    this.log.emit('stopping', { connections });
  }

  #noteFalseRing({ message }: FalseRingError): void {
    this.log.emit('false-ring', { error: message });
    markFalseRing(this.#disk, message);
  }

  /** Releases the data directory. Call this after the node has been closed. */
  async close(): Promise<void> {
    await this.ports.executor.close();
    this.ports.clock.close();
    this.#disk.closeFiles();
    this.#lock.release();
    if (this.#stopMs === undefined) return;
    this.log.emit('stopped', { tookMs: Math.round(performance.now() - this.#stopMs) });
  }
}

function nodeOptions({
  salvage = false,
  maxValueBytes,
  engine = {},
  eventClasses = 0,
  maxmemoryBytes,
  maxmemoryPolicy,
  treeSizes,
  advice = DEFAULT_NODE_OPTIONS.advice,
  ...levelFlags
}: NodeRuntimeOptions): NodeOptions {
  const { limits } = DEFAULT_NODE_OPTIONS;
  const maxmemory = { maxBytes: maxmemoryBytes, policy: maxmemoryPolicy };
  const compactionThreads = defaultCompactionThreads(engine.memoryBytes ?? DEFAULT_NODE_OPTIONS.engine.memoryBytes);
  return {
    ...DEFAULT_NODE_OPTIONS,
    engine: { ...DEFAULT_NODE_OPTIONS.engine, compactionThreads, ...engine, salvage },
    limits: { ...limits, valueBytes: Math.min(maxValueBytes ?? limits.valueBytes, MAX_VALUE_BYTES) },
    eventClasses,
    levels: levelsOfFlags(levelFlags),
    advice,
    ...((maxmemoryBytes ?? maxmemoryPolicy) !== undefined && { maxmemory }),
    ...(treeSizes && { treeSizes }),
  };
}
