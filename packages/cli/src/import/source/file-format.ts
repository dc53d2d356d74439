/** Detects the format of a file from its first bytes, after decompressing it if it is gzipped. */
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { hasRdbMagic, RdbReader } from '@torc/rdb/read/rdb-reader';
import { ImportError } from '../import-error.ts';
import { parseRdbChunk } from './source.ts';

export type Chunks = AsyncIterable<Uint8Array>;

export interface FileContent {
  /** `aof-base` is the RDB base file of a Redis 7 AOF. `aof-preamble` is an older AOF that begins with RDB data. */
  readonly format: 'empty' | 'json-lines' | 'rdb' | 'aof-base' | 'aof-preamble' | 'commands';
  /** The first bytes of the content. `chunks` also begins with them. */
  readonly start: Uint8Array;
  readonly chunks: Chunks;
}

export const CHUNK_BYTES: number = 256 * 1024;
const MAGIC_BYTES = 6;
/** Enough for the header of a tar file, and for the properties at the start of an RDB file. */
const HEADER_BYTES = 512;
const GZIP = '\x1f\x8b';

/** Formats that cannot be imported: the offset of the magic bytes, those bytes, and the message for the user. */
const FOREIGN_FORMATS: readonly (readonly [at: number, magic: string, description: string])[] = [
  [257, 'ustar', 'a tar archive: unpack it with tar -xf, and import the files in it'],
  [0, 'PK\x03\x04', 'a zip archive: unpack it with unzip, and import the files in it'],
  [0, '7z\xbc\xaf\x27\x1c', 'a 7z archive: unpack it with 7z x, and import the files in it'],
  [0, 'Rar!', 'a RAR archive: unpack it with unrar x, and import the files in it'],
  [0, '\x28\xb5\x2f\xfd', 'compressed with zstd: decompress it with zstd -d first'],
  [0, '\xfd7zXZ\0', 'compressed with xz: decompress it with xz -d first'],
  [0, 'BZh', 'compressed with bzip2: decompress it with bzip2 -d first'],
  [0, '\x04\x22\x4d\x18', 'compressed with LZ4: decompress it with lz4 -d first'],
  [0, GZIP, 'compressed with gzip twice: decompress it with gzip -d first'],
  [0, 'VCS', "in Valkey's compressed format: set rdbcompression to yes there, and save again"],
  [0, '<', 'an XML or HTML page, such as the error of a failed download: download it again'],
];

/** Throws a `CodecError` for a format that an import cannot read. */
export async function recognize(input: Chunks): Promise<FileContent> {
  let { start, chunks } = await peek(input, MAGIC_BYTES);
  if (latin1Text(start).startsWith(GZIP)) ({ start, chunks } = await peek(unzipped(chunks), MAGIC_BYTES));
  if (start.length === 0) return { format: 'empty', start, chunks };
  // Detect JSON Lines before reading further, so that a short first line from a pipe is imported without delay.
  if (latin1Text(start).startsWith('{')) return { format: 'json-lines', start, chunks };
  ({ start, chunks } = await peek(chunks, HEADER_BYTES));
  const text = latin1Text(start);
  const format = hasRdbMagic(start) ? rdbFormatOf(start) : /^(\*\d|#TS:)/.test(text) ? 'commands' : undefined;
  if (format !== undefined) return { format, start, chunks };
  const foreign = FOREIGN_FORMATS.find(([at, magic]) => text.startsWith(magic, at));
  if (foreign === undefined) return { format: 'json-lines', start, chunks };
  await close(chunks);
  throw new CodecError(`the input is ${foreign[2]}`);
}

function rdbFormatOf(start: Uint8Array): FileContent['format'] {
  try {
    for (const event of parseRdbChunk(new RdbReader(), start)) {
      if (event.kind !== 'aux' || event.value !== '1') continue;
      if (event.name === 'aof-base' || event.name === 'aof-preamble') return event.name;
    }
  } catch (error) {
    // The error is reported later, when the whole file is parsed.
    if (!(error instanceof CodecError)) throw error;
  }
  return 'rdb';
}

/** Returns up to `sizeBytes` from the start of the input without consuming them: `chunks` yields the whole input. */
async function peek(input: Chunks, sizeBytes: number): Promise<Pick<FileContent, 'start' | 'chunks'>> {
  const iterator = input[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < sizeBytes) {
    const next = await iterator.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  async function* chunks(): Chunks {
    try {
      yield start;
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.();
    }
  }
  return { start: start.subarray(0, sizeBytes), chunks: chunks() };
}

/** Closes the input. The generator is started first, because its `finally` block would not run otherwise. */
async function close(chunks: Chunks): Promise<void> {
  const iterator = chunks[Symbol.asyncIterator]();
  await iterator.next();
  await iterator.return?.();
}

async function* unzipped(chunks: Chunks): Chunks {
  try {
    // An error also destroys the gunzip stream, whose iterator then throws it. The callback can thus ignore it.
    yield* pipeline(chunks, createGunzip({ chunkSize: CHUNK_BYTES }), () => {}) as Chunks;
  } catch (error) {
    if (error instanceof ImportError) throw error;
    throw new CodecError(`the gzip file is damaged or truncated (${(error as Error).message})`);
  }
}
