/**
 * A layer describes the entries of a share as edits to those of the layer below it. Each edit is a varint, 3 × count +
 * operation. `INCREMENTAL_OP_ADD_ENTRIES` is followed by that many entries. `INCREMENTAL_OP_KEEP_ENTRIES` and
 * `INCREMENTAL_OP_SKIP_ENTRIES` copy or drop the next entries from below, and those that remain at the end are dropped.
 * A delete is thus recorded without any tombstone.
 */
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { type BackupEntry, readEntry } from '@torc/server/backup/entry';
import type { BackupPartReader } from './archive.ts';
import { DamagedBackup } from './backup-error.ts';
import type { BackupPart } from './manifest.ts';

export const INCREMENTAL_OP_ADD_ENTRIES = 0;
export const INCREMENTAL_OP_KEEP_ENTRIES = 1;
export const INCREMENTAL_OP_SKIP_ENTRIES = 2;
const OPERATIONS = 3;

export const MAX_LAYER_ENTRIES_PER_READ = 1024;

export interface EncodedBackupEntry extends BackupEntry {
  /** The encoded entry. */
  readonly bytes: Uint8Array;
}

export function writeIncrementalLayerOp(into: ByteWriter, operation: number, count: number): void {
  if (count > 0) into.varint(OPERATIONS * count + operation);
}

/** Reads the entries that result from a stack of layers. It holds one part of each layer in memory. */
export class IncrementalLayerReader {
  readonly #archive: BackupPartReader;
  readonly #parts: BackupPart[];
  readonly #below: IncrementalLayerReader | undefined;
  #name = '';
  #bytes: Uint8Array = new Uint8Array(0);
  #reader = new ByteReader('a layer', this.#bytes);
  #operation = INCREMENTAL_OP_ADD_ENTRIES;
  #left = 0;

  /** `layers` begins with the lowest. */
  constructor(archive: BackupPartReader, layers: readonly (readonly BackupPart[])[]) {
    this.#archive = archive;
    this.#parts = [...(layers.at(-1) ?? [])];
    this.#below = layers.length > 1 ? new IncrementalLayerReader(archive, layers.slice(0, -1)) : undefined;
  }

  /** Returns up to `maxCount` further entries, and none only at the end. */
  async take(maxCount: number = MAX_LAYER_ENTRIES_PER_READ): Promise<EncodedBackupEntry[]> {
    while (this.#left > 0 || (await this.#readEdit())) {
      const count = Math.min(
        this.#left,
        this.#operation === INCREMENTAL_OP_SKIP_ENTRIES ? MAX_LAYER_ENTRIES_PER_READ : maxCount,
      );
      const entries =
        this.#operation === INCREMENTAL_OP_ADD_ENTRIES
          ? this.#readEntries(count)
          : ((await this.#below?.take(count)) ?? []);
      if (entries.length === 0) throw new DamagedBackup(`${this.#name} does not fit the backup that it is based on`);
      this.#left -= entries.length;
      if (this.#operation !== INCREMENTAL_OP_SKIP_ENTRIES) return entries;
    }
    return [];
  }

  async #readEdit(): Promise<boolean> {
    if (this.#reader.isDone) {
      const part = this.#parts.shift();
      if (part === undefined) return false;
      this.#name = this.#archive.pathOf(part.name);
      this.#bytes = await this.#archive.read(part);
      this.#reader = new ByteReader(this.#name, this.#bytes);
    }
    const edit = this.#reader.varint();
    this.#operation = edit % OPERATIONS;
    this.#left = Math.floor(edit / OPERATIONS);
    return true;
  }

  #readEntries(count: number): EncodedBackupEntry[] {
    return Array.from({ length: count }, () => readEncodedEntry(this.#reader, this.#bytes));
  }
}

/** Decodes entries without edits between them, a few at a time. `name` names the bytes in errors. */
export function* decodeEntries(name: string, bytes: Uint8Array): Generator<EncodedBackupEntry[]> {
  for (const reader = new ByteReader(name, bytes); !reader.isDone;) {
    const entries: EncodedBackupEntry[] = [];
    while (!reader.isDone && entries.length < MAX_LAYER_ENTRIES_PER_READ) entries.push(readEncodedEntry(reader, bytes));
    yield entries;
  }
}

function readEncodedEntry(reader: ByteReader, bytes: Uint8Array): EncodedBackupEntry {
  const start = reader.at;
  const { kind, db, number, key, value } = readEntry(reader);
  return { kind, db, number, key, value, bytes: bytes.subarray(start, reader.at) };
}
