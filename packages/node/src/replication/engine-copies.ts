/**
 * The records of a node's partitions and their marks, as the protocol of leaders reaches them: on the node's own engine, in ordinary records.
 *
 * The host
 * - has the engine keep all of its log (`keptLog`) from the turn in which the node's parts are composed: this says from then on what of it is needed;
 * - has `begin` and `written` around each command that runs here;
 * - calls `refused` when the engine has taken a batch back, and then asks anew for what it finds.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { ChangeRange, Changes, Copies, Keys, Page, Range } from '@torc/cluster/replication/changes';
import { type Entries, unpack } from '@torc/cluster/replication/codec/entries';
import type { StoredPartition } from '@torc/cluster/leadership';
import type { PartitionMark, QuietSpan, StreamMark } from '@torc/cluster/replication/marks';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import type { Position } from '@torc/cluster/replication/position';
import { EMPTY_COPY } from '@torc/cluster/replication/replica';
import { copyKeys } from '@torc/storage/commit-log/entry';
import type { NodeParts } from '../node-parts.ts';
import { RecordPutter } from '../store/record-putter.ts';
import { keyList, keysIn } from './copies/change-list.ts';
import { DroppedPartitions } from './copies/dropped-partitions.ts';
import { HintRecords } from './copies/hint-records.ts';
import { Loads } from './copies/loads.ts';
import { readQuiet, writeQuiet } from './copies/mark-codec.ts';
import { type FoundRecord, MarkRecords } from './copies/mark-records.ts';
import { Marks } from './copies/marks.ts';
import { PartitionRecords } from './copies/partition-records.ts';
import { TailArchive, LogTail } from './copies/tail-archive.ts';
import { Tails } from './copies/tail-keys.ts';
import type { Partitions } from './partitions.ts';

export class EngineCopies implements Copies {
  readonly copyKeys: Copies['copyKeys'] = copyKeys;
  /** A record that no command wrote leaves with this frame: its readers have to wait for that. */
  onMerged: (number: number) => void = () => {};
  /** Partitions in which a damaged block kept a piece from being put in place. The host discards their copies. */
  readonly spoiled: number[] = [];
  /** A block of the marks was damaged when they were read, so none was found. */
  areMarksLost = false;
  readonly #parts: NodeParts;
  readonly #partitions: () => Partitions;
  readonly #putter: RecordPutter;
  readonly #records: PartitionRecords;
  readonly #quiet: QuietRecords;
  readonly #dropped: DroppedPartitions;
  #marks: Marks;
  #hints: HintRecords;
  #archive: TailArchive;
  #lastNeededBatch = 0;
  /** The engine's count when the marks were read. */
  #refusedBatches = 0;
  /** Read when the first partition is asked for. */
  #tail: LogTail | undefined;

  constructor(parts: NodeParts, partitions: () => Partitions) {
    const { engine, ports } = parts;
    this.#parts = parts;
    this.#partitions = partitions;
    this.#putter = new RecordPutter(engine);
    this.#records = new PartitionRecords(engine, this.#putter, new Loads(ports.clock));
    this.#quiet = new QuietRecords(new MarkRecords(engine, this.#putter), partitions);
    parts.recordStore.running.onCut = () => this.#marks.writes();
    this.#dropped = new DroppedPartitions(engine, ports.clock, {
      isDropped: (partition) => this.#marks.isDropped(partition),
      isGone: (partition) => this.#marks.forget(partition),
    });
    [this.#marks, this.#hints, this.#archive] = this.#read();
    this.#dropAll();
    if (ports.probe.planted('leader-log-not-kept')) return;
    engine.keptLog.keepFrom(
      () => this.#neededBatch(),
      (segment) => {
        if (!this.#isAheadOfDisk) this.#archive.add(segment, this.#tails());
      },
    );
  }

  /** What a start finds of them. */
  get hints(): readonly Hint[] {
    return this.#hints.all();
  }

  get hinted(): HintRecords {
    return this.#hints;
  }

  get batch(): number {
    return this.#parts.engine.openBatch;
  }

  /** Where the writes of a command begin. */
  begin(sentStamp = 0): void {
    this.#marks.writes();
    this.#parts.recordStore.running.begin(sentStamp);
  }

  /** What was written since `begin`: whole records of clients' buckets. Undefined: nothing. */
  written(): ChangeRange | undefined {
    const changes = this.#parts.recordStore.running.end();
    if (changes === undefined) this.#marks.wroteNothing();
    return changes;
  }

  /** Whether a partition has records from before there were leaders, or may have: nothing is written down of it, or just that. */
  isOld(partition: number): boolean {
    return (this.#marks.found(partition)?.copy.state ?? 'old') === 'old';
  }

  /** What a start finds of a partition; undefined: nothing is written down of it. */
  found(partition: number): StoredPartition | undefined {
    const mark = this.#marks.found(partition);
    if (mark === undefined) return undefined;
    this.#tail ??= this.#readTail();
    const backlog = this.#tail.of(partition, mark.copy.at);
    if (backlog === undefined) return { mark: { ...mark, copy: EMPTY_COPY }, backlog: [] };
    return { mark, backlog, quiet: this.#quiet.of(partition) };
  }

  /** The engine took a batch back, and the marks in it. */
  refused(): void {
    [this.#marks, this.#hints, this.#archive] = this.#read();
    this.#tail = undefined;
  }

  /** Partitions have doubled: the marks of each become those of its halves, in the open batch. */
  onSplit(): void {
    this.#marks.split();
    this.#tail = undefined;
    this.#dropped.clear();
    this.#dropAll();
  }

  /** Makes the open batch durable in this turn. False: the disk refused it. */
  commit(): boolean {
    const { engine } = this.#parts;
    const batch = engine.openBytes > 0 ? engine.openBatch : 0;
    engine.settleNow();
    return engine.durableBatch >= batch;
  }

  /** Writes down what lets the next start join its peers without a comparison. */
  noteStop(spans: ReadonlyMap<number, QuietSpan>): void {
    try {
      this.#marks.writeCommits();
      this.#quiet.note(spans);
    } catch (error) {
      // The node may be stopping because its disk has failed.
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    }
  }

  rewriteMarks(): void {
    this.#marks.rewrite();
    this.#archive.rewrite();
    for (const hint of this.hints) this.keepHint(hint);
  }

  put(partition: number, changes: Changes, at: Position): void {
    this.#marks.puts(partition, at);
    if (!this.#records.put(changes)) this.spoiled.push(partition);
  }

  putAll(entries: Entries): void {
    this.#marks.putsEntries();
    if (!this.#records.put(entries.changes, true))
      this.spoiled.push(...unpack(entries).map(({ partition }) => partition));
  }

  eachKey(lists: readonly Keys[]): Keys[] {
    return keysIn(lists).map((key) => keyList([key]));
  }

  keysOf(lists: readonly Keys[]): Keys {
    return keyList(keysIn(lists));
  }

  valuesOf(partition: number, keys: readonly Keys[]): Changes | undefined {
    const partitions = this.#partitions();
    const own = keysIn(keys).filter((key) => partitions.ofKey(key, 0) === partition);
    return this.#records.valuesOf(partition, own);
  }

  page(partition: number, from: Uint8Array | undefined, within?: readonly Range[]): Page | undefined {
    return this.#records.page(partition, within ?? this.#partitions().rangesOf(partition), from);
  }

  /** Whether a mark says that this node has a copy of the partition, in any state. */
  holds(partition: number): boolean {
    return this.#marks.holds(partition);
  }

  /** Whether records of the partition may still vanish, because it was dropped. */
  isDropping(partition: number): boolean {
    return this.#dropped.has(partition);
  }

  drop(partition: number): void {
    this.#marks.drop(partition);
    this.#dropped.add(partition, this.#partitions().rangesOf(partition));
  }

  markPartition(partition: number, mark: PartitionMark): void {
    this.#marks.markPartition(partition, mark);
  }

  markStream(mark: StreamMark): void {
    this.#marks.markStream(mark);
  }

  keepHint(hint: Hint): void {
    this.#hints.keep(hint);
  }

  forgetHint(name: RequestId): void {
    this.#hints.forget(name);
  }

  gather(_partition: number, page: Changes, changed: (changes: Changes) => number): boolean {
    this.#marks.writes();
    return this.#records.gather(page, this.#parts.recordStore, (changes) => this.onMerged(changed(changes)));
  }

  merge(_partition: number, changes: Changes, number = 0, horizon = 0): Changes | 'had' | 'loading' {
    this.#marks.writes();
    const merged = this.#records.merge(changes, this.#parts.recordStore, horizon);
    if (typeof merged !== 'string') this.onMerged(number);
    return merged;
  }

  #tails(): Tails {
    return new Tails(this.#partitions(), this.#marks.tails());
  }

  #readTail(): LogTail {
    // The planted bug: what was not committed passes for committed.
    const isForgotten = this.#parts.ports.probe.planted('leader-tail-forgotten');
    const tails = isForgotten ? new Tails(this.#partitions(), new Map()) : this.#tails();
    return new LogTail(this.#archive, tails, (keys) => this.#records.valuesNow(keys));
  }

  /** Called at each flush, which is also when archived keys that are committed by now are removed. */
  #neededBatch(): number {
    if (!this.#isAheadOfDisk) this.#lastNeededBatch = this.#marks.neededBatch();
    // The marks that were just written may have been refused, too.
    if (!this.#isAheadOfDisk && !this.#archive.isEmpty) this.#archive.prune(this.#tails());
    return Math.max(this.#lastNeededBatch, this.#archive.endBatch);
  }

  /** Between a refused batch and `refused`, the marks in memory claim changes that the disk does not have. */
  get #isAheadOfDisk(): boolean {
    return this.#parts.engine.refusedBatches > this.#refusedBatches;
  }

  #dropAll(): void {
    const partitions = this.#partitions();
    for (const name of this.#marks.dropped) {
      const partition = partitions.numberOf(name);
      if (partition !== undefined) this.#dropped.add(partition, partitions.rangesOf(partition));
    }
  }

  #read(): [Marks, HintRecords, TailArchive] {
    const { engine, identity } = this.#parts;
    const records = new MarkRecords(engine, this.#putter);
    this.#refusedBatches = engine.refusedBatches;
    let found: FoundRecord[] = [];
    try {
      found = records.load();
      this.areMarksLost = false;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.areMarksLost = true;
    }
    const marks = new Marks({ engine, records, partitions: this.#partitions, node: identity.actor }, found);
    return [marks, new HintRecords(records, this.#partitions, found), new TailArchive(engine, records, found)];
  }
}

/**
 * The quiet spans of partitions, from a clean stop to the next start. Without them the replicas of a ring that was
 * stopped as a whole would be compared by Merkle trees before they serve. To lose one costs only that time.
 */
class QuietRecords {
  readonly #records: MarkRecords;
  readonly #partitions: () => Partitions;

  constructor(records: MarkRecords, partitions: () => Partitions) {
    this.#records = records;
    this.#partitions = partitions;
  }

  of(partition: number): QuietSpan | undefined {
    try {
      const value = this.#records.get(this.#records.quietKey(this.#partitions().nameOf(partition)));
      return value && readQuiet(value);
    } catch (error) {
      if (error instanceof DamageError) return undefined;
      throw error;
    }
  }

  /** Into the open batch. */
  note(spans: ReadonlyMap<number, QuietSpan>): void {
    for (const [partition, span] of spans) {
      const key = this.#records.quietKey(this.#partitions().nameOf(partition));
      this.#records.put(key, (writer) => writeQuiet(writer, span));
    }
  }
}
