/** The payload of DUMP and RESTORE: a value's type and content as in a file, a u16 version, and a checksum of both. */
import { readU16 } from '@torc/base/bytes';
import { Crc64 } from './encodings/crc64.ts';
import {
  NEWEST_REDIS_RDB_VERSION,
  REDIS_7_0_RDB_VERSION,
  REDIS_7_4_RDB_VERSION,
  RDB_VALUE_TYPE,
  VALKEY_RDB_VERSION,
} from './format.ts';
import type { RdbOutput } from './write/rdb-output.ts';

const CHECKSUM_BYTES = 8;
export const DUMP_TRAILER_BYTES: number = 2 + CHECKSUM_BYTES;

/** Appends the trailer to the value in `out`. The version is that of Redis 7.0, unless the type needs a newer one. */
export function appendDumpTrailer(out: RdbOutput): Uint8Array {
  out.u16(out.bytes[0] === RDB_VALUE_TYPE.hashWithExpiries ? REDIS_7_4_RDB_VERSION : REDIS_7_0_RDB_VERSION);
  out.raw(new Crc64().update(out.bytes, 0, out.end).digest());
  return out.written;
}

/** Returns `undefined` if the checksum is wrong, or the version is unknown. */
export function parseDumpPayload(
  payload: Uint8Array,
): { readonly version: number; readonly value: Uint8Array } | undefined {
  if (payload.length < DUMP_TRAILER_BYTES) return undefined;
  const valueEnd = payload.length - DUMP_TRAILER_BYTES;
  const checksumAt = payload.length - CHECKSUM_BYTES;
  const version = readU16(payload, valueEnd);
  if (version > NEWEST_REDIS_RDB_VERSION && version !== VALKEY_RDB_VERSION) return undefined;
  const isIntact = new Crc64().update(payload, 0, checksumAt).matches(payload.subarray(checksumAt));
  return isIntact ? { version, value: payload.subarray(0, valueEnd) } : undefined;
}
