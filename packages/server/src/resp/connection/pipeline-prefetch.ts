/** Scans the received input ahead of the current command for keys that will be needed soon. */
import type { Call } from '@torc/commands/call';
import { EngineKey } from '@torc/storage/key';
import type { RespDecoder } from '@torc/wire/resp/decoder';
import { PipelineLookAheadParser } from '@torc/wire/resp/look-ahead-parser';

/**
 * Scratch space for scanning pipelined commands for their keys. All connections share it, so each scan overwrites the
 * previous result.
 */
const SCOUT = new PipelineLookAheadParser();

/**
 * Prefetches, in parallel, the memory that the next commands of a pipeline will need. Returns the number of commands
 * covered.
 */
export function prefetchPipeline(decoder: RespDecoder, { keyspace, session: { db } }: Call): number {
  const found = decoder.lookAhead(SCOUT);
  if (found < 2) return 1;
  keyspace.prefetch(db, SCOUT, 0, found - 1, 1);
  return found;
}

/** Returns the probable keys of the buffered commands that follow the one at the decoder's position. */
export function keysOfBufferedCommands(decoder: RespDecoder, db: number): EngineKey[] {
  const found = decoder.lookAhead(SCOUT);
  return Array.from({ length: Math.max(0, found - 1) }, (_, i) => {
    const bytes = SCOUT.bytes.slice(SCOUT.starts[i + 1], SCOUT.ends[i + 1]);
    return new EngineKey().pointAt(db, bytes, 0, bytes.length);
  });
}
