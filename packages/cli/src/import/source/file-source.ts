/** Reads an RDB file or JSON Lines, from a path or standard input. The content decides the format, and about gzip. */
import { createReadStream, statSync } from 'node:fs';
import process from 'node:process';
import { addAbortSignal, pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { CodecError } from '@torc/base/errors';
import type { RdbEvent } from '@torc/rdb/events';
import { RdbReader, hasRdbMagic } from '@torc/rdb/read/rdb-reader';
import { InvalidArgumentError } from 'commander';
import { JsonLinesDecoder } from '../../json-lines/decoder.ts';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import { type RdbEventBatches, parseRdbChunk, type ReadProgress, type ImportSource } from './source.ts';

const STANDARD_INPUT = '-';
const CHUNK_BYTES = 256 * 1024;
const MAGIC_BYTES = 6;
/** `redis-cli --rdb -` leaves the end mark of the replication protocol behind the file. */
const END_MARK = /^[\da-f]{40}$/;
const AOF_ADVICE = 'start Redis on its append-only files, and import from that server';

type Chunks = AsyncIterable<Uint8Array>;

export class FileSource implements ImportSource {
  readonly databases: readonly [] = [];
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

  async *read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    progress.totalBytes = this.#sizeBytes;
    const raw = await peek(this.#chunks(progress, stop));
    const { start, chunks } = raw.start[0] === 0x1f && raw.start[1] === 0x8b ? await peek(unzipped(raw.chunks)) : raw;
    if (hasRdbMagic(start)) return yield* rdbRuns(chunks);
    // An empty file is valid JSON Lines.
    if (start.length === 0 && /\.rdb(\.gz)?$/i.test(this.#path)) throw new CodecError('the RDB file is empty');
    const decoder = new JsonLinesDecoder(start);
    for await (const chunk of chunks) yield decoder.push(chunk);
    yield decoder.push(undefined);
  }

  async *#chunks(progress: ReadProgress, stop: AbortSignal): Chunks {
    const isInput = this.#path === STANDARD_INPUT;
    const stream = isInput ? process.stdin : createReadStream(this.#path, { highWaterMark: CHUNK_BYTES });
    try {
      for await (const chunk of addAbortSignal(stop, stream) as Chunks) {
        progress.doneBytes += chunk.length;
        yield chunk;
      }
    } catch (error) {
      throw new ImportError(`the source cannot be read: ${stripControlCharacters((error as Error).message)}`);
    }
  }
}

/** Reports an append-only file, which starts like an RDB file, but has its later changes as commands. */
async function* rdbRuns(chunks: Chunks): RdbEventBatches {
  const reader = new RdbReader();
  let isAofBase = false;
  function* watched(events: Iterable<RdbEvent>): Generator<RdbEvent> {
    for (const event of events) {
      if (event.kind === 'aux' && event.name === 'aof-base') isAofBase = event.value === '1';
      yield event;
    }
  }
  let receivedBytes = 0;
  let rest = '';
  for await (const chunk of chunks) {
    receivedBytes += chunk.length;
    yield watched(parseRdbChunk(reader, chunk));
    if (!reader.isDone) continue;
    const restAt = Math.max(0, chunk.length - (receivedBytes - reader.offset));
    rest += Buffer.from(chunk.subarray(restAt)).toString('latin1');
    if (rest.length > 40) break;
  }
  reader.finish();
  const omitted = (detail: string): RdbEvent[] => [{ kind: 'omitted', key: undefined, detail }];
  if (rest !== '' && !END_MARK.test(rest)) {
    yield omitted(`the bytes after the end of the RDB data: if this is an append-only file, ${AOF_ADVICE}`);
  } else if (isAofBase) yield omitted(`the changes that follow this base of an append-only file: ${AOF_ADVICE}`);
}

function sizeOf(path: string): number | undefined {
  let stats;
  try {
    stats = statSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const advice = 'name an RDB or JSON Lines file, or a server as redis://host:port';
    // A mistyped URL may contain a password.
    const shown = path.includes('@') ? 'of that name' : stripControlCharacters(path);
    throw new InvalidArgumentError(
      code === 'ENOENT' ? `there is no file ${shown}: ${advice}` : stripControlCharacters(message),
    );
  }
  if (stats.isDirectory())
    throw new InvalidArgumentError(`${stripControlCharacters(path)} is a directory: name the file in it`);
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
