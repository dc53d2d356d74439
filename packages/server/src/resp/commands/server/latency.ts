/** LATENCY: what its subcommands, in the folder of that name, do. */
import { latencyDoctor } from './latency/doctor.ts';
import { latencyHelp } from './latency/help.ts';
import { latencyHistogram } from './latency/histogram.ts';
import { latencyHistory } from './latency/history.ts';
import { latencyLatest } from './latency/latest.ts';
import { latencyReset } from './latency/reset.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const latency: Command = {
  name: 'latency',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.8.13',
  summary: 'Tells of delays.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [latencyDoctor, latencyHelp, latencyHistogram, latencyHistory, latencyLatest, latencyReset],
  run(session): void {
    session.reply.error(wrongArity(latency));
  },
};
