/** A client of a simulated ring. It sends one request or one pipeline at a time, each to a node of its choice. */
import type { Level } from '@torc/base/consistency-level';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { SimRandom } from '../random.ts';
import { LWW_DB, formatDbAndKey, CUSTOM_REPLICA_COUNT_DB, SIBLING_VALUES_DB } from './buckets.ts';
import { describeCall, wasServedByLeader, type CompletedCall, type CallLog, type ClientRequest } from './call-log.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { FaultInjector } from './fault-injector.ts';
import type { WriteDurabilityCheckInput } from './write-durability.ts';
import { scanDatabase, type ScanResult } from './scans.ts';
import { type ClientPlan, type ClusterPlan, leaderLevelOf } from './plan.ts';
import {
  EXEC_ABORTED,
  mayServeRequestWithoutLeader,
  type RequestResult,
  WRITE_CONDITION_FAILED_CODE,
} from './requests.ts';
import type { SimConnection } from './sim-connection.ts';
import type { SimMember } from './sim-member.ts';

const HURRIED_MS = 50;
/** Maximum number of attempts to find a running node before a request is skipped. The attempts are `LOOK_MS` apart. */
const MAX_LOOKS = 5000;
const LOOK_MS = 20;
/**
 * Number of calls after which one of the keys that are accessed at mixed consistency levels is replaced by a new key.
 * If the keys never changed, later writes would overwrite a lost write before the checker could notice the loss.
 */
const CALLS_PER_KEY = 40;
/**
 * `SCANS` is the probability, per request, that a client scans a whole database. `SAMPLES` is the probability that the
 * client checks whether a write has reached the replicas' disks.
 */
const SCANS = 0.003;
const SAMPLES = 0.005;
/**
 * `PIPELINES` is the probability that a client sends a pipeline instead of a single request. `MAX_PIPELINED` is the
 * maximum number of requests in a pipeline.
 */
const PIPELINES = 0.12;
const MAX_PIPELINED = 6;
/** The longest pause between WATCH and EXEC. */
const MAX_THINK_MS = 40;
const EPISODE_PAUSE_MS = 200;

/**
 * The strong consistency levels. At these levels, half of the requests go to keys that are checked as linearizable
 * registers or exact counters.
 */
const STRONG: ReadonlySet<Level> = new Set(['sloppy', 'quorum', 'strict', 'all']);

/** The rejections that follow from the request, the data or a limit, and so say nothing about availability. */
const REFUSALS: ReadonlySet<string | undefined> = new Set([
  WRITE_CONDITION_FAILED_CODE,
  EXEC_ABORTED,
  'LEVEL',
  'SIBLINGS',
  'OOM',
  'ERR',
]);

type Drawn = Omit<ClientRequest, 'client' | 'level'>;

export interface ClusterClientDependencies {
  readonly plan: ClusterPlan;
  readonly world: ClusterWorld;
  readonly log: CallLog;
  readonly faults: FaultInjector;
  readonly probe: TestInstrumentationProbe;
  /**
   * `scans`, `samples` and `violations` are lists shared by all clients, which append their results to them. `scans`
   * holds the completed database scans.
   */
  readonly scans: ScanResult[];
  readonly samples: WriteDurabilityCheckInput[];
  readonly violations: string[];
}

export class ClusterClient {
  readonly #plan: ClientPlan;
  readonly #run: ClusterClientDependencies;
  readonly #random: SimRandom;
  /** The last reply that carried a causal context, by key. */
  readonly #read = new Map<string, RequestResult>();
  readonly #connections = new Map<SimMember, SimConnection>();

  constructor(plan: ClientPlan, run: ClusterClientDependencies, random: SimRandom) {
    this.#plan = plan;
    this.#run = run;
    this.#random = random;
  }

