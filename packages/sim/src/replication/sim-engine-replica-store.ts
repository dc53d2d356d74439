/**
 * A store for the replication simulation (`SimReplicaStore`) that uses the production storage engine on a simulated
 * disk. The engine's size limits are tiny, so that it flushes and compacts constantly. Its virtual clock advances only
 * during calls to `rest`.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import {
  type EncodedRecordChanges,
  recordChangesInByteRange,
  type ReplicaToMergeIntoLeader,
  type RecordPageForKeyRange,
} from '@torc/cluster/replication/changes';
import { composeNodeParts } from '@torc/node/compose';
import type { NodeParts } from '@torc/node/node-parts';
import { ChangeListReader, ChangeListWriter } from '@torc/ring/replication/replica-store/change-list';
import { LegacyRecordHashes } from '@torc/ring/replication/replica-store/legacy-record-hashes';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { EngineReplicaStore } from '@torc/ring/replication/engine-replica-store';
import { Partitions } from '@torc/ring/replication/partitions';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { isAbsent } from '@torc/storage/absent-record';
import { EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import { SimClock } from '../clock.ts';
import { buildInitialTopology } from '../cluster/cluster-world.ts';
import { SimDisk } from '../disk/disk.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import { randomEngineOptions, createEnginePorts } from '../runs/engine-setup.ts';
import { Scheduler } from '../scheduler.ts';
import type { SimReplicaStore, TimestampedValue } from './replica-store.ts';

const PARTITION_BITS = 2;

/**
 * The node id recorded in every version. It is the same for all simulated nodes, so timestamps alone order the
 * versions.
 */
const ACTOR = 1;

