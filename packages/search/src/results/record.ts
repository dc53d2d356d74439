/**
 * A record: one result on its way through a request, as an array of values. The request assigns a slot to each
 * property. Records are also all that a partition sends to the client's node, so they have an encoding.
 */
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { refuse } from '../errors.ts';
import { MAX_RESULT_BYTES } from '../limits.ts';
import type { Value } from '../values.ts';

export type ResultRecord = Value[];

/** The key's name. A group has a name that identifies it too, so that any two records have an order. */
export const NAME_SLOT = 0;
export const STAMP_SLOT = 1;
export const SCORE_SLOT = 2;
/** The query's distances follow in their order, and then the other properties. */
export const FIRST_DISTANCE_SLOT = 3;

const VALUE_TYPES = ['undefined', 'object', 'number', 'string'];
/** An estimate of the memory that a value takes apart from its characters. */
const VALUE_OVERHEAD_BYTES = 16;

export function writeRecord(writer: ByteWriter, record: ResultRecord): void {
  writer.varint(record.length);
  for (const value of record) {
    writer.u8(VALUE_TYPES.indexOf(typeof value));
    if (typeof value === 'number') writer.f64(value);
    else if (typeof value === 'string') {
      writer.varint(value.length);
      writer.raw(latin1Bytes(value));
    }
  }
}

export function readRecord(reader: ByteReader): ResultRecord {
  const length = reader.varint();
  reader.need(length);
  return Array.from({ length }, () => {
    const type = reader.choice(VALUE_TYPES, 'type of value');
    if (type === 'string') return latin1Text(reader.raw(reader.varint()));
    if (type === 'number') return reader.f64();
    return type === 'object' ? null : undefined;
  });
}

/** Bounds the memory that one step of a request holds. */
export class MemoryLimit {
  #usedBytes = 0;

  add(values: readonly Value[]): void {
    this.#usedBytes += sizeOf(values);
    if (this.#usedBytes > MAX_RESULT_BYTES) {
      refuse(`the results exceed ${MAX_RESULT_BYTES} bytes of memory: narrow the query, or load fewer fields`);
    }
  }

  remove(values: readonly Value[]): void {
    this.#usedBytes -= sizeOf(values);
  }
}

function sizeOf(values: readonly Value[]): number {
  let sizeBytes = values.length * VALUE_OVERHEAD_BYTES;
  for (const value of values) if (typeof value === 'string') sizeBytes += value.length;
  return sizeBytes;
}
