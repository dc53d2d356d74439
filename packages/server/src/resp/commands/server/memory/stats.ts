/** MEMORY STATS: figures under the names of Redis where it has them. */
import type { Command } from '../../../command.ts';
import { dataInMemoryBytes } from '../../../info/info-sections.ts';

export const memoryStats: Command = {
  name: 'memory|stats',
  writes: false,
  arity: 2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  since: '4.0.0',
  summary: 'Answers figures of memory.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { info, node, reply } = session;
    const all = node.figures();
    const { engine, keysByDb } = all;
    let keys = 0;
    for (const count of keysByDb.values()) keys += count;
    const figures: readonly (readonly [string, number])[] = [
      ['total.allocated', info.usedBytes()],
      ['keys.count', keys],
      ['dataset.bytes', dataInMemoryBytes(all)],
      ['torc.budget.bytes', engine.memoryBytes],
      ['torc.memtables.bytes', engine.memtableHeldBytes],
      ['torc.block-cache.bytes', engine.memory.blockCacheBytes],
      ['torc.record-cache.bytes', engine.memory.recordCacheBytes],
    ];
    reply.map(figures.length);
    for (const [name, value] of figures) {
      reply.text(name);
      reply.integer(value);
    }
  },
};
