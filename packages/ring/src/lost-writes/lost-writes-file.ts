/**
 * Keeps acknowledged writes that this member has, and that the ring has continued without. They are saved as JSON
 * Lines, and reported until the operator accepts the loss. The file is the only state. A second file keeps the
 * *uncertain* writes, whose loss cannot be proved.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes, concatBytes, latin1Text } from '@torc/base/bytes';
import type { Disk } from '@torc/base/ports/disk';
import { parentOf } from '@torc/base/ports/disk-path';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { LOST_WRITES_FILE } from '../membership/cluster-files.ts';

const MIB: number = 1024 * 1024;

interface FileKind {
  readonly path: string;
  /** Values are saved until the file has this size. After that, keys are only named, up to `maxFileBytes`. */
  readonly maxValuesBytes: number;
  readonly maxFileBytes: number;
}

const KINDS: Readonly<Record<'lost' | 'uncertain', FileKind>> = {
  lost: { path: LOST_WRITES_FILE, maxValuesBytes: 16 * MIB, maxFileBytes: 20 * MIB },
  uncertain: { path: 'cluster/uncertain-writes.jsonl', maxValuesBytes: 4 * MIB, maxFileBytes: 5 * MIB },
};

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
  readonly #kind: FileKind;
  #saved: SavedWrites | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(disk: Disk, probe: TestInstrumentationProbe, kind: keyof typeof KINDS = 'lost') {
    this.#kind = KINDS[kind];
    this.#disk = disk;
    this.#probe = probe;
    this.#saved = summaryOf(this.#read(), this.#kind);
  }

  /** Undefined if there is no loss to report. */
  get saved(): SavedWrites | undefined {
    return this.#saved;
  }

  /**
   * Appends the lines, and resolves when they are durable. Rejects with a `DiskError`. A line that equals the last one
   * of its key is left out, because a check that a new leader or a restart interrupts is repeated.
   */
  save(sources: readonly LineSource[]): Promise<void> {
    const saving = this.#last.then(() => this.#append(sources));
    this.#last = Promise.allSettled([saving]);
    return saving;
  }

  /** Ends the report. The file is renamed, and replaces the one that was accepted before. Throws a `DiskError`. */
  accept(): void {
    if (this.#saved === undefined) return;
    const { path } = this.#kind;
    this.#disk.rename(path, path.replace('.jsonl', '.accepted.jsonl'));
    this.#saved = undefined;
    this.#disk.syncDirectory(parentOf(path));
  }

  async #append(sources: readonly LineSource[]): Promise<void> {
    if (sources.length === 0) return;
    const { path, maxValuesBytes, maxFileBytes } = this.#kind;
    const before = this.#read();
    const lines = latin1Text(before).split(/(?<=\n)/);
    const lastLines = new Map(lines.map((line) => [keyPartOf(line), line]));
    let text = '';
    for (const source of sources) {
      const sizeBytes = before.length + text.length;
      const line = sizeBytes < maxFileBytes ? source(Math.max(maxValuesBytes - sizeBytes, 0)) : '';
      assert(line.indexOf('\n') === line.length - 1, 'a saved key is one whole line');
      assert(!/[\x80-\uffff]/.test(line), 'a saved line is ASCII, so its length is its size');
      if (lastLines.get(keyPartOf(line)) !== line) text += line;
      lastLines.set(keyPartOf(line), line);
    }
    if (text === '') return;
    const bytes = concatBytes([before, asciiBytes(text)]);
    assert(bytes.length <= 2 * maxFileBytes, 'the file stays small enough to be read again');
    await replaceSmallFile(this.#disk, path, bytes);
    this.#saved = summaryOf(bytes, this.#kind);
    this.#probe.reached('lost writes: saved');
  }

  #read(): Uint8Array {
    return readSmallFile(this.#disk, this.#kind.path, 2 * this.#kind.maxFileBytes) ?? new Uint8Array(0);
  }
}

/** The database and the key, with which a line begins. */
function keyPartOf(line: string): string {
  return line.slice(0, line.indexOf(',"type":'));
}

function summaryOf(bytes: Uint8Array, { path, maxValuesBytes }: FileKind): SavedWrites | undefined {
  let keys = 0;
  for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) keys += 1;
  return keys === 0 ? undefined : { keys, file: path, isFull: bytes.length >= maxValuesBytes };
}
