/**
 * The format shared by log segments, manifests and legacy checkpoint files: a file header followed by frames. It is
 * specified in `docs/internals/formats/commit-log.md`.
 *
 * Invariants:
 * 1. A file's header is durable before the file gets its final name, so a bad header is damage, never a torn write.
 * 2. A frame's checksum covers its header and payload. The checksum is seeded with that of the file header, which
 *    includes the file number and a random nonce. So a frame from another file fails the check, and so does a frame
 *    that a client has forged inside a value.
 * 3. Batch numbers increase by one from frame to frame, across segments.
 * 4. Each frame has a field `synced`, the offset up to which the file was durable when the frame was written. Data that
 *    is missing below that offset is damage.
 */
import { dataViewOf, readU32, readU53, writeU32, writeU53 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { xxh32, Xxh32Stream, xxh32OfDataView } from '@torc/base/xxh32';

export const FILE_HEADER_BYTES = 64;
export const FRAME_HEADER_BYTES = 32;
export const FRAME_ALIGNMENT = 8;

/**
 * A log segment may reuse an old file. In such a file, this many zero bytes follow the last frame, to separate the new
 * frames from the stale contents.
 */
export const END_OF_LOG_MARKER_BYTES = 32;

/** Version 1 checksums frames with CRC-32C. Version 2 uses XXH32, which is faster for large batches. */
export const FILE_FORMAT_VERSION = 2;

/**
 * The version of a directory that may hold typed records and patches. It has the layout of version 2, and exists so
 * that earlier releases refuse the directory.
 */
export const FORMAT_VERSION_WITH_COLLECTIONS = 3;

/** Likewise, the version of a directory that may hold stored forms that release 0.3 does not know. */
export const FORMAT_VERSION_OF_RELEASE_0_4 = 4;

/** Likewise, the version of a directory that may hold a change feed, which release 0.5 would not maintain. */
export const FORMAT_VERSION_WITH_FEEDS = 5;

/** Likewise, the version of a directory that may hold data that release 0.6 would misread or lose. */
export const FORMAT_VERSION_OF_RELEASE_0_7 = 6;

/** 'TORCLOG1', 'TORCCKP1' and 'TORCMAN1', as two little-endian words each. */
const MAGIC = {
  log: [0x43524f54, 0x31474f4c],
  checkpoint: [0x43524f54, 0x31504b43],
  manifest: [0x43524f54, 0x314e414d],
} as const;

export type FileKind = keyof typeof MAGIC;

/**
 * Frame types. `FRAME_TYPE_ENTRIES` holds a batch of entries. `FRAME_TYPE_CLEAN_SHUTDOWN` marks a clean shutdown.
 * `FRAME_TYPE_CHECKPOINT_END` marks the end of a legacy checkpoint file.
 */
export const FRAME_TYPE_ENTRIES = 1;
export const FRAME_TYPE_CLEAN_SHUTDOWN = 2;
export const FRAME_TYPE_CHECKPOINT_END = 3;

export interface FileHeader {
  readonly kind: FileKind;
  /** Default: `FILE_FORMAT_VERSION`. */
  readonly version?: number;
  /**
   * The number of this log segment or manifest. In a legacy checkpoint file, this field instead holds the number of the
   * first log segment whose data is not in the checkpoint.
   */
  readonly number: number;
  readonly nonceLow: number;
  readonly nonceHigh: number;
  /**
   * Length in bytes of the valid data in the previous log segment. If that file has frames past this offset, they were
   * copied into this segment and must be ignored there.
   */
  readonly previousBytes: number;
  readonly firstBatch: number;
  /**
   * For a recycled file, its length at the time it was reused. Stale bytes from its earlier use may follow the frames,
   * up to this offset.
   */
  readonly olderBytes: number;
}

export interface DecodedFileHeader extends FileHeader {
  readonly version: number;
  /** Seed for the checksums of the file's frames. It is the checksum of this file header. */
  readonly seed: number;
}

/** Writes the header and returns the checksum seed for the file's frames. */
export function encodeFileHeader(header: FileHeader, into: Uint8Array): number {
  into.fill(0, 0, FILE_HEADER_BYTES);
  const [low, high] = MAGIC[header.kind];
  writeU32(into, 0, low);
  writeU32(into, 4, high);
  writeU32(into, 8, header.version ?? FILE_FORMAT_VERSION);
  writeU32(into, 12, header.number);
  writeU32(into, 16, header.nonceLow);
  writeU32(into, 20, header.nonceHigh);
  writeU53(into, 24, header.previousBytes);
  writeU53(into, 32, header.firstBatch);
  writeU53(into, 40, header.olderBytes);
  const seed = crc32c(into, 0, FILE_HEADER_BYTES - 4);
  writeU32(into, FILE_HEADER_BYTES - 4, seed);
  return seed;
}

/** Decodes the header at the start of a file. Returns an error description if it is invalid. */
export function decodeFileHeader(bytes: Uint8Array, kind: FileKind): DecodedFileHeader | string {
  if (bytes.length < FILE_HEADER_BYTES) return 'the file is shorter than its header';
  const [low, high] = MAGIC[kind];
  const seed = readU32(bytes, FILE_HEADER_BYTES - 4);
  if (readU32(bytes, 0) !== low || readU32(bytes, 4) !== high)
    return 'the magic bytes are wrong: the file is damaged or is not the expected kind of Torc file';
  if (crc32c(bytes, 0, FILE_HEADER_BYTES - 4) !== seed) return 'the checksum of the file header is wrong';
  const version = readU32(bytes, 8);
  if (version < 1 || version > FORMAT_VERSION_OF_RELEASE_0_7)
    return `format version ${version} is not supported by this release`;
  return {
    kind,
    number: readU32(bytes, 12),
    nonceLow: readU32(bytes, 16),
    nonceHigh: readU32(bytes, 20),
    previousBytes: readU53(bytes, 24),
    firstBatch: readU53(bytes, 32),
    olderBytes: readU53(bytes, 40),
    version,
    seed,
  };
}

export interface FrameHeader {
  readonly type: number;
  readonly batch: number;
  readonly entries: number;
  readonly payloadBytes: number;
  readonly synced: number;
}

/** The size of a frame with its padding. */
export function paddedFrameBytes(payloadBytes: number): number {
  return FRAME_HEADER_BYTES + Math.ceil(payloadBytes / FRAME_ALIGNMENT) * FRAME_ALIGNMENT;
}

/** Offset within a frame at which checksum coverage starts, just after the checksum field. */
export const CHECKSUM_COVERAGE_START_OFFSET = 4;

/**
 * Writes the header and padding of the frame at `start`, whose payload is already in place after `FRAME_HEADER_BYTES`.
 * Returns the frame's end offset. The array must have space for the padding. `words` is a view of the same memory.
 */
export function sealFrame(
  bytes: Uint8Array,
  start: number,
  fields: FrameHeader,
  seed: number,
  checksumStart: number = CHECKSUM_COVERAGE_START_OFFSET,
  words: DataView = dataViewOf(bytes),
): number {
  const payloadEnd = start + FRAME_HEADER_BYTES + fields.payloadBytes;
  const end = start + paddedFrameBytes(fields.payloadBytes);
  bytes.fill(0, payloadEnd, end);
  writeFrameFields(bytes, start, fields, seed);
  writeU32(bytes, start, xxh32OfDataView(words, start + checksumStart, end, seed));
  return end;
}

/** Like `sealFrame`, for a frame that is already padded. The first chunk must contain the whole header. */
export function sealFrameChunks(
  chunks: readonly Uint8Array[],
  fields: FrameHeader,
  seed: number,
  checksumStart: number,
): void {
  const first = chunks[0] as Uint8Array;
  writeFrameFields(first, 0, fields, seed);
  const checksum = new Xxh32Stream(seed);
  for (const chunk of chunks) checksum.update(chunk === first ? chunk.subarray(checksumStart) : chunk);
  writeU32(first, 0, checksum.digest());
}

function writeFrameFields(bytes: Uint8Array, start: number, fields: FrameHeader, seed: number): void {
  writeU32(bytes, start + 4, fields.payloadBytes);
  writeU32(bytes, start + 8, fields.entries);
  writeU53(bytes, start + 16, fields.synced);
  writeU53(bytes, start + 24, fields.batch);
  writeU32(bytes, start + 12, fields.type | (headerCheck(bytes, start, seed) << 8));
}

/**
 * Returns the frame at `start`, or `undefined` if it is incomplete or invalid. `end` is the end of the file's data, and
 * `version` is the file's format version.
 */
export function readFrame(
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
  checksumStart: number = CHECKSUM_COVERAGE_START_OFFSET,
  version: number = FILE_FORMAT_VERSION,
): FrameHeader | undefined {
  const room = end - start - FRAME_HEADER_BYTES;
  if (room < 0) return undefined;
  const payloadBytes = readU32(bytes, start + 4);
  if (payloadBytes > room || paddedFrameBytes(payloadBytes) - FRAME_HEADER_BYTES > room) return undefined;
  const word = readU32(bytes, start + 12);
  const type = word & 0xff;
  if (type < FRAME_TYPE_ENTRIES || type > FRAME_TYPE_CHECKPOINT_END) return undefined;
  // Verify the header's own checksum before the checksum of the whole frame. When recovery searches for the next valid
  // frame, this avoids checksumming a payload whose length was read from garbage.
  if (checksumStart === CHECKSUM_COVERAGE_START_OFFSET && headerCheck(bytes, start, seed) !== word >>> 8)
    return undefined;
  const frameEnd = start + paddedFrameBytes(payloadBytes);
  const sum = version === 1 ? crc32c : xxh32;
  if (sum(bytes, start + checksumStart, frameEnd, seed) !== readU32(bytes, start)) return undefined;
  return {
    type,
    batch: readU53(bytes, start + 24),
    entries: readU32(bytes, start + 8),
    payloadBytes,
    synced: readU53(bytes, start + 16),
  };
}

/** Returns a 24-bit checksum of the frame header's fields. */
function headerCheck(bytes: Uint8Array, start: number, seed: number): number {
  return crc32c(bytes, start + 16, start + FRAME_HEADER_BYTES, crc32c(bytes, start + 4, start + 12, seed)) >>> 8;
}
