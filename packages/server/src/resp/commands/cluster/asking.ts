/** ASKING: clients send it before a command that a node told them to ask of another one. */
import type { Command } from '../../command.ts';

export const asking: Command = {
  name: 'asking',
  writes: false,
  arity: 1,
  flags: ['fast'],
  keys: [0, 0, 0],
  group: 'cluster',
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Changes nothing: no node sends a client elsewhere for a slot that moves.',
  complexity: 'O(1)',
  syntax: '',
  run: ({ reply }) => reply.ok(),
};
