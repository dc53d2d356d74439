/**
 * Composes a node from ports (its I/O interfaces). The server, the tests and the simulator all use this function.
 *
 * A standalone node is the only replica of every partition, so a durable batch is committed. Passing a
 * `RingEntry` makes the node a ring member, which replicates its data. A standalone node can also become a member
 * while it serves clients.
 */
import { assert } from '@torc/base/assert';
import { diskLimitOf } from '@torc/base/disk-limits';
import { DiskError, Refusal } from '@torc/base/errors';
import { DEFAULT_TREE_SIZE_LIMITS, type TreeSizeLimits } from '@torc/collections/pages/tree-size-limits';
import { feedBucketOf, MAX_DATABASE_NUMBER, rowBucketOf } from '@torc/storage/key';
import type { TombstonePurgeRule } from '@torc/storage/compaction/purge-rule';
import { Engine } from '@torc/storage/engine';
import type { EnginePorts } from '@torc/storage/engine-parts';
import type { StateVariableUpdates } from '@torc/storage/engine-state';
import {
  STATE_VERSION_VECTOR_ACTOR_ID,
  STATE_BOOT_COUNT,
  STATE_MAX_PEER_HLC_STAMP,
  STATE_HLC_STAMP_CEILING,
  STATE_LAST_BOOT_THAT_RECORDED_DB_USE,
  STATE_EXPIRY_CLOCK_MS,
} from '@torc/storage/state-variable-ids';
import type { NodeIdentity, CommitLogBatchListener, NodeParts } from './node-parts.ts';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from './options.ts';
import { PageGarbageCollector } from './collector/collector.ts';
import { FlushedRecordCollector } from './collector/flushed-record-collector.ts';
import { markUsageUnknownIfIncomplete } from './usage/usage-gaps.ts';
import { MultiSlotUsageRecord } from './usage/multi-slot-usage-record.ts';
import { Waiters } from './blocking/waiters.ts';
import { ClientWaits } from './blocking/waits.ts';
import { recordBudgetFlags } from './eviction/budget-flags.ts';
import { EvictionSettings } from './eviction/eviction-settings.ts';
import { ChangeFeeds } from './feed/change-feeds.ts';
import { Evictor } from './eviction/evictor.ts';
import { ExpirySweep } from './expiry/expiry-sweep.ts';
import { DefaultLevels } from './levels/default-levels.ts';
import { EXPIRY_EVENT_FLAGS } from './pubsub/keyspace-events.ts';
import { BackgroundWriter } from './store/background-writer.ts';
import { ExpiredValueTombstoneWriter } from './store/expired-value-tombstone-writer.ts';
import { FlushMarkWriter } from './store/flush-mark-writer.ts';
import { KeyLocks } from './store/key-locks.ts';
import { RunSizeMeter } from './memory/run-size-meter.ts';
import { SCARCE_WORK_MEMORY, WorkMemory, workMemoryLimitsOf } from './memory/work-memory.ts';
import { Keyspace } from './store/keyspace.ts';
import { TorcNode } from './node.ts';
import { BackgroundWorkPacer } from './pacing/background-work-pacer.ts';
import { Broker } from './pubsub/broker.ts';
import { IndexCatalog } from './search/index-catalog.ts';
import { SearchIndexes } from './search/search-indexes.ts';
import { ExpiryClock, persistExpiryClock } from './time/expiry-clock.ts';
import { RecordStore, type RecordStoreDeps } from './store/record-store.ts';
import { plantedWriteSetBug } from './store/write-set-bugs.ts';
import { HybridTimestampSource, type TimestampUpperBoundStore } from './time/hybrid-timestamp-source.ts';
import { CommandScheduler } from './scheduling/command-scheduler.ts';
import { TurnBudget } from './scheduling/turn-budget.ts';
import { KeyChanges } from './tracking/key-changes.ts';
import type { Membership, PrepareMember, RingEntry } from './ring-entry.ts';

export type NodePorts = EnginePorts;

/** The numeric id of a cluster's first node. Later nodes are assigned theirs when they join. */
const FIRST_ACTOR = 1;

/**
 * Opens the node on its disk. Rejects with a `DamageError` if acknowledged data is damaged and `options.engine.salvage`
 * is off, and with a `DiskError` if the disk fails.
 */
