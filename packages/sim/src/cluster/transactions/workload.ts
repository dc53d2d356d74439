/**
 * Clients that append to a few keys in different slots and read them: alone, in MULTI, under WATCH, and from a script
 * whose keys depend on the data. Half of the keys are strings, and the others are lists.
 *
 * Transactions also write *volatile* keys, which expire, are evicted, and are overwritten by hints. Their values are
 * not checked, but those writers then meet locks and intents, and a write under an intent breaks an invariant.
 *
 * Meanwhile an operator takes joint snapshots, as a backup does. Each is checked as a read of all keys, and so is each
 * recovery point of a follower, if the plan has one.
 */
import { DamagedCollectionError } from '@torc/collections/pages/damaged-collection-error';
import { DamageError, DiskError } from '@torc/base/errors';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { transactionBucketOf } from '@torc/storage/key';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import { createBurstPacer } from '../bursts.ts';
import { appendMarkOf, checkListAppends, type ListAppendCall, marksOf } from '../../checkers/list-append.ts';
import { SimulatedCrash } from '../../crash.ts';
import type { SimRandom } from '../../random.ts';
import { bytesToText, cacheDatabaseOf, LWW_DB, SECOND_TRANSACTION_DB } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { ClusterPlan, TransactionWorkloadPlan } from '../plan.ts';
import type { SimConnection } from '../sim-connection.ts';
import type { SimMember } from '../sim-member.ts';
import { freeJointSnapshot, readFromJointSnapshot } from './joint-snapshot-reader.ts';
import { PointFollower, type SimulatedPoint } from './point-follower.ts';
import { databaseOfKey, type KeyCommand, keyInDatabase, sendKeyCommands } from './key-commands.ts';

/**
 * Follows two links, each given by a list's length, and appends to the first and the last key unless ARGV[1] is empty.
 */
const FOLLOW_LINKS = `local name, seen = table.remove(ARGV, 1), {}
local function isList(key) return key:find('list') end
local function select(key) redis.call('SELECT', key:match('%d+')) end
local function follow(key)
  select(key)
  local marks = isList(key) and table.concat(redis.call('LRANGE', key, 0, -1)) or redis.call('GET', key) or ''
  seen[#seen + 1] = {key, marks}
  return ARGV[1 + (#marks + #seen) % #ARGV]
end
local last = follow(follow(KEYS[1]))
local written = name == '' and {} or last == KEYS[1] and {last} or {KEYS[1], last}
for _, key in ipairs(written) do
  select(key)
  redis.call(isList(key) and 'RPUSH' or 'APPEND', key, name .. ':' .. table.concat(written, ',') .. ' ')
end
return seen`;

const FORMS = ['read', 'append', 'multi', 'multi', 'wide', 'watch', 'script', 'script', 'reading-script'] as const;
const WIDE_KEYS = 24;
const VOLATILE_KEYS = 3;
const LAST_READ_MS = 10_000;
const RESOLVED_WITHIN_MS = 5000;
/** The operator begins a snapshot with this probability before each call, unless one is in progress. */
const SNAPSHOT_CHANCE = 0.05;
const SNAPSHOT_WITHIN_MS = 2000;
const FOLLOWER_RESTART_CHANCE = 0.05;

type Result = Pick<ListAppendCall, 'outcome' | 'reads'>;

export class TransactionWorkload {
  readonly #plan: TransactionWorkloadPlan;
  readonly #cluster: ClusterPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #keys: readonly string[];
  readonly #volatileKeys: readonly string[];
  readonly #calls: ListAppendCall[] = [];
  readonly #snapshots: ListAppendCall[] = [];
  readonly #wrongPoints: string[] = [];
  #snapshotInProgress: Promise<void> | undefined;
  #events = 0;

