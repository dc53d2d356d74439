/** Reads RDB files, append-only files and JSON Lines, from paths or standard input, one after the other. */
import { createReadStream } from 'node:fs';
import process from 'node:process';
import { addAbortSignal } from 'node:stream';
import { CodecError } from '@torc/base/errors';
import type { RdbEvent } from '@torc/rdb/events';
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import { JsonLinesDecoder } from '../../json-lines/decoder.ts';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import type { AofReplay } from './aof/aof-replay.ts';
import { CHUNK_BYTES, type Chunks, type FileContent, recognize } from './file-format.ts';
import { type Input, type InputFile, STANDARD_INPUT } from './input-files.ts';
import { OpenFile } from './open-file.ts';
import { type ImportSource, parseRdbChunk, type RdbEventBatches, type ReadProgress } from './source.ts';

/** `redis-cli --rdb -` leaves the end mark of the replication protocol behind the file. */
const END_MARK = /^[\da-f]{40}$/;
const RDB_NAME = /\.rdb(\.gz)?$/i;
const AOF_NAME = /\.aof(\.gz)?$/i;
const AOF_BASE_NAME = /\.\d+\.base\.aof$/;

export class FileSource implements ImportSource {
  readonly databases: readonly [] = [];
  /** True for several inputs, and once a JSON Lines file has been opened, which may contain a key more than once. */
  mayRepeatKeys: boolean;
  readonly #inputs: readonly Input[];
  /** Append-only files are replayed once, and their result serves every pass. */
  readonly #replays = new Map<Input, AofReplay>();
  readonly #openFiles = new Map<InputFile, OpenFile>();
  /** The file that is being read. */
  #path = '';

  constructor(inputs: readonly Input[]) {
    this.#inputs = inputs;
    this.mayRepeatKeys = inputs.length > 1;
  }

  get isRereadable(): boolean {
    return this.#inputs.every(isRereadable);
  }

  read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    return this.#readAll(this.#inputs, progress, stop);
  }

  /** Like `read`, but skips pipes, which can be read only once. */
  preview(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    return this.#readAll(this.#inputs.filter(isRereadable), progress, stop);
  }

  /** Adds the name of the file to the message of a failure, unless there is only one file. */
  describe(error: CodecError): string {
    return this.#inputs.flatMap(({ files }) => files).length > 1 ? `${this.#path}: ${error.message}` : error.message;
  }

  async close(): Promise<void> {
    for (const replay of this.#replays.values()) await replay.close();
    for (const file of this.#openFiles.values()) await file.close();
  }

  async *#readAll(inputs: readonly Input[], progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    progress.totalBytes = inputs.every(isRereadable) ? sizeOf(inputs) : undefined;
    await this.#requireUnchanged(inputs.filter((input) => !this.#replays.has(input)));
    for (const input of inputs) {
      const replay = this.#replays.get(input);
      if (replay === undefined) yield* this.#readInput(input, progress, stop);
      else {
        const startBytes = progress.doneBytes;
        yield* replay.result(stop, (share) => (progress.doneBytes = startBytes + share * sizeOf([input])));
      }
    }
  }

  async *#readInput(input: Input, progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    const [first, ...increments] = input.files as [InputFile, ...InputFile[]];
    const content = await this.#open(first, progress, stop);
    const { format, start, chunks } = content;
    if (!input.hasManifest) {
      if (format === 'empty') return requireValidIfEmpty(first);
      if (format === 'rdb' && !AOF_NAME.test(first.path)) return yield* rdbEvents(chunks);
      if (format === 'json-lines' && !AOF_NAME.test(first.path)) {
        this.mayRepeatKeys = true;
        return yield* jsonLinesEvents(start, chunks);
      }
    }
    // This module is loaded lazily, because it imports the whole server.
    const replay = await (await import('./aof/aof-replay.ts')).AofReplay.open();
    this.#replays.set(input, replay);
    const commandCount = await replay.add(content, increments.length === 0, stop);
    for (const file of increments) {
      await replay.add(await this.#open(file, progress, stop), file === increments.at(-1), stop);
    }
    if (!input.hasManifest && (AOF_BASE_NAME.test(first.path) || (format === 'aof-base' && commandCount === 0))) {
      replay.omit('the changes that follow this base of an append-only file: name the directory with its manifest');
    }
    yield* replay.result(stop, () => {});
  }

  async #requireUnchanged(inputs: readonly Input[]): Promise<void> {
    for (const file of inputs.flatMap(({ files }) => files)) {
      if ((await this.#openFiles.get(file)?.hasChanged()) !== true) continue;
      const path = stripControlCharacters(file.path);
      throw new ImportError(`${path} has changed since the import began: wait until it is complete, or import a copy`);
    }
  }

  #open(file: InputFile, progress: ReadProgress, stop: AbortSignal): Promise<FileContent> {
    this.#path = file.path;
    return recognize(this.#chunksOf(file, progress, stop));
  }

  async *#chunksOf(file: InputFile, progress: ReadProgress, stop: AbortSignal): Chunks {
    try {
      const isPipe = file.sizeBytes === undefined;
      if (!isPipe && !this.#openFiles.has(file)) this.#openFiles.set(file, await OpenFile.open(file.path));
      for await (const chunk of this.#openFiles.get(file)?.chunks() ?? chunksOfPipe(file.path, stop)) {
        stop.throwIfAborted();
        progress.doneBytes += chunk.length;
        yield chunk;
      }
    } catch (error) {
      throw new ImportError(`the source cannot be read: ${stripControlCharacters((error as Error).message)}`);
    }
  }
}

function isRereadable({ files }: Input): boolean {
  return files.every(({ sizeBytes }) => sizeBytes !== undefined);
}

function sizeOf(inputs: readonly Input[]): number {
  return inputs.flatMap(({ files }) => files).reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0);
}

/** Throws for an empty pipe or RDB file. Other empty files are valid: exporting an empty database produces one. */
function requireValidIfEmpty({ path, sizeBytes }: InputFile): void {
  if (sizeBytes === undefined) throw new CodecError('the input is empty: check the command that writes to the pipe');
  if (RDB_NAME.test(path)) throw new CodecError('the RDB file is empty');
}

function chunksOfPipe(path: string, stop: AbortSignal): Chunks {
  const stream = path === STANDARD_INPUT ? process.stdin : createReadStream(path, { highWaterMark: CHUNK_BYTES });
  return addAbortSignal(stop, stream) as Chunks;
}

async function* jsonLinesEvents(start: Uint8Array, chunks: Chunks): RdbEventBatches {
  const decoder = new JsonLinesDecoder(start);
  for await (const chunk of chunks) yield decoder.push(chunk);
  yield decoder.push(undefined);
}

async function* rdbEvents(chunks: Chunks): RdbEventBatches {
  const reader = new RdbReader();
  let receivedBytes = 0;
  let rest = '';
  for await (const chunk of chunks) {
    receivedBytes += chunk.length;
    yield parseRdbChunk(reader, chunk);
    if (!reader.isDone) continue;
    const restAt = Math.max(0, chunk.length - (receivedBytes - reader.offset));
    rest += Buffer.from(chunk.subarray(restAt)).toString('latin1');
    if (rest.length > 40) break;
  }
  reader.finish();
  if (rest === '' || END_MARK.test(rest)) return;
  const advice = 'name several RDB files one by one, and give an append-only file a name that ends in .aof';
  const event: RdbEvent = {
    kind: 'omitted',
    key: undefined,
    detail: `the bytes after the end of the RDB data: ${advice}`,
  };
  yield [event];
}
