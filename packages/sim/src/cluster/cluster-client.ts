/** A client of a simulated ring: one request after the other, each at a node of its choice. */
import type { Level } from '@torc/cluster/quorum/levels';
import type { SimRandom } from '../random.ts';
import { LATEST_DB, nameOf, OTHER_DB, SIBLINGS_DB } from './buckets.ts';
import type { CallLog, Intent } from './calls.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { ClientPlan, ClusterPlan } from './plan.ts';
import type { Answer } from './sim-door.ts';
import type { SimMember } from './sim-member.ts';

const HURRIED_MS = 50;
/** How often a client looks for a running node before it skips a request, and how long it waits in between. */
const MOST_LOOKS = 5000;
const LOOK_MS = 20;
/** After so many calls one mixed key is left alone and a new one begins, since a later write would hide a lost one. */
const CALLS_PER_KEY = 40;

/** With these levels half of the requests go to registers and counters. */
const STRONG: ReadonlySet<Level> = new Set(['quorum', 'strict', 'all']);

type Drawn = Omit<Intent, 'client' | 'level'>;

export interface ClientWorld {
  readonly plan: ClusterPlan;
  readonly world: ClusterWorld;
  readonly log: CallLog;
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
    const members = world.members.filter((member) => dc === null || member.dc === dc);
    for (let done = 0; done < operations; done += 1) {
      const untilBurstMs = burst > 0 ? beganMs + Math.floor(done / burst) * everyMs - world.scheduler.nowMs() : 0;
      await world.sleep(Math.max(0, untilBurstMs) + this.#random.fraction() * 2 * pauseMs);
      let at = this.#random.pick(members);
      for (let looks = 0; at.member === undefined && looks < MOST_LOOKS; looks += 1) {
        await world.sleep(LOOK_MS);
        at = this.#random.pick(members);
      }
      if (at.member !== undefined) await this.#ask(at, `${name}.${done}`);
    }
  }

  async #ask(at: SimMember, value: string): Promise<void> {
    const random = this.#random;
    const { name, reads, writes, hurry } = this.#plan;
    const isRead = random.chance(0.45);
    const level = random.pick(isRead ? reads : writes);
    const read = STRONG.has(level) && random.chance(0.5) ? this.#strongRead() : this.#mixedRead();
    const intent = { ...(isRead ? read : this.#write(read, value, at)), client: name, level };
    const answer = await this.#run.log.ask(at, intent, random.chance(hurry) ? HURRIED_MS : undefined);
    if (isRead && answer.outcome === 'applied') this.#read.set(nameOf(intent), answer);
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
    const { values: saw = [], context = [] } = this.#read.get(nameOf(read)) ?? {};
    const write: Drawn = { ...read, kind: 'write', value: random.chance(0.15) ? undefined : fresh };
    if (read.use === 'counter') return { ...read, kind: 'increment' };
    if (read.use === 'mixed') return read.db === SIBLINGS_DB || random.chance(0.2) ? { ...write, saw, context } : write;
    if (read.key.includes('expiring') && random.chance(0.3))
      return { ...write, value: fresh, expiresAtMs: at.clock.wallMs() + random.below(1000) };
    if (random.chance(0.3)) return { ...read, kind: 'compare-and-set', expected: saw[0], value: fresh };
    return random.chance(0.4) ? { ...write, kind: 'swap' } : write;
  }

  #otherDb(): number {
    return this.#run.plan.shape.otherCopies === undefined ? LATEST_DB : OTHER_DB;
  }
}