export async function composeNode(
  ports: NodePorts,
  listener: CommitLogBatchListener,
  options: NodeOptions = DEFAULT_NODE_OPTIONS,
  entry?: RingEntry,
): Promise<TorcNode> {
  const { actor = FIRST_ACTOR, boot = 1 } = entry ?? {};
  const prepareFirst = entry && (await entry.open(ports, options.engine.salvage));
  const role: Role = { actor, isStandalone: entry === undefined, boot };
  let member: Membership | undefined;
  // A ring's buckets are fixed when the ring is created.
  const buckets = entry?.topology.buckets ?? options.buckets;
  const parts = await composeNodeParts(ports, listener, { ...options, buckets }, role);
  // Keep the whole log until the member has read its persisted replication state, which determines how much of the log
  // is needed. A standalone node has no such state.
  if (!role.isStandalone) parts.engine.logRetention.retainFrom(() => 0);
  // Replaying the log can overfill the memtable, if the previous run had a larger memtable limit. Flush it now, or the
  // first writes would be rejected.
  if (parts.engine.isMemoryFull && !parts.engine.isFull) await parts.engine.flush();
  await markUsageUnknownIfIncomplete(parts, entry?.topology);
  const { maxmemory: flags } = options;
  if (flags !== undefined && entry?.withholdsFlags === true) recordBudgetFlags(flags, parts.engine);
  else if (flags !== undefined) await parts.evictor.settings.applyFlags(flags, parts.engine);
  const prepare = async <Member extends Membership>(prepareMember: PrepareMember<Member>): Promise<() => Member> => {
    const join = await prepareMember({ node, parts, listener, isStandalone: role.isStandalone });
    return () => {
      // If the node has been running standalone, sync and acknowledge its pending writes before it joins the ring.
      // Those writes were not replicated, and on a ring a local sync alone would not commit them.
      const wasStandalone = role.isStandalone;
      if (wasStandalone) parts.engine.commitOrThrow();
      role.isStandalone = false;
      parts.recordStore.clockSaver.disable();
      const joined = join();
      member = joined;
      role.leaders = joined.leaders;
      // A node that was standalone is the only member of its new ring, so no peer has to confirm its disk. Start
      // trusting the disk now, so that it can resume serving its clients at once.
      if (wasStandalone) joined.recoveryStatus.update();
      return joined;
    };
  };
  const node: TorcNode = new TorcNode(
    parts,
    () => member,
    async (later) => prepare(await later.open(ports, false)),
  );
  assert(node.identity.actor === actor || entry === undefined, 'this disk belongs to another member');
  if (prepareFirst !== undefined) (await prepare(prepareFirst))();
  for (const part of [parts.sweep, parts.collector, parts.flushCollector, parts.evictor, parts.feeds, parts.search])
    part.begin();
  return node;
}

interface Role {
  /** The node's numeric id, used only for a new disk. Later starts read the id from the disk. */
  readonly actor: number;
  /** True until a standalone node becomes a member. */
  isStandalone: boolean;
  /** A lower bound for the boot number. The boot number counts how many times this node has started. */
  readonly boot?: number;
  /**
   * A member's replication. The storage engine's events about log batches go through it first, for two reasons:
   *
   * - A batch that is durable locally is not committed until a majority has it.
   * - A batch is sent to followers before it is synced locally. Even if the local disk rejects it, it may exist on
   *   other disks, so its writes must not be reported to clients as failed.
   */
  leaders?: Membership['leaders'];
}

