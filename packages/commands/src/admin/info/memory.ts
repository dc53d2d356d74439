/** MEMORY: memory statistics. */
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../args.ts';
import { openCollectionOfAnyType } from '../../collection-access.ts';
import { readKey } from '../../key-access.ts';
import { estimateCollectionPageBytes } from '../../keys/page-bytes.ts';
import { countKeysByDatabase } from '../../keys/whole-database.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../../slicing/sliced.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';
import { dataInMemoryBytes } from './info-sections.ts';

/**
 * Estimated overhead per key in bytes: the storage entry's header, plus the metadata of a record that has one value and
 * one version vector entry.
 */
const RECORD_BYTES = 80;

export const memory: AdminContainerCommand = {
  name: 'memory',
  since: '4.0.0',
  summary: 'Inspects memory use.',
  helpSince: '4.0.0',
  subcommands: {
    doctor: {
      tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
      summary: 'Reports the use of the memory budget.',
      run(call): void {
        const { engine } = call.node.figures();
        const { totalBytes } = engine.memory;
        const usedBytes = engine.memtableHeldBytes + engine.memory.blockCacheBytes + engine.memory.recordCacheBytes;
        call.reply.verbatim(`Memtables and caches use ${usedBytes} of ${totalBytes} bytes.\n`);
      },
    },
    purge: {
      tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
      summary: 'Does nothing: the runtime releases memory by itself.',
      complexity: 'Depends on how much memory is allocated, could be slow',
      run(call): void {
        call.reply.ok();
      },
    },
    /** MEMORY STATS. The reply uses Redis's field names where an equivalent exists. */
    stats: {
      tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
      summary: 'Returns memory statistics.',
      run: (call) => runTimeSlicedSteps(call, replyWithStats(call)),
    },
    usage: {
      flags: ['readonly'],
      keySpecs: [{ flags: ['RO'], first: 2 }],
      summary: 'Estimates the bytes that a key and its value take in a table or memtable.',
      complexity: 'O(N)',
      syntax: 'key [SAMPLES count:integer]',
      run(call): void {
        const { args, reply, view } = call;
        for (let at = 3; at < args.count; at += 2) {
          if (!call.isWord(at, 'samples') || at + 1 >= args.count) return reply.error(SYNTAX_ERROR);
          const samples = call.int64(at + 1);
          if (samples === undefined) return reply.error(NOT_AN_INTEGER);
          if (samples < 0) return reply.error(SYNTAX_ERROR);
        }
        if (!readKey(call, 2)) return reply.null();
        const keyBytes = (args.ends[2] as number) - (args.starts[2] as number);
        const recordBytes = keyBytes + view.valueEnd - view.valueStart + RECORD_BYTES;
        // Without a leader, only the head of a collection is available.
        const collection = call.keyspace.mayBeStale ? undefined : openCollectionOfAnyType(call, 2);
        reply.integer(recordBytes + (collection === undefined ? 0 : estimateCollectionPageBytes(collection)));
      },
    },
  },
};

function* replyWithStats(call: AdminCall): TimeSlicedSteps {
  const { server, node, reply } = call;
  const all = node.figures();
  const { engine } = all;
  let keys = 0;
  for (const count of (yield* countKeysByDatabase(call)).values()) keys += count;
  reply.value({
    'total.allocated': server.usedBytes(),
    'keys.count': keys,
    'dataset.bytes': dataInMemoryBytes(all),
    'torc.budget.bytes': engine.memoryBytes,
    'torc.memtables.bytes': engine.memtableHeldBytes,
    'torc.block-cache.bytes': engine.memory.blockCacheBytes,
    'torc.record-cache.bytes': engine.memory.recordCacheBytes,
  });
}
