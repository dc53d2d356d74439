/**
 * A *name file* has the keys that one table holds for one database, sorted by name
 * (`docs/internals/formats/name-file.md`). It is itself a table, whose keys all have position 0, and whose records are
 * only headers.
 */
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { nameFileName } from './names.ts';
import { Table } from './table.ts';
import { encodeTableHeader, TABLE_HEADER_BYTES, type TableFileId } from './table-format.ts';

export const NAME_POSITION = 0;

/** A table cannot be empty, so a file without names has one entry at this position, which no reader reaches. */
export const PLACEHOLDER_POSITION = 1;

/** The nonce derives from the table's, so that the file of another directory or database is rejected. */
export function nameFileIdOf({ number, seed }: Table, db: number): TableFileId {
  return { number, nonceLow: seed, nonceHigh: db };
}

/** `cacheNumber` identifies the file's blocks in the cache, where the table's own number is taken. */
export function openNameFile(
  { disk, compressor }: { readonly disk: Disk; readonly compressor: Compressor },
  id: TableFileId,
  cacheNumber: number,
): Table {
  const path = nameFileName({ table: id.number, db: id.nonceHigh });
  const file = Table.open(disk, path, id.number, compressor, cacheNumber);
  if (file.seed === encodeTableHeader(id, new Uint8Array(TABLE_HEADER_BYTES))) return file;
  file.close();
  throw new DamageError(path, 16, 'the file belongs to another table');
}
