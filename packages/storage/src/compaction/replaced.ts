/**
 * How much in tables newer records replace, about: writes tell what they found there. It says whether merging makes room: where keys only
 * come, it would write everything again for nothing.
 */
import type { TableMeta } from '../sstable/table-meta.ts';
import { sumOf, type Run } from '../version/version.ts';

export class ReplacedBytes {
  /** Number of writes since the start that left an older record behind, in a memtable or a table. */
  records = 0;
  #bytes = 0;

  /** Of keys and records, before compression. */
  get bytes(): number {
    return this.#bytes;
  }

  /** After a start nobody knows what is replaced, only whether anything is: then all above the bottom may be. `values`: live ones. */
  begin(runs: readonly Run[], values: number): void {
    const entries = runs.reduce((sum, { tables }) => sum + sumOf(tables, (meta) => meta.entries), 0);
    if (entries <= values) return;
    for (const { rank, tables } of runs) if (rank !== 0) this.#bytes += sumOf(tables, rawBytes);
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Tables were merged: so much less is there now. */
  merged(inputs: readonly Run[], inBytes: number, outBytes: number, runs: readonly Run[]): void {
    const files = inputs.reduce((sum, run) => sum + sumOf(run.tables, (meta) => meta.fileBytes), 0);
    const raw = inputs.reduce((sum, run) => sum + sumOf(run.tables, rawBytes), 0);
    const freed = Math.max(0, inBytes - outBytes) * (raw / Math.max(files, 1));
    // With nothing above the bottom nothing is replaced.
    this.#bytes = runs.every(({ rank }) => rank === 0) ? 0 : Math.max(0, this.#bytes - freed);
  }
}

export function rawBytes({ keyBytes, recordBytes }: TableMeta): number {
  return keyBytes + recordBytes;
}
