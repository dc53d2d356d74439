/**
 * The handshake, in which each side sends its identity as its first frame. The side that dials sends first.
 *
 * The first ten bytes (magic and version) must keep their layout in all future versions, so that a version mismatch can
 * always be detected.
 */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, printableText, readU16 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { ConnectionKind, PeerIdentity } from '@torc/base/ports/transport';
import { oneOf, u32, u53 } from '../peer/fields.ts';
import { FRAME_LIMITS, isPrintableName } from './limits.ts';

export const WIRE_VERSION = 1;

const MAGIC = asciiBytes('TORCPEER');
const VERSION_AT = 8;
const HEAD_BYTES = 10;
/**
 * The codec of the handshake field that says whether the connection carries urgent or bulk traffic. `urgent` is encoded
 * as 1, and `bulk` as 2.
 */
const KIND = oneOf<ConnectionKind>(['urgent', 'bulk'], 'connection kind');

export interface Hello {
  readonly kind: ConnectionKind;
  readonly identity: PeerIdentity;
}

/**
 * Encodes a handshake. The caller must have checked its names with `isPrintableName`, and that the number of features
 * is within the limit.
 */
export function encodeHello({ kind, identity }: Hello): Uint8Array {
  const { clusterId, node, boot, formatNumber, features } = identity;
  assert(features.length <= FRAME_LIMITS.features, 'too many features for a handshake');
  const bytes = new Uint8Array(FRAME_LIMITS.helloBytes);
  bytes.set(MAGIC);
  const writer = new ByteWriter(bytes, VERSION_AT);
  writer.u16(WIRE_VERSION);
  KIND.write(writer, kind);
  u53.write(writer, boot);
  u32.write(writer, formatNumber);
  writeName(writer, clusterId, FRAME_LIMITS.nameBytes);
  writeName(writer, node, FRAME_LIMITS.nameBytes);
  writer.u8(features.length);
  for (const feature of features) writeName(writer, feature, FRAME_LIMITS.featureBytes);
  return bytes.slice(0, writer.end);
}

/** Returns the protocol version of a handshake, or `undefined` if the bytes are not a handshake. */
export function versionOfHello(bytes: Uint8Array, start: number, end: number): number | undefined {
  if (end - start < HEAD_BYTES || MAGIC.some((byte, i) => bytes[start + i] !== byte)) return undefined;
  return readU16(bytes, start + VERSION_AT);
}

/** Throws a `CodecError` if the handshake is malformed or its version is not `WIRE_VERSION`. */
export function decodeHello(bytes: Uint8Array, start: number, end: number): Hello {
  const version = versionOfHello(bytes, start, end);
  if (version !== WIRE_VERSION) throw new CodecError(`unsupported handshake version ${String(version)}`);
  const reader = new ByteReader('handshake', bytes, start + HEAD_BYTES, end);
  const kind = KIND.read(reader);
  const boot = reader.u53();
  const formatNumber = reader.u32();
  const clusterId = readName(reader, FRAME_LIMITS.nameBytes);
  const node = readName(reader, FRAME_LIMITS.nameBytes);
  const count = reader.u8();
  if (count > FRAME_LIMITS.features) throw reader.error(`too many features: ${count}`);
  const features: string[] = [];
  for (let i = 0; i < count; i += 1) features.push(readName(reader, FRAME_LIMITS.featureBytes));
  reader.finish();
  return { kind, identity: { clusterId, node, boot, formatNumber, features } };
}

function writeName(writer: ByteWriter, name: string, maxBytes: number): void {
  assert(isPrintableName(name, maxBytes), 'a handshake name is empty, too long or has invalid characters');
  writer.u8(name.length);
  writer.raw(asciiBytes(name));
}

function readName(reader: ByteReader, maxBytes: number): string {
  const length = reader.u8();
  if (length > maxBytes) throw reader.error(`a name of ${length} bytes in the peer handshake is too long`);
  const name = printableText(reader.raw(length));
  if (!isPrintableName(name, maxBytes) || name.length !== length)
    throw reader.error('a name in the peer handshake is empty or has invalid characters');
  return name;
}
