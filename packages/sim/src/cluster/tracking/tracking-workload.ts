/**
 * The workload for client-side caching, and its checker: no client keeps a stale value for more than two seconds.
 *
 * The checker needs no history of writes. It *audits* keys by reading them at level `strict`. If an audit that began
 * after a value was cached returns a different value, the cached one is stale, and must be dropped in time. This
 * detects both a lost invalidation and one that has overtaken its reply.
 *
 * Clients keep moving on to new keys, because a later write of the same key could hide a lost invalidation.
 */
import type { SimRandom } from '../../random.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { RequestTimingPlan } from '../plan.ts';
import type { SimMember } from '../sim-member.ts';
import { cachedKey, randomWriteCommand, readCommand } from './cached-keys.ts';
import { type CachedValue, type CacheObserver, CachingConnection, valueOf } from './caching-connection.ts';
import { CallbackConnection } from './callback-connection.ts';

/**
 * The age of a stale value is counted in steps of a timer on its client's node, so it does not grow while that node is
 * paused. The limit is the promised two seconds plus one step. It is higher while the connection has an unanswered
 * command, because an invalidation may be queued behind a reply that waits for a commit.
 */
const STEP_MS = 100;
const MAX_STALE_STEPS = 21;
const MAX_BUSY_STALE_STEPS = 80;

const OPERATIONS_PER_KEY = 12;
const CONTENDED_KEYS = 3;
const MAX_UNANSWERED = 16;
const MAX_TTL_MS = 500;

/** A key is audited this soon after a read or write, and again when a hint or an expiry has had its effect. */
const AUDIT_MS = 50;
const LATE_AUDIT_MS = 2 * MAX_TTL_MS;

export class TrackingWorkload implements CacheObserver {
  /** What happened to the cached values, and the number of audits that compared one. */
  readonly counts: Record<string, number> = {};
  /** Whether other clients of the run flush a database. */
  hasFlushes = false;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #reportViolation: (what: string) => void;
  readonly #connections: (CachingConnection | undefined)[];
  readonly #auditors = new Map<SimMember, CallbackConnection>();
  readonly #unaudited = new Set<string>();
  #operations = 0;
  /** The number of stale values that are still cached. */
  #staleCount = 0;

  constructor(world: ClusterWorld, clients: number, random: SimRandom, reportViolation: (what: string) => void) {
    this.#world = world;
    this.#random = random;
    this.#reportViolation = reportViolation;
    this.#connections = Array.from({ length: clients }, () => undefined);
  }

