/** A client of a simulated ring: one request after the other, each at a node of its choice. */
import type { Level } from '@torc/base/level';
import type { SimRandom } from '../random.ts';
import { LATEST_DB, nameOf, OTHER_DB, SIBLINGS_DB } from './buckets.ts';
import { describeCall, isStrong, type Call, type CallLog, type Intent } from './calls.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { FaultRunner } from './fault-runner.ts';
import type { DiskSample } from './on-disks.ts';
import { scanBucket, type Scan } from './scans.ts';
import type { ClientPlan, ClusterPlan } from './plan.ts';
import type { Answer } from './sim-server.ts';
import type { SimMember } from './sim-member.ts';

const HURRIED_MS = 50;
/** How often a client looks for a running node before it skips a request, and how long it waits in between. */
const MOST_LOOKS = 5000;
const LOOK_MS = 20;
/** After so many calls one mixed key is left alone and a new one begins, since a later write would hide a lost one. */
const CALLS_PER_KEY = 40;
/** The shares of requests after which a client scans, or samples the disks. */
const SCANS = 0.003;
const SAMPLES = 0.005;

/** With these levels half of the requests go to registers and counters. */
const STRONG: ReadonlySet<Level> = new Set(['quorum', 'strict', 'all']);

type Drawn = Omit<Intent, 'client' | 'level'>;

export interface ClientWorld {
  readonly plan: ClusterPlan;
  readonly world: ClusterWorld;
  readonly log: CallLog;
  readonly faults: FaultRunner;
  /** The clients add to these. */
  readonly scans: Scan[];
  readonly samples: DiskSample[];
  readonly violations: string[];
}

export class ClusterClient {
  readonly #plan: ClientPlan;
  readonly #run: ClientWorld;
  readonly #random: SimRandom;
  /** The last answer to a read, by key. */
  readonly #read = new Map<string, Answer>();

  constructor(plan: ClientPlan, run: ClientWorld, random: SimRandom) {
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
    for (let done = 0; done < operations; done += 1) {
      const untilBurstMs = burst > 0 ? beganMs + Math.floor(done / burst) * everyMs - world.scheduler.nowMs() : 0;
      await world.sleep(Math.max(0, untilBurstMs) + this.#random.fraction() * 2 * pauseMs);
      let at = anyMember();
      for (let looks = 0; at.member === undefined && looks < MOST_LOOKS; looks += 1) {
        await world.sleep(LOOK_MS);
        at = anyMember();
      }
      if (at.member === undefined) continue;
      await (this.#random.chance(SAMPLES) ? this.#sample(at, `${name}.${done}`) : this.#ask(at, `${name}.${done}`));
      const scan = this.#random.chance(SCANS) ? await scanBucket(world, this.#run.log, this.#random) : undefined;
      if (scan !== undefined) this.#run.scans.push(scan);
    }
  }

  async #ask(at: SimMember, value: string): Promise<void> {
    const random = this.#random;
    const { name, reads, writes, hurry } = this.#plan;
    const isRead = random.chance(0.45);
    const level = random.pick(isRead ? reads : writes);
    const read = STRONG.has(level) && random.chance(0.5) ? this.#strongRead() : this.#mixedRead();
    const intent = { ...(isRead ? read : this.#write(read, value, at)), client: name, level };
    const isHurried = random.chance(hurry);
    const call = await this.#run.log.ask(at, intent, isHurried ? HURRIED_MS : undefined);
    if (call.answer.outcome === 'applied') {
      if (isRead) this.#read.set(nameOf(call), call.answer);
    } else if (!isHurried && this.#wasOwed(at, call)) {
      this.#run.violations.push(
        `key ${nameOf(call)}: ${describeCall(call)} failed, although enough nodes were in reach`,
      );
    }
  }

  /** Availability: a majority serves every command, and any node serves plain commands at `one` and `quorum`. */
  #wasOwed(at: SimMember, call: Call): boolean {
    const { level, kind, db, isPlain, answer } = call;
    if (this.#run.plan.shape.isCruel === true) return false;
    const reached = this.#run.faults.reachable(at, call.invoked.atMs);
    if (reached === undefined || ![undefined, 'unavailable', 'timed-out'].includes(answer.code)) return false;
    const replicas = this.#run.world.replicasOf(call);
    const { length } = replicas.filter((replica) => reached.includes(replica));
    // After a step of a move the followers join anew, and levels beyond a majority are refused until they have.
    if (length === replicas.length && call.placedMs !== undefined) return true;
    if (level !== 'one' && level !== 'quorum' && level !== 'strict') return false;
    if (length > replicas.length / 2) return true;
    if (!isPlain || level === 'strict') return false;
    if (kind !== 'read' && db !== SIBLINGS_DB) return true;
    // The others need a copy. In a `siblings` bucket a write that may have reached a leader cannot become a hint.
    return length > 0 && answer.outcome !== 'unknown';
  }

  /** Writes a new key, and copies the disks of its replicas when the answer comes. */
  async #sample(at: SimMember, value: string): Promise<void> {
    const { log, samples, world } = this.#run;
    const level = this.#random.pick(this.#plan.writes);
    const key = { db: LATEST_DB, key: `sample-${value}`, use: 'mixed', isPlain: true } as const;
    const write = await log.ask(at, { ...key, client: this.#plan.name, kind: 'write', value, level });
    const replicas = world.replicasOf(write);
    if (
      !isStrong(write) ||
      write.placedMs === undefined ||
      replicas.some(({ lostAtMs }) => lostAtMs >= write.invoked.atMs)
    )
      return;
    samples.push({ write, disks: replicas.map(({ dc, disk }) => ({ dc, image: disk.snapshot('dropped') })) });
  }

  #strongRead(): Drawn {
    const n = this.#random.below(this.#run.plan.workload.keys);
    const sort = ['register', 'counter', 'pair', 'expiring'][n % 4] as string;
    const key = `{${sort}-${n}}`;
    const db = n % 3 === 2 ? this.#otherDb() : LATEST_DB;
    const twin = sort === 'pair' ? `${key}twin` : undefined;
    return { kind: 'read', db, key, twin, use: sort === 'counter' ? sort : 'register', isPlain: false };
  }

  #mixedRead(): Drawn {
    const { plan, log } = this.#run;
    const n = Math.floor(log.calls.length / CALLS_PER_KEY) + this.#random.below(Math.ceil(plan.workload.keys / 3));
    const db = this.#random.chance(0.5) ? SIBLINGS_DB : n % 3 === 2 ? this.#otherDb() : LATEST_DB;
    return { kind: 'read', db, key: `mixed-${n}`, use: 'mixed', isPlain: true };
  }

  #write(read: Drawn, fresh: string, at: SimMember): Drawn {
    const random = this.#random;
    const saw = this.#read.get(nameOf(read));
    const write: Drawn = { ...read, kind: 'write', value: random.chance(0.15) ? undefined : fresh };
    if (read.use === 'counter') return { ...read, kind: 'increment' };
    if (read.use === 'mixed')
      return read.db === SIBLINGS_DB || random.chance(0.2) ? { ...write, saw, context: saw?.context ?? [] } : write;
    if (read.key.includes('expiring') && random.chance(0.3))
      return { ...write, value: fresh, expiresAtMs: at.clock.wallMs() + random.below(1000) };
    if (random.chance(0.3)) return { ...read, kind: 'compare-and-set', expected: saw?.values[0], value: fresh };
    return random.chance(0.4) ? { ...write, kind: 'swap' } : write;
  }

  #otherDb(): number {
    return this.#run.plan.shape.otherCopies === undefined ? LATEST_DB : OTHER_DB;
  }
}