/** Opens a node's local storage, without replication. Checks that only inspect a disk call this directly. */
// oxlint-disable-next-line max-lines-per-function -- lists the parts in the order of their construction
export async function composeNodeParts(
  ports: NodePorts,
  listener: CommitLogBatchListener,
  options: NodeOptions,
  role: Role,
): Promise<NodeParts> {
  checkBuckets(options);
  const { limits, buckets, advice } = options;
  const keepFloor = ports.probe.planted('lineage-floor-not-raised');
  const pacer = new BackgroundWorkPacer(ports.clock, ports.probe);
  const broker = new Broker(ports.probe, options.eventClasses);
  const workMemory = newWorkMemory(ports, options, () => engine.largeWriteIntervalMs);
  const onCommit = [workMemory, pacer, broker];
  const events: CommitLogBatchListener = {
    durable: (batch) => {
      if (!role.isStandalone) return role.leaders?.onDurable(batch);
      for (const part of onCommit) part.committed(batch);
      listener.durable(batch);
    },
    refused: (batch) => {
      if (!keepFloor) recordStore.writer.raiseLineageFloor();
      keyLocks.closeAll('outdated');
      for (const part of [sweep, collector, evictor]) part.onRefused();
      workMemory.committed(batch);
      broker.abandoned(batch - 1);
      role.leaders?.onRefused();
      if (!role.isStandalone) listener.abandoned?.(batch - 1);
      listener.refused(batch);
    },
    stopped: (error) => listener.stopped(error),
  };
  const settings = new EvictionSettings(ports, options.engine.salvage);
  const levels = new DefaultLevels(ports, options);
  const indexes = new IndexCatalog(ports, options.engine.salvage);
  const engine = nameDiskLimits(await Engine.open(ports, options.engine, events));
  connectPacer(engine, pacer);
  const clock = new ExpiryClock(ports.clock, engine.state(STATE_EXPIRY_CLOCK_MS), options.frozenExpiryClockMs);
  const stamps = stampSource(ports, engine, clock);
  const actor = engine.state(STATE_VERSION_VECTOR_ACTOR_ID) || role.actor;
  const boot = Math.max(engine.state(STATE_BOOT_COUNT) + 1, role.boot ?? 1);
  const recordStore = newRecordStore({ ports, engine, stamps, clock, workMemory }, options, actor);
  const keyChanges = new KeyChanges({ clock: ports.clock, expiryClock: clock, recordStore });
  if (role.isStandalone)
    engine.setPurgeRule(() => standaloneForgetRule({ engine, clock, recordStore, broker, keyChanges, buckets }));
  if (!role.isStandalone) recordStore.clockSaver.disable();
  const turnBudget = new TurnBudget(ports.clock, ports.probe, pacer);
  const scheduler = new CommandScheduler(ports.clock, turnBudget);
  const keyLocks = new KeyLocks({ clock: ports.clock, expiryClock: clock, recordStore, scheduler });
  const expirer = new ExpiredValueTombstoneWriter(engine, recordStore, broker, keyLocks, ports.probe);
  const backgroundWriter = new BackgroundWriter({ actor, buckets, engine, expirer, running: recordStore.running });
  const sweep = new ExpirySweep({ ports, clock, engine, pacer, backgroundWriter });
  const collector = new PageGarbageCollector({
    ports,
    clock,
    engine,
    pacer,
    recordStore,
    expirer,
    backgroundWriter,
    keyLocks,
    buckets,
  });
  const random = ports.random.fork('eviction');
  const evictor = new Evictor(
    { ports, random, actor, buckets, advice, clock, engine, pacer, recordStore, expirer, backgroundWriter, collector },
    settings,
  );
  // The first write. A full disk rejects it through `events`, so every part that `events` uses must exist by now.
  recordStart(engine, { actor, boot });
  const waiters = new Waiters({ clock: ports.clock, engine, recordStore });
  const waits = new ClientWaits({ clock: ports.clock, probe: ports.probe, actor, waiters });
  const flushCollector = new FlushedRecordCollector({ ports, engine, pacer, backgroundWriter });
  connectFlushMarks({ ports, engine, recordStore, stamps, flushCollector }, role);
  const feedDeps = { ports, buckets, clock, engine, pacer, recordStore, stamps, backgroundWriter, waiters, waits };
  const feeds = new ChangeFeeds({ ...feedDeps, random: ports.random.fork('feeds') });
  const search = new SearchIndexes({ ...feedDeps, actor, limits, scheduler, indexes });
  const flushMarkWriter = new FlushMarkWriter({
    feeds,
    ports,
    engine,
    recordStore,
    stamps,
    backgroundWriter,
    evictor,
    keyChanges,
    keyLocks,
    waiters,
  });
  const [keyspace, uses] = [new Keyspace(recordStore), new MultiSlotUsageRecord(ports, buckets)];
  const store = { engine, recordStore, keyspace, keyLocks, stamps, clock, expirer, backgroundWriter, flushMarkWriter };
  const background = { pacer, sweep, collector, flushCollector, evictor, feeds, search };
  const serving = { turnBudget, scheduler, workMemory, waiters, waits, broker, keyChanges, levels, uses, indexes };
  return { ...store, ...background, ...serving, ports, identity: { actor, boot }, limits, buckets, advice };
}

