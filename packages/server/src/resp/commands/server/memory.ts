/** MEMORY: what its subcommands, in the folder of that name, do. */
import { memoryDoctor } from './memory/doctor.ts';
import { memoryHelp } from './memory/help.ts';
import { memoryPurge } from './memory/purge.ts';
import { memoryStats } from './memory/stats.ts';
import { memoryUsage } from './memory/usage.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const memory: Command = {
  name: 'memory',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  since: '4.0.0',
  summary: 'Tells what takes memory.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [memoryDoctor, memoryHelp, memoryPurge, memoryStats, memoryUsage],
  run(session): void {
    session.reply.error(wrongArity(memory));
  },
};
