/** Reads the records of a data directory as a node would after its start, without writing to the directory. */
import type { Compressor } from '@torc/base/ports/compressor';
import type { Cursor } from '../cursor.ts';
import { MemtableCursor } from '../memtable/memtable-cursor.ts';
import { DEFAULT_ENGINE_OPTIONS } from '../options.ts';
import { MergeCursor } from '../read/merge-cursor.ts';
import { cursorOverSortedRun } from '../read/snapshot.ts';
import { readBlockSync } from '../sstable/block-io.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../sstable/block-source.ts';
import type { VersionSet } from '../version/version-set.ts';
import { withDryRunRecovery } from './dry-run-recovery.ts';
import type { InspectPorts } from './inspect-ports.ts';

const KEPT_BLOCK_BYTES: number = 32 * 1024 * 1024;

export interface OfflineRecordReader {
  /** The format version of the commit log. */
  readonly logVersion: number;
  /** Returns a cursor over all records. It blocks on the disk, and never returns `CURSOR_NEEDS_DISK_READ`. */
  open(): Cursor;
}

/** Throws the error that startup would throw. The records are valid until `work` returns. */
export function withOfflineRecordReader<T>(ports: InspectPorts, work: (records: OfflineRecordReader) => T): T {
  return withDryRunRecovery(ports, DEFAULT_ENGINE_OPTIONS, ({ memtables, file }, versionSet) => {
    const { memtable } = memtables.active;
    const blocks = new RecentBlocks(versionSet, ports.compressor);
    const runs = (): Cursor[] => versionSet.current.runs.map((run) => cursorOverSortedRun(run, blocks));
    return work({
      logVersion: file.version,
      open: () => new MergeCursor([new MemtableCursor(memtable), ...runs()]),
    });
  });
}

/** Loads blocks on demand, and keeps the latest ones. A block is never overwritten. */
class RecentBlocks implements BlockSource {
  readonly #versionSet: VersionSet;
  readonly #compressor: Compressor;
  readonly #kept = new Map<string, Uint8Array>();
  #keptBytes = 0;

  constructor(versionSet: VersionSet, compressor: Compressor) {
    this.#versionSet = versionSet;
    this.#compressor = compressor;
  }

  peek(owner: TableIdentity, handle: BlockHandle): Uint8Array {
    const name = `${owner.number} ${handle.offset}`;
    const kept = this.#kept.get(name);
    if (kept !== undefined) return kept;
    const block = readBlockSync(this.#versionSet.prepare(owner.number).file, owner, handle, this.#compressor);
    if (this.#keptBytes > KEPT_BLOCK_BYTES) {
      this.#kept.clear();
      this.#keptBytes = 0;
    }
    this.#kept.set(name, block);
    this.#keptBytes += block.length;
    return block;
  }
}