function connectFlushMarks(
  parts: Pick<NodeParts, 'ports' | 'engine' | 'recordStore' | 'stamps' | 'flushCollector'>,
  role: Role,
): void {
  const { engine, ports, recordStore, stamps, flushCollector } = parts;
  const { flushMarks } = engine;
  flushMarks.onMark = () => {
    if (!ports.probe.planted('stamps-stay-below-flush')) stamps.exceed(flushMarks.highestStamp);
    flushCollector.wake();
  };
  flushMarks.onMark();
  flushMarks.isOwnWrite = () => role.isStandalone || recordStore.running.isActive;
  // A ring member saves the counts with each replicated entry (`RunningCommand.end`).
  const stopSaving = engine.beforeBatch(() => (role.isStandalone ? flushMarks.saveKeyCounts() : stopSaving()));
}

function newWorkMemory({ clock, probe }: NodePorts, options: NodeOptions, writeIntervalMs: () => number): WorkMemory {
  const limits = workMemoryLimitsOf(options.engine.memoryBytes);
  const changes = options.workMemory ?? (probe.cruel('scarce-work-memory') ? SCARCE_WORK_MEMORY : {});
  return new WorkMemory(clock, { ...limits, ...changes }, writeIntervalMs);
}

function nameDiskLimits(engine: Engine): Engine {
  const general = engine.fullDiskMessage();
  engine.fullDiskMessage = () => {
    const limit = diskLimitOf(engine.parts.reserve.lastError);
    return limit === undefined ? general : `${general}; ${limit}`;
  };
  return engine;
}

function connectPacer(engine: Engine, pacer: BackgroundWorkPacer): void {
  engine.beforeBatch(() => {
    if (engine.openBytes > 0) pacer.committing(engine.openBatch);
  });
  engine.parts.control.rates.share = (job) => pacer.rateShare(job);
}

function recordStart(engine: Engine, { actor, boot }: NodeIdentity): void {
  const hasAllUses = engine.state(STATE_LAST_BOOT_THAT_RECORDED_DB_USE) === engine.state(STATE_BOOT_COUNT);
  engine.setState(STATE_VERSION_VECTOR_ACTOR_ID, actor);
  if (
    !engine.setStates([
      [STATE_BOOT_COUNT, boot],
      ...(hasAllUses ? [[STATE_LAST_BOOT_THAT_RECORDED_DB_USE, boot] as const] : []),
    ])
  ) {
    const remedy = diskLimitOf(engine.parts.reserve.lastError) ?? 'free some disk space';
    throw new DiskError('full', '', `cannot start because the disk is full: ${remedy}`);
  }
  if (engine.isFull) engine.parts.reserve.restoreLastPart();
}

function checkBuckets({ buckets }: NodeOptions): void {
  for (const { name, db } of buckets) {
    assert(
      Number.isInteger(db) && db >= 0 && db <= MAX_DATABASE_NUMBER,
      `bucket ${name}: number must be 0 to ${MAX_DATABASE_NUMBER}`,
    );
  }
}

function treeSizesOf({ probe }: NodePorts, { treeSizes = DEFAULT_TREE_SIZE_LIMITS }: NodeOptions): TreeSizeLimits {
  if (probe.planted('string-page-changes-without-head')) return { ...treeSizes, skipsStringHead: true };
  return probe.planted('detached-member-found-in-index') ? { ...treeSizes, trustsIndex: true } : treeSizes;
}

function recordBugs({
  probe,
}: NodePorts): Pick<RecordStoreDeps, 'dropsSiblings' | 'reusesIds' | 'keepsType' | 'writeSetBug'> {
  return {
    dropsSiblings: probe.planted('merge-drops-a-sibling'),
    reusesIds: probe.planted('collection-id-reused'),
    keepsType: probe.planted('string-keeps-collection-type'),
    writeSetBug: plantedWriteSetBug(probe),
  };
}

