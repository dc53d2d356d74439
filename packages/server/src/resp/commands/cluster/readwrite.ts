/** READWRITE: takes back what READONLY did. */
import type { Command } from '../../command.ts';

export const readwrite: Command = {
  name: 'readwrite',
  writes: false,
  arity: 1,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'cluster',
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Takes back READONLY.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.readsCopies = false;
    session.reply.ok();
  },
};
