/** What an import reads from: a file, a server or a cluster. */
import type { RdbEvent } from '@torc/rdb/events';
import type { RdbReader } from '@torc/rdb/read/rdb-reader';
import type { DatabaseSize } from './database-sizes.ts';

/** Events in runs, so that a promise is needed only for each chunk of input. Each run must be read to its end. */
export type RdbEventBatches = AsyncGenerator<Iterable<RdbEvent>, void, void>;

/** How much of the input has been read. The reader updates it. */
export interface ReadProgress {
  doneBytes: number;
  totalBytes: number | undefined;
}

export interface ImportSource {
  /** The databases as far as they are known before reading. A cluster lists one for each master, and a file none. */
  readonly databases: readonly DatabaseSize[];
  /** Reads everything. Each call starts again, and takes a new snapshot of a server. `stop` makes it fail. */
  read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches;
}

/** Pushes a chunk into the reader, and yields the events that it completes. */
export function* parseRdbChunk(reader: RdbReader, chunk: Uint8Array): Generator<RdbEvent> {
  reader.push(chunk);
  for (let event = reader.next(); event !== undefined; event = reader.next()) yield event;
}