function newRecordStore(
  parts: Pick<NodeParts, 'engine' | 'stamps' | 'clock' | 'workMemory'> & { readonly ports: NodePorts },
  options: NodeOptions,
  actor: number,
): RecordStore {
  const { ports, engine, stamps, clock } = parts;
  // A version vector lists a node's writes as intervals of timestamps. Make the writes of this boot start a new
  // interval instead of extending one from an earlier boot. Some writes of earlier boots may have been lost, and an
  // extended interval would claim to include them.
  const lineageFloor = ports.probe.planted('lineage-floor-not-raised') ? 0 : stamps.last + 1;
  const { limits, buckets, advice } = options;
  const treeSizes = treeSizesOf(ports, options);
  const runSize = new RunSizeMeter(ports.clock, engine, parts.workMemory);
  const deps = { engine, stamps, clock, limits, advice, buckets, treeSizes, runSize, probe: ports.probe };
  return new RecordStore({ ...deps, monotonicClock: ports.clock, ...recordBugs(ports) }, { actor, lineageFloor });
}

function stampSource({ clock, probe }: NodePorts, engine: Engine, expiryClock: ExpiryClock): HybridTimestampSource {
  const ceiling = probe.planted('stamp-reused-after-restart') ? 0 : engine.state(STATE_HLC_STAMP_CEILING);
  return new HybridTimestampSource(
    clock,
    ceiling,
    ceilingsIn(engine, expiryClock),
    probe.planted('wall-clock-as-stamp'),
  );
}

function ceilingsIn(engine: Engine, clock: ExpiryClock): TimestampUpperBoundStore {
  const states = (ceiling: number): StateVariableUpdates => [
    [STATE_EXPIRY_CLOCK_MS, clock.runningMs()],
    [STATE_HLC_STAMP_CEILING, ceiling],
  ];
  return {
    now: (ceiling) => engine.setStates(states(ceiling)),
    later: (ceiling, settled) => engine.setStatesLater(states(ceiling), settled),
    peerCeiling: engine.state(STATE_MAX_PEER_HLC_STAMP),
    savePeerCeiling: (stamp, settled) => {
      try {
        engine.setStatesLater([[STATE_MAX_PEER_HLC_STAMP, stamp]], settled);
      } catch (error) {
        // Ignore a `Refusal`, which means that the commit log no longer accepts writes. The timestamp then need not be
        // saved, because no records can be written either.
        if (!(error instanceof Refusal)) throw error;
      }
    },
  };
}

/**
 * Decides which tombstones a standalone node may purge. It has the only copy of the data, so it may purge all that
 * no WATCH needs. Members of a ring must agree on a timestamp: see `tombstone-horizon.ts`.
 */
async function standaloneForgetRule(
  parts: Pick<NodeParts, 'engine' | 'clock' | 'recordStore' | 'broker' | 'keyChanges' | 'buckets'>,
): Promise<TombstonePurgeRule> {
  const { engine, clock, recordStore, broker, keyChanges, buckets } = parts;
  const wallMs = clock.wallMs();
  const horizon = (await persistExpiryClock(engine, wallMs)) ? recordStore.purged.standaloneHorizon() : 0;
  // Dropping an expired value in a compaction causes no keyspace event, no invalidation and no update of the live
  // bytes. If any of those is needed, the value is left to background expiry, unless the disk is full.
  const hasEvents = (broker.eventClasses & EXPIRY_EVENT_FLAGS) !== 0;
  const keepsExpired = (hasEvents || keyChanges.isActive || engine.reportsLiveBytes) && !engine.isFull;
  // Pending flush marks count the visible keys, and would not notice one that compaction drops. Nor would a feed,
  // or the rows of a search index.
  const isFollowed = buckets.some(
    ({ db }) => engine.valueCount(feedBucketOf(db)) + engine.valueCount(rowBucketOf(db)) > 0,
  );
  if (keepsExpired || engine.flushMarks.any || isFollowed) return { horizon, wallMs: 0 };
  keyChanges.reset('expiry');
  return { horizon, wallMs };
}
