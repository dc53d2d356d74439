/** MEMORY DOCTOR: in a sentence. */
import type { Command } from '../../../command.ts';

export const memoryDoctor: Command = {
  name: 'memory|doctor',
  writes: false,
  arity: 2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  since: '4.0.0',
  summary: 'Says how full the memory budget is.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { engine } = session.node.figures();
    const { totalBytes } = engine.memory;
    const usedBytes = engine.memtableHeldBytes + engine.memory.blockCacheBytes + engine.memory.recordCacheBytes;
    session.reply.verbatim(`Memtables and caches have ${usedBytes} of ${totalBytes} bytes.\n`);
  },
};
