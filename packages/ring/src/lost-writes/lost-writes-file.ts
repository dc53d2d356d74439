/**
 * Keeps acknowledged writes that this member has, and that the ring has continued without. They are saved as JSON
 * Lines, and reported until the operator accepts the loss. The file is the only state.
 */
import { asciiBytes, concatBytes } from '@torc/base/bytes';
import type { Disk } from '@torc/base/ports/disk';
import { parentOf } from '@torc/base/ports/disk-path';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { LOST_WRITES_FILE } from '../membership/cluster-files.ts';

const ACCEPTED_FILE = 'cluster/lost-writes.accepted.jsonl';

/** Values are saved until the file has this size. After that, keys are only named, up to `MAX_FILE_BYTES`. */
const MAX_VALUES_BYTES: number = 16 * 1024 * 1024;
const MAX_FILE_BYTES: number = 20 * 1024 * 1024;

const NEWLINE = 0x0a;

/** The field names are public. */
export interface SavedWrites {
  readonly keys: number;
  /** The path in the data directory. */
  readonly file: string;
  /** Whether the file has reached its limit, so that it may lack values or keys. */
  readonly isFull: boolean;
}

/** Formats a key as one line, with `keyLineOf`. Returns an empty string to leave the key out. */
export type LineSource = (maxBytes: number) => string;

export class LostWritesFile {
  readonly #disk: Disk;
  readonly #probe: TestInstrumentationProbe;
  #saved: SavedWrites | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(disk: Disk, probe: TestInstrumentationProbe) {
    this.#disk = disk;
    this.#probe = probe;
    this.#saved = summaryOf(this.#read());
  }

  /** Undefined if there is no loss to report. */
  get saved(): SavedWrites | undefined {
    return this.#saved;
  }

  /** Appends the lines, and resolves when they are durable. Rejects with a `DiskError`. */
  save(sources: readonly LineSource[]): Promise<void> {
    const saving = this.#last.then(() => this.#append(sources));
    this.#last = Promise.allSettled([saving]);
    return saving;
  }

  /** Ends the report. The file is renamed, and replaces the one that was accepted before. Throws a `DiskError`. */
  accept(): void {
    if (this.#saved === undefined) return;
    this.#disk.rename(LOST_WRITES_FILE, ACCEPTED_FILE);
    this.#saved = undefined;
    this.#disk.syncDirectory(parentOf(LOST_WRITES_FILE));
  }

  async #append(sources: readonly LineSource[]): Promise<void> {
    if (sources.length === 0) return;
    const before = this.#read();
    let text = '';
    for (const source of sources) {
      const sizeBytes = before.length + text.length;
      if (sizeBytes < MAX_FILE_BYTES) text += source(Math.max(MAX_VALUES_BYTES - sizeBytes, 0));
    }
    if (text === '') return;
    const bytes = concatBytes([before, asciiBytes(text)]);
    await replaceSmallFile(this.#disk, LOST_WRITES_FILE, bytes, { isSecret: true });
    this.#saved = summaryOf(bytes);
    this.#probe.reached('lost writes: saved');
  }

  #read(): Uint8Array {
    return readSmallFile(this.#disk, LOST_WRITES_FILE, 2 * MAX_FILE_BYTES) ?? new Uint8Array(0);
  }
}

function summaryOf(bytes: Uint8Array): SavedWrites | undefined {
  let keys = 0;
  for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) keys += 1;
  return keys === 0 ? undefined : { keys, file: LOST_WRITES_FILE, isFull: bytes.length >= MAX_VALUES_BYTES };
}