const PARTITIONS = new Partitions(
  buildInitialTopology({
    members: [{ id: 'a', host: 'a', rack: 'r', dc: 'd', weight: 100 }],
    partitionBits: PARTITION_BITS,
    classes: [{ name: 'main', replicaCount: 1, replicaCountByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  }),
);

/** The state that outlives a restart. */
interface Machine {
  readonly node: number;
  readonly probe: SimCoverageAndFaultProbe;
  readonly random: SimRandom;
  readonly scheduler: Scheduler;
  readonly options: NodeOptions;
  incarnations: number;
}

export class SimEngineReplicaStore extends EngineReplicaStore implements SimReplicaStore {
  readonly touched: Map<string, number> = new Map();
  readonly #machine: Machine;
  readonly #disk: SimDisk;
  readonly #clock: SimClock;
  readonly #parts: NodeParts;
  readonly #putter: LocalRecordOverwriter;

  private constructor(machine: Machine, disk: SimDisk, clock: SimClock, parts: NodeParts) {
    super({ ...parts, identity: { ...parts.identity, actor: machine.node } }, () => PARTITIONS);
    this.#machine = machine;
    this.#disk = disk;
    this.#clock = clock;
    this.#parts = parts;
    this.#putter = new LocalRecordOverwriter(parts.engine);
  }

  static open(node: number, random: SimRandom, probe: SimCoverageAndFaultProbe): Promise<SimEngineReplicaStore> {
    const options = { ...DEFAULT_NODE_OPTIONS, engine: randomEngineOptions(random.fork('engine')) };
    const machine = { node, probe, random, scheduler: new Scheduler(), options, incarnations: 0 };
    return SimEngineReplicaStore.start(machine);
  }

  static async start(machine: Machine, old?: SimDisk): Promise<SimEngineReplicaStore> {
    machine.incarnations += 1;
    const { incarnations, options, probe, scheduler } = machine;
    const random = machine.random.fork(`life ${incarnations}`);
    const clock = new SimClock(scheduler, { wallStartMs: 1_800_000_000_000 });
    const disk =
      old === undefined
        ? new SimDisk({ clock, random: random.fork('disk') })
        : old.restart(random.pick(UNSYNCED_DATA_LOSS_MODES), { label: String(incarnations), clock });
    const ports = createEnginePorts({ clock, disk, random, probe });
    const listener = { durable(): void {}, refused(): void {}, stopped(): void {} };
    const parts = await scheduler.settle(
      composeNodeParts(ports, listener, options, { actor: ACTOR, isStandalone: false }),
    );
    return new SimEngineReplicaStore(machine, disk, clock, parts);
  }

  beforeBatch(listener: () => void): void {
    this.#parts.engine.beforeBatch(listener);
  }

  next(isLost: boolean): Promise<SimReplicaStore> {
    this.#disk.crash();
    this.#clock.kill();
    return SimEngineReplicaStore.start(this.#machine, isLost ? undefined : this.#disk);
  }

  sync(): number {
    return this.#parts.engine.commitNow();
  }

  rest(): Promise<void> {
    return this.#machine.scheduler.runFor(2);
  }

  versionOf(partition: number, key: string): TimestampedValue | undefined {
    const bytes = nameOf(partition, key);
    const engineKey = new EngineKey().pointAt(0, bytes, 0, bytes.length);
    const record = this.#parts.engine.withLoaded(() => this.#parts.recordStore.recordBytes(engineKey));
    return record === undefined || isAbsent(record, 0) ? undefined : versionIn(record);
  }

  plant(partition: number, key: string, version: TimestampedValue): void {
    if ((this.versionOf(partition, key)?.[1] ?? 0) >= version[1]) return;
    this.#putVersion(partition, key, version);
    this.sync();
  }

  baseOf(partition: number): number {
    const records = new LegacyRecordHashes();
    for (const range of PARTITIONS.rangesOf(partition))
      forEachRecordSync(this.#parts.engine, [range], (at) => records.add(partition, at));
    return records.baseOf(partition);
  }

  write(partition: number, key: string, version: TimestampedValue): EncodedRecordChanges {
    this.begin();
    this.#putVersion(partition, key, version);
    const written = this.written();
    assert(written !== undefined, 'the write is in the log');
    // Copy the changes, because they point into the engine's log buffer. In this simulation, unlike on a real node, the
    // engine may reuse that buffer before the replication protocol has sent them.
    return recordChangesInByteRange(written).slice();
  }

  #putVersion(partition: number, key: string, version: TimestampedValue): void {
    const changes = this.recordOf(partition, key, version);
    const reader = new ChangeListReader(changes);
    assert(reader.next(), 'a version is one record');
    const engineKey = new EngineKey().pointAtEncoded(changes, reader.keyStart, reader.keyEnd);
    this.#parts.engine.withLoaded(() => this.#putter.put(engineKey, changes, reader.keyEnd, reader.end));
  }

  recordOf(partition: number, key: string, [value, stamp]: TimestampedValue): EncodedRecordChanges {
    const writer = new ChangeListWriter();
    const dot = { actor: ACTOR, stamp };
    const sibling =
      value === null ? { dot, tombstone: true as const, value: new Uint8Array(0) } : { dot, value: asciiBytes(value) };
    writer.record(
      keyOf(partition, key),
      encodeRecord({ vector: [{ actor: ACTOR, since: 1, upto: stamp }], siblings: [sibling] }),
    );
    return writer.written.slice();
  }

  stampIn(partition: number, changes: EncodedRecordChanges, key: string): number {
    const reader = new ChangeListReader(changes);
    if (!reader.next()) return 0;
    const wanted = keyOf(partition, key);
    const found = changes.subarray(reader.keyStart, reader.keyEnd);
    if (found.length !== wanted.length || found.some((byte, at) => byte !== wanted[at])) return 0;
    return versionIn(changes.subarray(reader.keyEnd, reader.end))[1];
  }

  override gather(
    source: ReplicaToMergeIntoLeader,
    page: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => number,
  ): boolean | 'unfinished' {
    return super.gather(source, page, (changes) => {
      const number = changed(changes);
      this.touched.set(`${source.partition}/${letterIn(changes)}`, number);
      return number;
    });
  }

  override merge(
    partition: number,
    changes: EncodedRecordChanges,
    number: number,
  ): EncodedRecordChanges | 'had' | 'loading' {
    const merged = super.merge(partition, changes);
    if (typeof merged !== 'string') this.touched.set(`${partition}/${letterIn(changes)}`, number);
    return merged;
  }
}

function versionIn(record: Uint8Array): TimestampedValue {
  const winner = decodeRecord(record).siblings[0];
  if (winner === undefined) throw new Error('a record has a winner');
  return [winner.tombstone === true ? null : String.fromCharCode(...winner.value), winner.dot.stamp];
}

const names = new Map<string, Uint8Array>();

/**
 * Returns the engine key for a simulated key (`letter`): the letter plus a numeric suffix, chosen so that the key
 * hashes to `partition`.
 */
function nameOf(partition: number, letter: string): Uint8Array {
  const text = `${partition}${letter}`;
  let name = names.get(text);
  for (let i = 0; name === undefined; i += 1) {
    const bytes = asciiBytes(`${letter}${i}`);
    if (PARTITIONS.at(0, ringPositionOf(bytes, 0, bytes.length)) === partition) name = bytes;
  }
  names.set(text, name);
  return name;
}

function keyOf(partition: number, letter: string): Uint8Array {
  const name = nameOf(partition, letter);
  const key = new Uint8Array(KEY_PREFIX_BYTES + name.length);
  writeKeyPrefix(key, 0, 0, ringPositionOf(name, 0, name.length));
  key.set(name, KEY_PREFIX_BYTES);
  return key;
}

function letterIn(changes: EncodedRecordChanges): string {
  const reader = new ChangeListReader(changes);
  return reader.next() ? String.fromCharCode(changes[reader.keyStart + KEY_PREFIX_BYTES] as number) : '';
}
