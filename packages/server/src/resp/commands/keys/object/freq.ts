/** OBJECT FREQ key. */
import type { Command } from '../../../command.ts';
import { readKey } from '../../../key-access.ts';

const NO_LFU =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';

export const objectFreq: Command = {
  name: 'object|freq',
  writes: false,
  arity: 3,
  flags: ['readonly'],
  keys: [2, 2, 1],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '4.0.0',
  summary: 'Answers that frequencies are not counted.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    if (readKey(session, 2)) session.reply.error(NO_LFU);
    else session.reply.null();
  },
};
