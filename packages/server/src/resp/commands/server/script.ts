/** SCRIPT: what its subcommands, in the folder of that name, do. */
import { scriptFlush } from './script/flush.ts';
import { scriptHelp } from './script/help.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const script: Command = {
  name: 'script',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'scripting',
  since: '2.6.0',
  summary: 'Has one thing to do, for clients that ask: to forget scripts, of which there are none.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [scriptFlush, scriptHelp],
  run(session): void {
    session.reply.error(wrongArity(script));
  },
};
