/** An in-memory `SimReplicaStore`. A crash discards every batch that was not synced. */
import type {
  RecordChangesByteRange,
  EncodedRecordChanges,
  ReplicaToMergeIntoLeader,
  RecordPageForKeyList,
  KeyOutputBuffer,
  EncodedKeys,
  KeySet,
  RecordPageForKeyRange,
  HintedVersions,
} from '@torc/cluster/replication/changes';
import { type PackedLogEntries, unpackEntries } from '@torc/cluster/replication/codec/entries';
import type { PartitionStateAtStartup } from '@torc/cluster/leadership';
import {
  tombstonePurgeHorizonOf,
  type PersistedPartitionState,
  type PersistedReplicationStreamState,
} from '@torc/cluster/replication/persisted-state';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import { comparePositions, type LogPosition } from '@torc/cluster/replication/position';
import { copyBetweenDataViews } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import {
  isPurgeableTombstone,
  KEY_NAMES_IN_EACH_PARTITION,
  type SimReplicaStore,
  formatRecords,
  type TimestampedValue,
} from './replica-store.ts';

/** Versions by key. `null` means that the key has no record, not even a tombstone. */
type Puts = Readonly<Record<string, TimestampedValue | null>>;

interface Stored {
  readonly records: Map<string, TimestampedValue>;
  readonly log: { at: LogPosition; changes: EncodedRecordChanges }[];
  mark: PersistedPartitionState | undefined;
}

interface Image {
  readonly partitions: Map<number, Stored>;
  readonly streams: Map<string, PersistedReplicationStreamState>;
  readonly hints: Map<string, Hint>;
}

/**
 * The memory, in bytes, charged for each key in a set of changed keys (`KeySet`). The figure is inflated so that the
 * simulation's few keys can exceed a memory budget that is sized for production.
 */
const KEY_BYTES = 3 * 1024;

type Operation = (image: Image) => void;

export class InMemoryStore implements SimReplicaStore {
  batch = 1;
  readonly isMidCommand = false;
  readonly touched: Map<string, number> = new Map();
  readonly #memory: Image = { partitions: new Map(), streams: new Map(), hints: new Map() };
  readonly #disk: Image = { partitions: new Map(), streams: new Map(), hints: new Map() };
  readonly #node: number;
  readonly #deleted: Map<string, number>;
  #open: Operation[] = [];
  /** The changes made by this node's own commands in the current event-loop turn. */
  #own: { readonly partition: number; readonly changes: EncodedRecordChanges }[] = [];

  /** Whenever the store purges a tombstone, it records the tombstone's timestamp in the caller's map `deleted`. */
  constructor(node: number, deleted: Map<string, number> = new Map()) {
    this.#node = node;
    this.#deleted = deleted;
  }

