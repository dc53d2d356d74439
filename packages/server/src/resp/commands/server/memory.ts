/** MEMORY: figures of memory. */
import { SYNTAX_ERROR, NOT_AN_INTEGER } from '../../command.ts';
import { dataInMemoryBytes } from '../../info/info-sections.ts';
import { readKey } from '../../key-access.ts';
import type { Row, Container } from '../../table/row.ts';

const memoryDoctor: Row = {
  name: 'memory|doctor',
  arity: 2,
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  since: '4.0.0',
  summary: 'Says how full the memory budget is.',
  run(session): void {
    const { engine } = session.node.figures();
    const { totalBytes } = engine.memory;
    const usedBytes = engine.memtableHeldBytes + engine.memory.blockCacheBytes + engine.memory.recordCacheBytes;
    session.reply.verbatim(`Memtables and caches have ${usedBytes} of ${totalBytes} bytes.\n`);
  },
};

/** MEMORY PURGE: the runtime looks after that itself. */
const memoryPurge: Row = {
  name: 'memory|purge',
  arity: 2,
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '4.0.0',
  summary: 'Does nothing, as there is nothing to hand back.',
  complexity: 'Depends on how much memory is allocated, could be slow',
  run(session): void {
    session.reply.ok();
  },
};

/** MEMORY STATS: figures under the names of Redis where it has them. */
const memoryStats: Row = {
  name: 'memory|stats',
  arity: 2,
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  since: '4.0.0',
  summary: 'Answers figures of memory.',
  run(session): void {
    const { info, node, reply } = session;
    const all = node.figures();
    const { engine, keysByDb } = all;
    let keys = 0;
    for (const count of keysByDb.values()) keys += count;
    reply.value({
      'total.allocated': info.usedBytes(),
      'keys.count': keys,
      'dataset.bytes': dataInMemoryBytes(all),
      'torc.budget.bytes': engine.memoryBytes,
      'torc.memtables.bytes': engine.memtableHeldBytes,
      'torc.block-cache.bytes': engine.memory.blockCacheBytes,
      'torc.record-cache.bytes': engine.memory.recordCacheBytes,
    });
  },
};

/** The header of an entry and of a record with one sibling and one interval. */
const RECORD_BYTES = 80;

const memoryUsage: Row = {
  name: 'memory|usage',
  arity: -3,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  since: '4.0.0',
  summary: 'Answers how many bytes a key and its value take in a table or a memtable, about.',
  complexity: 'O(N)',
  syntax: 'key [SAMPLES count:integer]',
  run(session): void {
    const { args, reply, view } = session;
    for (let at = 3; at < args.count; at += 2) {
      if (!session.isWord(at, 'samples') || at + 1 >= args.count) return reply.error(SYNTAX_ERROR);
      const samples = session.int64(at + 1);
      if (samples === undefined) return reply.error(NOT_AN_INTEGER);
      if (samples < 0) return reply.error(SYNTAX_ERROR);
    }
    if (!readKey(session, 2)) return reply.null();
    reply.integer(
      (args.ends[2] as number) - (args.starts[2] as number) + view.valueEnd - view.valueStart + RECORD_BYTES,
    );
  },
};

export const memory: Container = {
  name: 'memory',
  arity: -2,
  since: '4.0.0',
  summary: 'Tells what takes memory.',
  helpSince: '4.0.0',
  subcommands: [memoryDoctor, memoryPurge, memoryStats, memoryUsage],
};
