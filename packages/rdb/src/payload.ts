/** The payload of DUMP and RESTORE: a value's type and content as in a file, a u16 version, and a checksum of both. */
import { readU16 } from '@torc/base/bytes';
import { Crc64 } from './encodings/crc64.ts';
import {
  FIRST_VALKEY_RDB_VERSION,
  REDIS_7_0_RDB_VERSION,
  REDIS_7_4_RDB_VERSION,
  REDIS_8_10_RDB_VERSION,
  RDB_VALUE_TYPE,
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

/** Returns the payload, or a copy with a checksum if it has zeros in place of one. */
export function withDumpChecksum(payload: Uint8Array): Uint8Array {
  const checksumAt = payload.length - CHECKSUM_BYTES;
  if (checksumAt < 0 || payload.subarray(checksumAt).some((byte) => byte !== 0)) return payload;
  const copy = new Uint8Array(payload);
  copy.set(new Crc64().update(payload, 0, checksumAt).digest(), checksumAt);
  return copy;
}

/** Returns `undefined` if the checksum is wrong. Unknown versions are accepted, because most only add new types. */
export function parseDumpPayload(
  payload: Uint8Array,
): { readonly version: number; readonly value: Uint8Array } | undefined {
  if (payload.length < DUMP_TRAILER_BYTES) return undefined;
  const valueEnd = payload.length - DUMP_TRAILER_BYTES;
  const checksumAt = payload.length - CHECKSUM_BYTES;
  const version = readU16(payload, valueEnd);
  const checksum = payload.subarray(checksumAt);
  // Redis 8.10 logs and replicates HIMPORT as a RESTORE whose checksum is zero.
  const mayOmitChecksum = version >= REDIS_8_10_RDB_VERSION && version < FIRST_VALKEY_RDB_VERSION;
  const isIntact =
    (mayOmitChecksum && checksum.every((byte) => byte === 0)) ||
    new Crc64().update(payload, 0, checksumAt).matches(checksum);
  return isIntact ? { version, value: payload.subarray(0, valueEnd) } : undefined;
}