  get hints(): Hint[] {
    return [...this.#disk.hints.values()];
  }

  versionOf(partition: number, key: string): TimestampedValue | undefined {
    return this.#memory.partitions.get(partition)?.records.get(key);
  }

  plant(partition: number, key: string, version: TimestampedValue): void {
    if ((this.versionOf(partition, key)?.[1] ?? 0) >= version[1]) return;
    for (const image of [this.#memory, this.#disk]) putAll(image, partition, encode({ [key]: version }));
  }

  baseOf(partition: number): number {
    const bytes = new TextEncoder().encode(formatRecords(this, partition, 0));
    return 1 + hash32(bytes, 0, bytes.length, 0);
  }

  write(partition: number, key: string, version: TimestampedValue): EncodedRecordChanges {
    const changes = this.recordOf(partition, key, version);
    this.#apply((image) => putAll(image, partition, changes));
    this.#own.push({ partition, changes });
    return changes;
  }

  recordOf(_partition: number, key: string, version: TimestampedValue): EncodedRecordChanges {
    return encode({ [key]: version });
  }

  stampIn(_partition: number, changes: EncodedRecordChanges, key: string): number {
    return decode(changes)[key]?.[1] ?? 0;
  }

  keepHint(hint: Hint): void {
    this.#apply((image) => image.hints.set(nameText(hint.id), hint));
  }

  forgetHint(name: RequestId): void {
    this.#apply((image) => image.hints.delete(nameText(name)));
  }

  mayHaveBeenForwarded(): boolean {
    return true;
  }

  keyOfHint({ changes, partition }: Hint): string {
    return `${partition}/${Object.keys(decode(changes)).join()}`;
  }

  /** The later stamp wins here, as if one actor made all writes. */
  versionsOfHint({ changes }: Hint): HintedVersions {
    const [[, stamp]] = Object.values(decode(changes)) as [TimestampedValue];
    return { vector: [{ actor: 0, since: 1, upto: stamp }], dots: [{ actor: 0, stamp }] };
  }

  merge(partition: number, changes: EncodedRecordChanges, number: number): EncodedRecordChanges | 'had' {
    const [[key, version]] = Object.entries(decode(changes)) as [[string, TimestampedValue]];
    const here = this.versionOf(partition, key);
    if (here !== undefined && here[1] >= version[1]) return 'had';
    this.touched.set(`${partition}/${key}`, number);
    return this.write(partition, key, version);
  }

  hasPages(): boolean {
    return false;
  }

  gather(
    { partition }: ReplicaToMergeIntoLeader,
    { changes: page }: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => number,
  ): boolean {
    for (const [key, version] of Object.entries(decode(page))) {
      if (version === null || (this.versionOf(partition, key)?.[1] ?? 0) >= version[1]) continue;
      this.touched.set(`${partition}/${key}`, changed(this.write(partition, key, version)));
    }
    return true;
  }

  put(partition: number, changes: EncodedRecordChanges, at: LogPosition): void {
    this.#apply((image) => putAll(image, partition, changes));
    this.#log(partition, changes, at);
  }

  putAll(entries: PackedLogEntries, positionIn: (partition: number) => LogPosition): void {
    for (const { partition, changes } of unpackEntries(entries))
      this.put(partition, changes.slice(), positionIn(partition));
  }

  resetPatchBases(): void {
    // This store has no patches.
  }

  expandPatches(changes: RecordChangesByteRange): RecordChangesByteRange {
    return changes;
  }

  /**
   * Copies the keys of an encoded list of changes into `into`, and returns the end offset. For simplicity this store
   * copies the whole list, and ignores the values when it reads the keys back.
   */
  copyKeys(changes: DataView, start: number, end: number, into: KeyOutputBuffer, at: number): number {
    if (at + end - start <= into.roomBytes) copyBetweenDataViews(changes, start, end, into.words, at);
    return at + end - start;
  }

  eachKey(lists: readonly EncodedKeys[]): EncodedKeys[] {
    return Object.keys(decode(this.keysOf(lists))).map((key) => encode({ [key]: null }));
  }

  keysOf(changes: readonly EncodedRecordChanges[]): EncodedKeys {
    return encode(Object.assign({}, ...changes.map((part) => decode(part))) as Puts);
  }

  keySet(): KeySet {
    const names = new Set<string>();
    return {
      get sizeBytes(): number {
        return names.size * KEY_BYTES;
      },
      add(keys: EncodedKeys): void {
        for (const name of Object.keys(decode(keys))) names.add(name);
      },
      lists: (): EncodedKeys[] => (names.size === 0 ? [] : [keyList([...names])]),
    };
  }

  pageOfKeys(partition: number, keys: EncodedKeys): RecordPageForKeyList {
    const [first, ...rest] = Object.keys(decode(keys));
    const changes = this.valuesOf(partition, [keyList(first === undefined ? [] : [first])]);
    return { changes, rest: rest.length > 0 ? keyList(rest) : undefined };
  }

  valuesOf(partition: number, keys: readonly EncodedKeys[]): EncodedRecordChanges {
    const names = keys.flatMap((list) => Object.keys(decode(list)));
    return encode(Object.fromEntries(names.map((key) => [key, this.versionOf(partition, key) ?? null])));
  }

  page(partition: number, from: Uint8Array | undefined): RecordPageForKeyRange {
    const at = from?.[0] ?? 0;
    const key = KEY_NAMES_IN_EACH_PARTITION[at] as string;
    const next = at + 1 < KEY_NAMES_IN_EACH_PARTITION.length ? Uint8Array.of(at + 1) : undefined;
    return { changes: encode({ [key]: this.versionOf(partition, key) ?? null }), next };
  }

  pageToMerge(partition: number, from: Uint8Array | undefined): RecordPageForKeyRange {
    return this.page(partition, from);
  }

  drop(partition: number): void {
    this.#apply((image) => image.partitions.delete(partition));
  }

  markPartition(partition: number, mark: PersistedPartitionState): void {
    const horizon = tombstonePurgeHorizonOf(mark.copy);
    this.#apply((image) => {
      const stored = storedIn(image, partition);
      stored.mark = mark;
      this.#forget(partition, stored, horizon);
    });
  }

  markStream(mark: PersistedReplicationStreamState): void {
    const copy = { ...mark };
    const name = nameOf(mark);
    this.#apply((image) => {
      const before = image.streams.get(name);
      image.streams.set(name, copy);
      if (copy.horizon === (before?.horizon ?? 0)) return;
      for (const [partition, stored] of image.partitions) {
        const stream = stored.mark?.copy.stream;
        if (stream !== undefined && nameOf(stream) === name) this.#forget(partition, stored, copy.horizon);
      }
    });
    if (mark.from !== this.#node) return;
    // Now append the changes made by this node's own commands to the replication log. They could not be appended
    // earlier, because their log position comes from the replication state that was just stored, and that state is the
    // last thing written in each batch.
    for (const { partition, changes } of this.#own.splice(0)) {
      const term = this.#memory.partitions.get(partition)?.mark?.copy.at.term;
      if (term !== undefined) this.#log(partition, changes, { term, number: mark.number });
    }
  }

