/**
 * Encodes a node's persisted replication state ("marks") and its hinted writes as record values. The format is in
 * `docs/internals/formats/leader-marks.md`. Each mark includes `sinceBatch`, the first commit log batch that may hold
 * changes which a majority has not committed yet.
 */
import { ByteReader, MAX_VARINT_BYTES } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type {
  ReplicaDataStatus,
  PersistedPartitionState,
  LogRangeWithoutPartitionWrites,
  PersistedReplicationStreamState,
  ReplicationStreamId,
} from '@torc/cluster/replication/persisted-state';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import type { LogPosition } from '@torc/cluster/replication/position';
import type { Term } from '@torc/cluster/replication/term';
import type { PersistentPartitionId } from '../partitions.ts';

const STATES: readonly ReplicaDataStatus[] = ['whole', 'behind', 'empty', 'old', 'damaged'];

export interface ReplicationStreamRef {
  readonly from: number;
  readonly name: ReplicationStreamId;
}

export interface StoredPartitionState {
  /**
   * The partition's replication state. It omits the position in the leader's replication stream, because many
   * partitions share a stream, and that position is stored once in the stream's own record.
   */
  readonly mark: Omit<PersistedPartitionState, 'copy'> & {
    readonly copy: Omit<PersistedPartitionState['copy'], 'stream'>;
  };
  readonly stream: ReplicationStreamRef | undefined;
  readonly sinceBatch: number;
}

export interface StoredReplicationStreamState {
  readonly mark: PersistedReplicationStreamState;
  readonly sinceBatch: number;
}

export interface LogPositionBookmarkEntry {
  readonly name: PersistentPartitionId;
  readonly lastChange: LogPosition;
}

/** A hint as stored on disk. The partition is omitted, because it can be derived from the hint's key. */
export type StoredHint = Omit<Hint, 'partition'>;

export function writeStoredPartitionState(
  writer: ByteWriter,
  { mark, stream, sinceBatch }: StoredPartitionState,
): void {
  writeTerm(writer, mark.promised);
  writer.u8(STATES.indexOf(mark.copy.state));
  writePosition(writer, mark.copy.at);
  writePosition(writer, mark.copy.commit);
  writer.varint(mark.copy.horizon);
  writer.varint(sinceBatch);
  if (stream !== undefined) writeStreamId(writer, stream);
}

export function readStoredPartitionState(bytes: Uint8Array): StoredPartitionState {
  const reader: ByteReader = new ByteReader('a partition mark', bytes);
  const promised = readTerm(reader);
  const state = STATES[reader.u8()];
  reader.require(state !== undefined, 'unknown replica state');
  const copy = { state, at: readPosition(reader), commit: readPosition(reader), horizon: reader.varint() };
  const sinceBatch = reader.varint();
  const stream = reader.isDone ? undefined : readStreamId(reader);
  return ended(reader, { mark: { promised, copy }, stream, sinceBatch });
}

export const MAX_STORED_STREAM_STATE_BYTES: number = 7 * MAX_VARINT_BYTES;

export function writeStoredReplicationStreamState(
  writer: ByteWriter,
  mark: PersistedReplicationStreamState,
  sinceBatch: number,
): void {
  writeStreamId(writer, mark);
  writer.varint(mark.number);
  writer.varint(mark.committed);
  writer.varint(mark.horizon);
  writer.varint(sinceBatch);
}

export function readStoredReplicationStreamState(bytes: Uint8Array): StoredReplicationStreamState {
  const reader: ByteReader = new ByteReader('a stream mark', bytes);
  const id = readStreamId(reader);
  const numbers = { number: reader.varint(), committed: reader.varint(), horizon: reader.varint() };
  return ended(reader, { mark: { ...id, ...numbers }, sinceBatch: reader.varint() });
}

export function writeLogRangeWithoutPartitionWrites(
  writer: ByteWriter,
  { from, upTo }: LogRangeWithoutPartitionWrites,
): void {
  writePosition(writer, from);
  writePosition(writer, upTo);
}

export function readLogRangeWithoutPartitionWrites(bytes: Uint8Array): LogRangeWithoutPartitionWrites {
  const reader: ByteReader = new ByteReader(
    "the stored start and end log positions of a partition's idle period",
    bytes,
  );
  return ended(reader, { from: readPosition(reader), upTo: readPosition(reader) });
}

/**
 * Encodes a commit log entry that lists the replication position of each partition's last change.
 *
 * Each partition belongs to a placement class, which is a group of databases with the same replication settings. The
 * list is grouped by placement class, so that each one's name and partition count are written only once.
 */
export function writeLogPositionBookmark(writer: ByteWriter, entries: readonly LogPositionBookmarkEntry[]): void {
  for (const [placementClass, ofClass] of Map.groupBy(entries, ({ name }) => name.placementClass)) {
    writer.varint(placementClass.length);
    writer.raw(asciiBytes(placementClass));
    writer.varint(ofClass[0]?.name.bits ?? 0);
    writer.varint(ofClass.length);
    for (const { name, lastChange } of ofClass) {
      writer.varint(name.index);
      writePosition(writer, lastChange);
    }
  }
}

export function readLogPositionBookmark(bytes: Uint8Array): LogPositionBookmarkEntry[] {
  const entries: LogPositionBookmarkEntry[] = [];
  for (const reader = new ByteReader('a bookmark', bytes); !reader.isDone;) {
    const placementClass = latin1Text(reader.raw(reader.varint()));
    const bits = reader.varint();
    for (let count = reader.varint(); count > 0; count -= 1)
      entries.push({ name: { placementClass, bits, index: reader.varint() }, lastChange: readPosition(reader) });
  }
  return entries;
}

export function writeHint(writer: ByteWriter, { id, stamp, changes }: StoredHint): void {
  for (const number of [id.node, id.boot, id.count]) writer.varint(number);
  writer.varint(stamp);
  writer.varint(changes.length);
  writer.raw(changes);
}

export function readHint(bytes: Uint8Array): StoredHint {
  const reader: ByteReader = new ByteReader('a hint', bytes);
  const id: RequestId = { node: reader.varint(), boot: reader.varint(), count: reader.varint() };
  const stamp = reader.varint();
  return ended(reader, { id, stamp, changes: reader.raw(reader.varint()) });
}

function writeTerm(writer: ByteWriter, { placement, count, node }: Term): void {
  writer.varint(placement);
  writer.varint(count);
  writer.varint(node);
}

function readTerm(reader: ByteReader): Term {
  return { placement: reader.varint(), count: reader.varint(), node: reader.varint() };
}

function writePosition(writer: ByteWriter, { term, number }: LogPosition): void {
  writeTerm(writer, term);
  writer.varint(number);
}

function readPosition(reader: ByteReader): LogPosition {
  return { term: readTerm(reader), number: reader.varint() };
}

function writeStreamId(writer: ByteWriter, { from, name }: ReplicationStreamRef): void {
  writer.varint(from);
  writer.varint(name.boot);
  writer.varint(name.count);
}

function readStreamId(reader: ByteReader): ReplicationStreamRef {
  return { from: reader.varint(), name: { boot: reader.varint(), count: reader.varint() } };
}

function ended<T>(reader: ByteReader, value: T): T {
  reader.require(reader.isDone, 'bytes are left over');
  return value;
}
