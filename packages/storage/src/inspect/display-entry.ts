/** A table or log entry, decoded for display. */
import { CodecError } from '@torc/base/errors';
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import { TYPE_NAMES } from '@torc/base/record/value-type';

export interface DisplayEntry {
  readonly offset: number;
  readonly kind: 'whole' | 'patch' | 'copy';
  /** The engine key, including its prefix. */
  readonly key: Uint8Array;
  readonly recordBytes: number;
  /** Absent for a patch or a copy, and if the record cannot be decoded. `problem` then gives the reason. */
  readonly record?: TorcRecord;
  readonly problem?: string;
  /** The name of the record's type. Absent for a string or a tombstone. */
  readonly type?: string;
}

/** Decodes the record `[start, end)` for display. Retains `key`. `offset` is that of the entry or of its block. */
export function toDisplayEntry(
  offset: number,
  key: Uint8Array,
  bytes: Uint8Array,
  [start, end]: readonly [start: number, end: number],
): DisplayEntry {
  const facts = { offset, kind: 'whole', key, recordBytes: end - start } as const;
  const record = decodeRecordOrError(bytes, start, end);
  if (typeof record === 'string') return { ...facts, problem: record };
  const type = record.siblings[0]?.type;
  return type === undefined ? { ...facts, record } : { ...facts, record, type: TYPE_NAMES[type] };
}

/** Returns the decoded record, or the error message if it is invalid. */
export function decodeRecordOrError(bytes: Uint8Array, start: number, end: number): TorcRecord | string {
  try {
    return decodeRecord(bytes, start, end);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return error.message;
  }
}