  sync(): number {
    for (const operation of this.#open) operation(this.#disk);
    this.#open = [];
    this.batch += 1;
    return this.batch - 1;
  }

  next(isLost: boolean): InMemoryStore {
    const next = new InMemoryStore(this.#node, this.#deleted);
    if (isLost) return next;
    for (const image of [next.#memory, next.#disk]) {
      for (const [partition, { records, log, mark }] of this.#disk.partitions) {
        image.partitions.set(partition, { records: new Map(records), log: [...log], mark });
      }
      for (const [name, mark] of this.#disk.streams) image.streams.set(name, { ...mark });
      for (const [name, hint] of this.#disk.hints) image.hints.set(name, hint);
    }
    return next;
  }

  found(partition: number): PartitionStateAtStartup | undefined {
    const stored = this.#disk.partitions.get(partition);
    if (stored?.mark === undefined) return undefined;
    const { promised, copy } = stored.mark;
    const stream = copy.stream === undefined ? undefined : this.#disk.streams.get(nameOf(copy.stream));
    const backlog = stored.log.filter(({ at }) => comparePositions(at, copy.commit) > 0);
    return { mark: { promised, copy: { ...copy, stream } }, backlog };
  }

  /**
   * Purges the partition's tombstones whose timestamps are below the given purge threshold (`horizon`), as a compaction
   * would.
   */
  #forget(partition: number, { records }: Stored, horizon: number): void {
    for (const [key, version] of records) {
      if (!isPurgeableTombstone(version, horizon)) continue;
      records.delete(key);
      const name = `${partition}/${key}`;
      this.#deleted.set(name, Math.max(this.#deleted.get(name) ?? 0, version[1]));
    }
  }

  #log(partition: number, changes: EncodedRecordChanges, at: LogPosition): void {
    this.#apply((image) => storedIn(image, partition).log.push({ at, changes }));
  }

  #apply(operation: Operation): void {
    operation(this.#memory);
    this.#open.push(operation);
  }
}

function storedIn(image: Image, partition: number): Stored {
  let stored = image.partitions.get(partition);
  if (stored === undefined) {
    stored = { records: new Map(), log: [], mark: undefined };
    image.partitions.set(partition, stored);
  }
  return stored;
}

function putAll(image: Image, partition: number, changes: EncodedRecordChanges): void {
  const { records } = storedIn(image, partition);
  for (const [key, value] of Object.entries(decode(changes))) {
    if (value === null) records.delete(key);
    else records.set(key, value);
  }
}

function nameText({ node, count }: RequestId): string {
  return `${node}.${count}`;
}

function nameOf({ from, name }: PersistedReplicationStreamState): string {
  return `${from}:${name.boot}.${name.count}`;
}

function keyList(names: readonly string[]): EncodedKeys {
  return encode(Object.fromEntries(names.map((name) => [name, null])));
}

function encode(puts: Puts): EncodedRecordChanges {
  return new TextEncoder().encode(JSON.stringify(puts));
}

function decode(changes: EncodedRecordChanges): Puts {
  return JSON.parse(new TextDecoder().decode(changes)) as Puts;
}
