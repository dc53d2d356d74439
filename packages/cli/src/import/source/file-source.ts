/** Reads an RDB file or JSON Lines, from a path or standard input. The content decides the format, and about gzip. */
import { createReadStream, statSync } from 'node:fs';
import process from 'node:process';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { CodecError } from '@torc/base/errors';
import { RdbReader, startsAsRdb } from '@torc/rdb/read/rdb-reader';
import { InvalidArgumentError } from 'commander';
import { JsonLinesDecoder } from '../../json-lines/decoder.ts';
import { ImportError, safeText } from '../import-error.ts';
import { type EventRuns, eventsOf, type ReadProgress, type Source } from './source.ts';

const STANDARD_INPUT = '-';
const CHUNK_BYTES = 256 * 1024;
const MAGIC_BYTES = 6;

type Chunks = AsyncIterable<Uint8Array>;

export class FileSource implements Source {
  readonly #path: string;
  /** `undefined` for a pipe. */
  readonly #sizeBytes: number | undefined;

  /** Throws an `InvalidArgumentError` if there is no such file. */
  constructor(path: string) {
    this.#path = path;
    this.#sizeBytes = path === STANDARD_INPUT ? undefined : sizeOf(path);
  }

  get isRereadable(): boolean {
    return this.#sizeBytes !== undefined;
  }

  async *read(progress: ReadProgress): EventRuns {
    progress.totalBytes = this.#sizeBytes;
    const raw = await peek(this.#chunks(progress));
    const { start, chunks } = raw.start[0] === 0x1f && raw.start[1] === 0x8b ? await peek(unzipped(raw.chunks)) : raw;
    if (startsAsRdb(start)) {
      const reader = new RdbReader();
      for await (const chunk of chunks) yield eventsOf(reader, chunk);
      reader.finish();
    } else {
      const decoder = new JsonLinesDecoder(start);
      for await (const chunk of chunks) yield decoder.push(chunk);
      yield decoder.push(undefined);
    }
  }

  async *#chunks(progress: ReadProgress): Chunks {
    const isInput = this.#path === STANDARD_INPUT;
    const stream: Chunks = isInput ? process.stdin : createReadStream(this.#path, { highWaterMark: CHUNK_BYTES });
    try {
      for await (const chunk of stream) {
        progress.doneBytes += chunk.length;
        yield chunk;
      }
    } catch (error) {
      throw new ImportError(`the source cannot be read: ${safeText((error as Error).message)}`);
    }
  }
}

function sizeOf(path: string): number | undefined {
  let stats;
  try {
    stats = statSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const advice = 'name an RDB or JSON Lines file, or a server as redis://host:port';
    // A mistyped URL may contain a password.
    const shown = path.includes('@') ? 'of that name' : safeText(path);
    throw new InvalidArgumentError(code === 'ENOENT' ? `there is no file ${shown}: ${advice}` : safeText(message));
  }
  if (stats.isDirectory()) throw new InvalidArgumentError(`${safeText(path)} is a directory: name the file in it`);
  return stats.isFile() ? stats.size : undefined;
}

/** Reads enough to recognize a format. `chunks` still has the whole input. */
async function peek(input: Chunks): Promise<{ readonly start: Uint8Array; readonly chunks: Chunks }> {
  const iterator = input[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < MAGIC_BYTES) {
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
  return { start: start.subarray(0, MAGIC_BYTES), chunks: chunks() };
}

async function* unzipped(chunks: Chunks): Chunks {
  try {
    // A failure also destroys the last stream, so it is thrown here and not in the callback.
    yield* pipeline(chunks, createGunzip({ chunkSize: CHUNK_BYTES }), () => {}) as Chunks;
  } catch (error) {
    if (error instanceof ImportError) throw error;
    throw new CodecError(`the gzip file is damaged or truncated (${(error as Error).message})`);
  }
}
