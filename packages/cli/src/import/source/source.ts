/** What an import reads from: a file, a server or a cluster. */
import type { RdbEvent } from '@torc/rdb/events';
import type { RdbReader } from '@torc/rdb/read/rdb-reader';

/** Events in runs, so that a promise is needed only for each chunk of input. Each run must be read to its end. */
export type EventRuns = AsyncGenerator<Iterable<RdbEvent>, void, void>;

/** How much of the input has been read. The reader updates it. */
export interface ReadProgress {
  doneBytes: number;
  totalBytes: number | undefined;
}

export interface Source {
  /** Reads everything. Each call starts again, and takes a new snapshot of a server. */
  read(progress: ReadProgress): EventRuns;
}

/** Pushes a chunk into the reader, and yields the events that it completes. */
export function* eventsOf(reader: RdbReader, chunk: Uint8Array): Generator<RdbEvent> {
  reader.push(chunk);
  for (let event = reader.next(); event !== undefined; event = reader.next()) yield event;
}
