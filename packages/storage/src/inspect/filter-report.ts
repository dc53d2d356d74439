/** Reports the size of a table's Bloom filters, and their measured and theoretical false positive rates. */
import { readU32 } from '@torc/base/bytes';
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import { isValidFilter, filterMayContain, FILTER_TRAILER_BYTES } from '../filter/bloom.ts';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { readBlockSync } from '../sstable/block-io.ts';
import type { TableBlock } from '../sstable/table-blocks.ts';
import { type KeyHashSeed, engineKeyHash } from '../key-hash.ts';
import type { Table } from '../sstable/table.ts';
import type { InspectPorts } from './inspect-ports.ts';

export interface FilterReport {
  readonly blocks: number;
  readonly storedBytes: number;
  readonly bitsPerKey: number;
  readonly probes: number;
  readonly asked: number;
  /** Number of false positives that the Bloom filters returned when queried with `asked` absent keys. */
  readonly passed: number;
  readonly rate: number;
  readonly theory: number;
}

const ABSENT_KEY_BYTES = 16;

/**
 * Measures the size and the false positive rate of a table's Bloom filters. Returns `undefined` if the table has no
 * readable filter. Unreadable filters are reported by `TableIntegrityCheck`.
 */
export function measureBloomFilters(
  ports: InspectPorts,
  table: Table,
  handles: readonly TableBlock[],
  { probes: questions, hashKeys }: { readonly probes: number; readonly hashKeys: KeyHashSeed },
): FilterReport | undefined {
  const filters = handles.map((handle) => readFilter(ports, table, handle)).filter((filter) => filter !== undefined);
  const [first] = filters;
  if (first === undefined) return undefined;
  const bits = filters.reduce((sum, filter) => sum + readU32(filter, filter.length - FILTER_TRAILER_BYTES), 0);
  const probes = readU32(first, first.length - FILTER_TRAILER_BYTES + 4);
  // Estimate the number of keys that the readable filters cover. The table has one filter per index partition, and some
  // filters may have been unreadable.
  const keys = (table.meta.entries * filters.length) / handles.length;
  const bitsPerKey = keys === 0 ? 0 : bits / keys;
  const passed = countPassed(ports, filters, questions, hashKeys);
  return {
    blocks: filters.length,
    storedBytes: table.meta.filterBytes,
    bitsPerKey,
    probes,
    asked: questions,
    passed,
    rate: questions === 0 ? 0 : passed / questions,
    theory: bitsPerKey === 0 ? 1 : (1 - Math.exp(-probes / bitsPerKey)) ** probes,
  };
}

function readFilter({ compressor }: InspectPorts, table: Table, handle: TableBlock): Uint8Array | undefined {
  const filter = fallbackOn([DamageError, DiskError], undefined, () =>
    readBlockSync(table.file, table, handle, compressor),
  );
  return filter !== undefined && isValidFilter(filter, 0, filter.length) ? filter : undefined;
}

/** Counts false positives for random 16-byte keys, which are practically certain to be absent. */
function countPassed(
  { random }: InspectPorts,
  filters: readonly Uint8Array[],
  questions: number,
  hashKeys: KeyHashSeed,
): number {
  const key = new Uint8Array(KEY_PREFIX_BYTES + ABSENT_KEY_BYTES);
  let passed = 0;
  for (let i = 0; i < questions; i += 1) {
    for (let at = KEY_PREFIX_BYTES; at < key.length; at += 1) key[at] = random.below(256);
    const filter = filters[i % filters.length] as Uint8Array;
    if (filterMayContain(filter, 0, filter.length, engineKeyHash(key, 0, key.length, hashKeys))) passed += 1;
  }
  return passed;
}
