/** SLOWLOG: what its subcommands, in the folder of that name, do. */
import { slowlogGet } from './slowlog/get.ts';
import { slowlogHelp } from './slowlog/help.ts';
import { slowlogLen } from './slowlog/len.ts';
import { slowlogReset } from './slowlog/reset.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const slowlog: Command = {
  name: 'slowlog',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.2.12',
  summary: 'Tells which commands were slow.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [slowlogGet, slowlogHelp, slowlogLen, slowlogReset],
  run(session): void {
    session.reply.error(wrongArity(slowlog));
  },
};
