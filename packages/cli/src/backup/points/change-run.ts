/** A sorted stream of marked keys in temporary storage, which can be read many times, and by range. */
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import { isMark } from '@torc/server/backup/entry';
import type { BackupPartition } from '@torc/server/backup/backup-partition';
import { BackupPartWriter } from '../backup-part-writer.ts';
import type { BackupPart } from '../manifest.ts';
import type { EntryReader } from '../stored-state.ts';
import { placeOfKey } from './key-cursor.ts';
import { chunksOf, type EntryChunks, mergeChanges, readerOf } from './merge.ts';
import { entriesOfParts } from './point-file.ts';
import type { ScratchTarget } from './scratch-target.ts';

const PART_BYTES: number = 256 * 1024;
/** A merge holds one part of each of its streams in memory. */
export const MAX_MERGED_STREAMS = 64;

export class ChangeRun {
  readonly #scratch: ScratchTarget;
  #parts: readonly BackupPart[] = [];
  /** The place of the last mark up to the end of each part. */
  readonly #lastPlaces: number[] = [];
  readonly #databases = new Set<number>();

  private constructor(scratch: ScratchTarget) {
    this.#scratch = scratch;
  }

  static async write(scratch: ScratchTarget, changes: EntryReader): Promise<ChangeRun> {
    const run = new ChangeRun(scratch);
    const writer = new BackupPartWriter(scratch.archive, () => scratch.nextName(), PART_BYTES);
    let lastPlace = 0;
    for await (const entries of chunksOf(changes)) {
      for (const { db, bytes } of entries) {
        run.#databases.add(db);
        writer.buffer.raw(bytes);
      }
      const mark = entries.findLast(({ kind }) => isMark(kind));
      if (mark !== undefined) lastPlace = placeOfKey(mark);
      if (await writer.endPartIfFull()) run.#lastPlaces.push(lastPlace);
    }
    run.#lastPlaces.push(lastPlace);
    run.#parts = await writer.finish();
    return run;
  }

  /** Merges any number of sources, oldest first. `open` gets a few consecutive ones at a time. */
  static async merge<Source>(
    scratch: ScratchTarget,
    sources: readonly Source[],
    open: (sources: readonly Source[]) => EntryReader[] | Promise<EntryReader[]>,
  ): Promise<ChangeRun> {
    const runs: ChangeRun[] = [];
    for (let at = 0; at === 0 || at < sources.length; at += MAX_MERGED_STREAMS)
      runs.push(await ChangeRun.write(scratch, mergeChanges(await open(sources.slice(at, at + MAX_MERGED_STREAMS)))));
    if (runs.length === 1) return runs[0] as ChangeRun;
    return ChangeRun.merge(scratch, runs, (group) => group.map((run) => run.read()));
  }

  has(db: number): boolean {
    return this.#databases.has(db);
  }

  read(): EntryReader {
    return readerOf(entriesOfParts(this.#scratch.archive, this.#parts));
  }

  readShare(share: BackupPartition): EntryReader {
    return readerOf(this.#entriesIn(share));
  }

  async *#entriesIn({ databases, first, last }: BackupPartition): EntryChunks {
    for (const db of databases.filter((one) => this.#databases.has(one))) {
      const [from, to] = [db * HASH_RING_POSITION_COUNT + first, db * HASH_RING_POSITION_COUNT + last];
      const start = this.#lastPlaces.findIndex((place) => place >= from);
      let place = -1;
      for await (const entries of entriesOfParts(this.#scratch.archive, start < 0 ? [] : this.#parts.slice(start))) {
        yield entries.filter((entry) => {
          if (isMark(entry.kind)) place = placeOfKey(entry);
          return from <= place && place <= to;
        });
        if (place > to) break;
      }
    }
  }
}