  constructor(cluster: ClusterPlan, plan: TransactionWorkloadPlan, world: ClusterWorld, random: SimRandom) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
    // Some keys share a slot, so that a lock can grow.
    this.#keys = Array.from({ length: plan.keys }, (_, n) => {
      const db = plan.secondDatabase !== undefined && n % 3 === 2 ? SECOND_TRANSACTION_DB : LWW_DB;
      return keyInDatabase(db, `{${Math.max(n, 1)}}${n % 2 === 0 ? 'text' : 'list'}`);
    });
    const databases = [LWW_DB, ...(cluster.workload.eviction === undefined ? [] : [cacheDatabaseOf(cluster.shape)])];
    this.#volatileKeys = databases.flatMap((db) =>
      Array.from({ length: VOLATILE_KEYS }, (_, n) => keyInDatabase(db, `{${n + 1}}volatile`)),
    );
  }

  async run(): Promise<void> {
    const clients = Array.from({ length: this.#plan.clients }, (_, n) => this.#runClient(`t${n}`));
    await Promise.all(this.#plan.hasPoints === true ? [...clients, this.#follow()] : clients);
    await this.#snapshotInProgress;
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    if (this.#wrongPoints.length > 0) return [`recovery points: ${this.#wrongPoints[0]}`];
    world.slack.wake();
    await world.pass(RESOLVED_WITHIN_MS);
    const busy = world.members.find(({ isCorrupted, running: { node, transactions } }) => {
      // The engine's count of records is not exact once a damaged record has been overwritten.
      const hasRecords = node.buckets.some(({ db }) => node.engine.valueCount(transactionBucketOf(db)) > 0);
      return !transactions.isIdle || (hasRecords && !node.engine.parts.dropping.any && !isCorrupted);
    });
    if (busy !== undefined) return [`after healing: ${busy.id} still has a lock, an intent or a commit record`];
    const connection = this.#random.pick(world.members).connect();
    const final = new Map<string, readonly string[]>();
    for (const key of this.#keys) {
      const { code, outcome, results } = await world.settle(
        sendKeyCommands(connection, [readOf(key)], { timeoutMs: LAST_READ_MS }),
      );
      if (outcome !== 'applied') return [`after healing: ${key} cannot be read: ${code ?? outcome}`];
      final.set(key, marksOf(results[0]));
    }
    const violation = checkListAppends(this.#calls, final);
    if (violation !== undefined) return [`appends across slots: ${violation}`];
    const inSnapshots = this.#checkSnapshots(final);
    return inSnapshots === undefined ? [] : [`joint snapshots: ${inSnapshots}`];
  }

  /**
   * A snapshot must fit into a serial order as a whole. Real time binds it only key by key, because commands within a
   * slot continue while the nodes take their snapshots.
   */
  #checkSnapshots(final: ReadonlyMap<string, readonly string[]>): string | undefined {
    const timeless = [...this.#calls, ...this.#snapshots].map((call) => ({ ...call, sent: 0, replied: 1 }));
    const byKey = this.#snapshots.flatMap((snapshot) =>
      [...snapshot.reads].map((read) => ({
        ...snapshot,
        name: `${snapshot.name} of ${read[0]}`,
        reads: new Map([read]),
      })),
    );
    return checkListAppends(timeless, final) ?? checkListAppends([...this.#calls, ...byKey], final);
  }

  async #takeSnapshot(member: SimMember): Promise<void> {
    const sent = (this.#events += 1);
    let onReply = (_: Reply): void => {};
    const connection = member.connectRaw((received) => onReply(received));
    const reply = await new Promise<Reply>((resolve) => {
      onReply = resolve;
      connection.send(encodeRespCommand(['TORC.BACKUP', 'SNAPSHOT']));
      this.#world.clock.setTimer(SNAPSHOT_WITHIN_MS, () => resolve(null));
    });
    connection.close();
    if (!(reply instanceof Uint8Array)) return;
    const replied = (this.#events += 1);
    const plan = JSON.parse(bytesToText(reply)) as JointSnapshotPlan;
    const reads = this.#readSnapshot(plan);
    freeJointSnapshot(this.#world, plan);
    if (reads === undefined) return;
    this.#snapshots.push({ name: `snapshot ${sent}`, sent, replied, outcome: 'applied', appends: false, reads });
    this.#world.probe.reached('backup: snapshot checked');
  }

  async #follow(): Promise<void> {
    const [random, operations] = [this.#random.fork('points'), this.#plan.clients * this.#plan.operations];
    const follower = new PointFollower(this.#world, random, this.#keys, () => (this.#events += 1));
    const untilDue = createBurstPacer(this.#world, this.#cluster.workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      if (random.chance(FOLLOWER_RESTART_CHANCE)) follower.forgetSnapshot();
      const point = await follower.take();
      if (point !== undefined) this.#checkPoint(point);
    }
    follower.forgetSnapshot();
  }

  #checkPoint(point: SimulatedPoint): void {
    const [{ sent, replied }, name] = [point, `point ${point.sent}`];
    try {
      const reads = new Map(this.#keys.map((key) => [key, marksOf(point.read(key))]));
      this.#snapshots.push({ name, sent, replied, outcome: 'applied', appends: false, reads });
      this.#world.probe.reached('point: checked');
      for (const [key, marks] of this.#readSnapshot(point.plan) ?? [])
        if (marks.join() !== reads.get(key)?.join())
          this.#wrongPoints.push(`${name} differs from its snapshot in ${key}`);
    } catch (error) {
      if (!(error instanceof DamagedCollectionError)) throw error;
      this.#wrongPoints.push(`${name} has a damaged list: ${error.message}`);
    }
  }

  /** Returns `undefined` if a fault has destroyed a part of the snapshot. */
  #readSnapshot(plan: JointSnapshotPlan): ListAppendCall['reads'] | undefined {
    try {
      const texts = this.#keys.map((key) => readFromJointSnapshot(this.#world, plan, databaseOfKey(key), key));
      return texts.includes(undefined) ? undefined : new Map(this.#keys.map((key, at) => [key, marksOf(texts[at])]));
    } catch (error) {
      if (error instanceof DamageError || error instanceof DiskError || error instanceof SimulatedCrash)
        return undefined;
      throw error;
    }
  }

  async #runClient(client: string): Promise<void> {
    const [world, random, { operations }] = [this.#world, this.#random.fork(client), this.#plan];
    const operator = this.#random.fork(`snapshots of ${client}`);
    const untilDue = createBurstPacer(world, this.#cluster.workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      const running = world.members.filter(({ server }) => server !== undefined);
      if (running.length > 0 && operator.chance(SNAPSHOT_CHANCE)) {
        this.#snapshotInProgress ??= this.#takeSnapshot(operator.pick(running)).finally(
          () => (this.#snapshotInProgress = undefined),
        );
      }
      if (running.length === 0) await world.sleep(100);
      else if (random.chance(0.15)) await this.#writeHint(random.pick(running).connect(), random);
      else await this.#call(random.pick(running).connect(), `${client}.${done}`, random);
    }
  }

  async #writeHint(connection: SimConnection, random: SimRandom): Promise<void> {
    await sendKeyCommands(connection, [volatileWriteOf(random.pick(this.#volatileKeys), random)], { level: 'one' });
    connection.close();
  }

  async #call(connection: SimConnection, name: string, random: SimRandom): Promise<void> {
    const form = random.pick(FORMS);
    const pick = (count: number): string[] => [
      ...new Set(Array.from({ length: count }, () => random.pick(this.#keys))),
    ];
    const appends = form !== 'read' && form !== 'reading-script';
    const sent = (this.#events += 1);
    let result: Result;
    if (form === 'read') result = await run(connection, pick(1), []);
    else if (form === 'append') result = await run(connection, [], appendsOf(name, pick(1)));
    else if (form === 'wide') result = await run(connection, pick(WIDE_KEYS), appendsOf(name, pick(WIDE_KEYS)));
    else if (form === 'multi') {
      const volatile = random.chance(0.7) ? [volatileWriteOf(random.pick(this.#volatileKeys), random)] : [];
      const writes = [...appendsOf(name, pick(1 + random.below(3))), ...volatile];
      result = await run(connection, pick(random.below(3)), writes);
    } else if (form === 'watch')
      result = await appendUnderWatch(connection, random.pick(this.#keys), appendsOf(name, pick(2)));
    else result = await followLinks(connection, appends ? name : '', pick(WIDE_KEYS));
    connection.close();
    this.#calls.push({ name, sent, replied: (this.#events += 1), appends, ...result });
    this.#world.trace.note(() => `${name} ${form}: ${result.outcome}`);
  }
}

/** Reads keys and then writes, in a transaction if that takes several commands. */
async function run(connection: SimConnection, read: readonly string[], writes: readonly KeyCommand[]): Promise<Result> {
  const commands = [...read.map(readOf), ...writes];
  const { outcome, results } = await sendKeyCommands(connection, commands);
  const seen = results.length === commands.length ? read : [];
  return { outcome, reads: new Map(seen.map((key, at) => [key, marksOf(results[at])])) };
}

/** If EXEC succeeds, the read of the watched key counts as a part of it. */
async function appendUnderWatch(
  connection: SimConnection,
  key: string,
  writes: readonly KeyCommand[],
): Promise<Result> {
  const watch = await sendKeyCommands(connection, [{ key, args: ['WATCH', key] }]);
  const read = watch.outcome === 'applied' ? await run(connection, [key], []) : undefined;
  if (read?.outcome !== 'applied') return { outcome: 'rejected', reads: new Map() };
  const { outcome } = await sendKeyCommands(connection, writes, { form: 'multi' });
  return { outcome, reads: outcome === 'applied' ? read.reads : new Map() };
}

async function followLinks(connection: SimConnection, name: string, keys: readonly string[]): Promise<Result> {
  const key = keys[0] as string;
  const { outcome, results } = await sendKeyCommands(connection, [
    { key, args: ['EVAL', FOLLOW_LINKS, '1', key, name, ...keys] },
  ]);
  const seen = (results[0] ?? []) as readonly (readonly [string, string])[];
  return { outcome, reads: new Map(seen.map(([one, marks]) => [one, marksOf(marks)])) };
}

function readOf(key: string): KeyCommand {
  return { key, args: key.endsWith('list') ? ['LRANGE', key, '0', '-1'] : ['GET', key] };
}

function appendsOf(name: string, keys: readonly string[]): KeyCommand[] {
  const mark = `${appendMarkOf(name, keys)} `;
  return keys.map((key) => ({ key, args: [key.endsWith('list') ? 'RPUSH' : 'APPEND', key, mark] }));
}

function volatileWriteOf(key: string, random: SimRandom): KeyCommand {
  return { key, args: ['SET', key, 'v'.repeat(200), 'PX', String(random.pick([5, 50, 500, 3_600_000]))] };
}