  async run(): Promise<void> {
    const { plan, world } = this.#run;
    const { pauseMs, burst, everyMs } = plan.workload.pace;
    const { name, operations, dc } = this.#plan;
    const beganMs = world.scheduler.nowMs();
    const anyMember = (): SimMember => {
      const near = world.members.filter((member) => member.dc === dc);
      return this.#random.pick(near.length > 0 ? near : world.members);
    };
    for (let done = 0, count = 1; done < operations; done += count) {
      count = this.#random.chance(PIPELINES)
        ? Math.min(2 + this.#random.below(MAX_PIPELINED - 1), operations - done)
        : 1;
      const untilBurstMs = burst > 0 ? beganMs + Math.floor(done / burst) * everyMs - world.scheduler.nowMs() : 0;
      await world.sleep(Math.max(0, untilBurstMs) + this.#random.fraction() * 2 * pauseMs * count);
      let at = anyMember();
      for (let looks = 0; at.member === undefined && looks < MAX_LOOKS; looks += 1) {
        await world.sleep(LOOK_MS);
        at = anyMember();
      }
      if (at.member === undefined) continue;
      if (count === 1 && this.#random.chance(SAMPLES)) await this.#sample(at, `${name}.${done}`);
      else await this.#send(at, done, count);
      const scan = this.#random.chance(SCANS * count)
        ? await scanDatabase(world, this.#run.log, this.#random, leaderLevelOf(plan.workload))
        : undefined;
      if (scan !== undefined) this.#run.scans.push(scan);
    }
  }

  /** Sends single requests to the given members until `isOver`. */
  async runUntil(isOver: () => boolean, targets: readonly SimMember[]): Promise<void> {
    const { world } = this.#run;
    for (let done = 0; !isOver(); done += 1) {
      const at = this.#random.pick(this.#random.chance(0.7) ? targets : world.members);
      if (at.member !== undefined) await this.#send(at, done, 1);
      await world.sleep(this.#random.fraction() * 2 * EPISODE_PAUSE_MS);
    }
    for (const connection of this.#connections.values()) connection.close();
  }

  /** Sends `count` requests together, and waits for their answers. */
  async #send(at: SimMember, first: number, count: number): Promise<void> {
    const random = this.#random;
    const { name, reads, writes, hurry } = this.#plan;
    const writeLevel = random.pick(writes);
    // In a pipeline, use the same consistency level for reads and writes where possible. Changing the level takes a
    // TORC.LEVEL command, which waits for all earlier commands in the pipeline to finish.
    const readLevel = count > 1 && reads.includes(writeLevel) ? writeLevel : random.pick(reads);
    const pipeline = count > 1 ? `${name}.${first}` : undefined;
    const intents = Array.from({ length: count }, (_, n): ClientRequest => {
      const isRead = random.chance(0.45);
      const level = isRead ? readLevel : writeLevel;
      const read = this.#drawRead(level);
      return { ...(isRead ? read : this.#write(read, `${name}.${first + n}`, at)), client: name, level, pipeline };
    });
    const timeoutMs = random.chance(hurry) ? HURRIED_MS : undefined;
    if (this.#connections.get(at)?.isOpen !== true) this.#connections.set(at, at.connect());
    const [only] = intents as [ClientRequest];
    if (count === 1 && only.kind === 'compare-and-set') return this.#watchAndSet(at, only, timeoutMs);
    if (count > 1) this.#run.probe.reached('clients: pipeline');
    await Promise.all(intents.map((intent) => this.#ask(at, intent, timeoutMs)));
  }

  /** Runs a compare-and-set: WATCH, a read, then a write in MULTI/EXEC, which aborts if another client writes first. */
  async #watchAndSet(at: SimMember, write: ClientRequest, timeoutMs: number | undefined): Promise<void> {
    const read = await this.#ask(at, { ...write, kind: 'read', form: 'watch', value: undefined }, timeoutMs);
    if (read.outcome !== 'applied') return;
    await this.#run.world.sleep(this.#random.fraction() * MAX_THINK_MS);
    await this.#ask(at, { ...write, form: 'multi', expected: read.values[0] }, timeoutMs);
  }

  async #ask(at: SimMember, intent: ClientRequest, timeoutMs: number | undefined): Promise<RequestResult> {
    const call = await this.#run.log.ask(at, intent, timeoutMs, this.#connections.get(at));
    const { answer } = call;
    if (this.#run.faults.isJudgingBrokenLink(at, call.invoked.atMs))
      this.#run.probe.reached('judged: calls beside a broken link');
    if (answer.context !== undefined) this.#read.set(formatDbAndKey(call), answer);
    if (answer.outcome !== 'applied' && timeoutMs === undefined && this.#hadToSucceed(at, call)) {
      this.#run.violations.push(
        `key ${formatDbAndKey(call)}: ${describeCall(call)} failed, although enough nodes were reachable`,
      );
    }
    if (answer.isLeaderless === true && timeoutMs === undefined && this.#hadToReachLeader(at, call))
      this.#run.violations.push(`key ${formatDbAndKey(call)}: ${describeCall(call)}, but had to reach the leader`);
    return answer;
  }

  /** Whether the call was promised to be linearizable. At `sloppy`, that depends on the faults. */
  #hadToReachLeader(at: SimMember, call: CompletedCall): boolean {
    if (call.level === 'quorum') return true;
    if (call.level !== 'sloppy' || call.placedMs === undefined) return false;
    const reached = this.#run.faults.reachable(at, call.invoked.atMs);
    return reached !== undefined && this.#run.world.replicasOf(call).every((replica) => reached.includes(replica));
  }

  /**
   * Whether Torc's availability guarantee required this call to succeed. The guarantee has two parts. Any command must
   * succeed if a majority of the key's replicas is reachable. At consistency levels `one` and `sloppy`, a write that is
   * eligible for hinted handoff must succeed at whichever node receives it.
   */
  #hadToSucceed(at: SimMember, call: CompletedCall): boolean {
    const { level, kind, db, answer } = call;
    const reached = this.#run.faults.reachable(at, call.invoked.atMs);
    if (reached === undefined || REFUSALS.has(answer.code)) return false;
    if (answer.code === 'DAMAGED' && this.#run.world.hasCorruptedMember) return false;
    const replicas = this.#run.world.replicasOf(call);
    const { length } = replicas.filter((replica) => reached.includes(replica));
    // If all replicas are reachable, a request at any consistency level must succeed, unless replicas are moving
    // between nodes. After each step of a move the followers have to catch up. Until they have, consistency levels that
    // need more than a majority are rejected.
    if (length === replicas.length && call.placedMs !== undefined) return true;
    if (level !== 'one' && level !== 'sloppy' && level !== 'quorum' && level !== 'strict') return false;
    if (length > replicas.length / 2) return true;
    if (!mayServeRequestWithoutLeader(call)) return false;
    if (kind !== 'read' && db !== SIBLING_VALUES_DB) return true;
    // At this point the request is either a read, or a write to a database that keeps concurrent versions (siblings).
    // It must succeed if at least one replica is reachable. An unknown outcome is tolerated, however, because a write
    // that may already have reached a leader cannot fall back to hinted handoff.
    return length > 0 && answer.outcome !== 'unknown';
  }

  /**
   * Writes a new key and, when the reply arrives, snapshots the disks of the key's replicas. The snapshots are checked
   * later to verify that the write was durable.
   */
  async #sample(at: SimMember, value: string): Promise<void> {
    const { log, samples, world } = this.#run;
    const level = this.#random.pick(this.#plan.writes);
    const key = { db: LWW_DB, key: `sample-${value}`, use: 'mixed', isPlain: false } as const;
    const write = await log.ask(at, { ...key, client: this.#plan.name, kind: 'swap', value, level });
    const replicas = world.replicasOf(write);
    if (
      !wasServedByLeader(write) ||
      write.placedMs === undefined ||
      replicas.some(({ lostAtMs }) => lostAtMs >= write.invoked.atMs)
    )
      return;
    samples.push({ write, disks: replicas.map(({ dc, disk }) => ({ dc, image: disk.snapshot('dropped') })) });
  }

  /** Chooses a key, and with it the checker. At `quorum`, every key must be linearizable, even under plain commands. */
  #drawRead(level: Level): Drawn {
    if (STRONG.has(level) && this.#plan.isPlain !== true && this.#random.chance(0.5)) return this.#strongRead();
    const mixed = this.#mixedRead();
    if (level !== 'quorum') return mixed;
    return { ...mixed, db: LWW_DB, key: mixed.key.replace('mixed', 'plain'), use: 'register' };
  }

  #strongRead(): Drawn {
    const n = this.#random.below(this.#run.plan.workload.keys);
    const sort = ['register', 'counter', 'pair', 'expiring'][n % 4] as string;
    const key = `{${sort}-${n}}`;
    const db = n % 3 === 2 ? this.#otherDb() : LWW_DB;
    const twin = sort === 'pair' ? `${key}twin` : undefined;
    const draw = this.#random.fraction();
    const form = draw < 0.25 ? 'multi' : draw < 0.5 && this.#run.plan.workload.hasScripts ? 'script' : undefined;
    return { kind: 'read', db, key, twin, form, use: sort === 'counter' ? sort : 'register', isPlain: false };
  }

  #mixedRead(): Drawn {
    const { plan, log } = this.#run;
    const n = Math.floor(log.calls.length / CALLS_PER_KEY) + this.#random.below(Math.ceil(plan.workload.keys / 3));
    const db = this.#random.chance(0.5) ? SIBLING_VALUES_DB : n % 3 === 2 ? this.#otherDb() : LWW_DB;
    const form = this.#random.chance(0.6) ? 'torc' : undefined;
    return { kind: 'read', db, key: `mixed-${n}`, form, use: 'mixed', isPlain: true };
  }

  #write(read: Drawn, fresh: string, at: SimMember): Drawn {
    const random = this.#random;
    const saw = this.#read.get(formatDbAndKey(read));
    // Delete less often in the database that keeps concurrent versions (siblings). A DEL removes all versions of a key,
    // so frequent deletes would hide lost writes from the checker.
    const isDelete = random.chance(read.db === SIBLING_VALUES_DB ? 0.05 : 0.15);
    const write: Drawn = { ...read, kind: 'write', value: isDelete ? undefined : fresh };
    if (read.use === 'counter') return { ...read, kind: 'increment' };
    if (read.use === 'mixed') {
      const hasContext = !isDelete && (read.db === SIBLING_VALUES_DB || random.chance(0.2));
      return hasContext ? { ...write, saw, context: saw?.context ?? [] } : write;
    }
    if (read.isPlain && (this.#plan.isPlain === true || random.chance(0.7))) return write;
    if (read.key.includes('expiring') && random.chance(0.3))
      return { ...write, value: fresh, expiresAtMs: at.clock.wallMs() + random.below(1000) };
    // Return a compare-and-set without an expected value. If it is sent in a pipeline, it acts as a set-if-absent.
    // Otherwise the client first obtains the expected value with WATCH and a read.
    if (random.chance(0.3)) return { ...read, kind: 'compare-and-set', form: undefined, value: fresh };
    return random.chance(0.4) ? { ...write, kind: 'swap' } : write;
  }

  #otherDb(): number {
    return this.#run.plan.shape.otherCopies === undefined ? LWW_DB : CUSTOM_REPLICA_COUNT_DB;
  }
}