  /** Has each client send this many operations. */
  async run(operations: number, pace: RequestTimingPlan): Promise<void> {
    const world = this.#world;
    const beganMs = world.scheduler.nowMs();
    const runClient = async (client: number): Promise<void> => {
      for (let done = 0; done < operations; done += 1) {
        const burstMs = beganMs + (pace.burst === 0 ? 0 : Math.floor(done / pace.burst) * pace.everyMs);
        // Operations without a pause between them form a pipeline.
        const pauseMs = this.#random.chance(0.3) ? 0 : this.#random.fraction() * 4 * pace.pauseMs;
        await world.sleep(Math.max(0, burstMs - world.scheduler.nowMs()) + pauseMs);
        world.slack.wake();
        this.#operate(client);
      }
    };
    await Promise.all(this.#connections.map((_, client) => runClient(client)));
  }

  /** Audits every cached key, and advances time until the stale values are gone or reported. */
  async auditAll(): Promise<void> {
    const world = this.#world;
    for (const connection of this.#openConnections()) for (const key of connection.cache.keys()) this.#auditSoon(key);
    const passAwake = (ms: number): Promise<void> => world.settle(world.slack.during(world.sleep(ms)));
    await passAwake(LATE_AUDIT_MS);
    for (let steps = 0; steps < MAX_BUSY_STALE_STEPS && this.#staleCount > 0; steps += 1) await passAwake(STEP_MS);
  }

  close(): void {
    for (const connection of [...this.#connections, ...this.#auditors.values()]) connection?.close();
  }

  nowMs(): number {
    return this.#world.scheduler.nowMs();
  }

  cached(key: string): void {
    this.#count('cached');
    this.#auditSoon(key);
  }

  dropped({ isStale }: CachedValue, cause: 'invalidated' | 'reset'): void {
    this.#count(cause === 'reset' ? 'dropped by a reset' : 'dropped by an invalidation');
    if (isStale) this.#count('found stale and dropped in time');
  }

  #operate(client: number): void {
    const random = this.#random;
    const connection = this.#connectionOf(client);
    if (connection === undefined || connection.unanswered > MAX_UNANSWERED) return;
    this.#operations += 1;
    const newest = Math.floor(this.#operations / OPERATIONS_PER_KEY) + CONTENDED_KEYS;
    const pick = (): string => cachedKey(newest - random.below(random.chance(0.7) ? CONTENDED_KEYS : newest));
    const key = pick();
    if (random.chance(0.65)) return connection.read(key, pick());
    const command = randomWriteCommand(random, key, `v${this.#operations}`, MAX_TTL_MS);
    this.#world.trace.note(() => `cache ${client} at ${connection.description}: ${command.join(' ')}`);
    connection.write(key, command, () => this.#auditSoon(key));
    this.#world.clock.setTimer(LATE_AUDIT_MS, () => this.#auditSoon(key));
  }

  #connectionOf(client: number): CachingConnection | undefined {
    const current = this.#connections[client];
    if (current?.isOpen === true && !this.#random.chance(0.01)) return current;
    current?.close();
    const member = this.#runningMember();
    return (this.#connections[client] = member && new CachingConnection(member, this.#random, this));
  }

  #runningMember(): SimMember | undefined {
    const running = this.#world.members.filter(({ member }) => member !== undefined);
    return running.length === 0 ? undefined : this.#random.pick(running);
  }

  #openConnections(): CachingConnection[] {
    return this.#connections.flatMap((connection) => (connection?.isOpen === true ? [connection] : []));
  }

  #auditSoon(key: string): void {
    if (this.#unaudited.has(key)) return;
    this.#unaudited.add(key);
    this.#world.clock.setTimer(AUDIT_MS, () => {
      this.#unaudited.delete(key);
      if (this.#openConnections().some(({ cache }) => cache.has(key))) this.#audit(key);
    });
  }

  #audit(key: string): void {
    const member = this.#runningMember();
    if (member === undefined) return;
    let auditor = this.#auditors.get(member);
    if (auditor?.isOpen !== true) {
      this.#auditors.set(member, (auditor = new CallbackConnection(member)));
      auditor.send(['TORC.LEVEL', 'READ', 'strict']);
    }
    const beganMs = this.nowMs();
    auditor.send(readCommand(key), (reply) => {
      const value = valueOf(reply);
      if (value !== undefined)
        for (const connection of this.#openConnections()) this.#compare(connection, key, value, beganMs);
    });
  }

  #compare(connection: CachingConnection, key: string, value: string | null, beganMs: number): void {
    const entry = connection.cache.get(key);
    if (entry === undefined || entry.isStale || entry.cachedMs >= beganMs) return;
    this.#count('audited');
    if (entry.value === value) return;
    entry.isStale = true;
    this.#world.trace.note(() => `${connection.description} has a stale value of ${key}`);
    this.#staleCount += 1;
    const check = (steps: number): void => {
      const isKept = connection.isOpen && connection.cache.get(key) === entry;
      if (isKept && steps < (connection.unanswered > 0 ? MAX_BUSY_STALE_STEPS : MAX_STALE_STEPS)) {
        return void connection.clock.setTimer(STEP_MS, () => check(steps + 1));
      }
      this.#staleCount -= 1;
      if (!isKept) return;
      const values = `${entry.value} instead of ${value}`;
      this.#reportViolation(`a client at ${connection.description} keeps a stale value of ${key}\n${values}`);
    };
    check(0);
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }
}
