/** FUNCTION: what its subcommands, in the folder of that name, do. */
import { functionFlush } from './function/flush.ts';
import { functionHelp } from './function/help.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const functionCommand: Command = {
  name: 'function',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'scripting',
  since: '7.0.0',
  summary: 'Has one thing to do, for clients that ask: to forget functions, of which there are none.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [functionFlush, functionHelp],
  run(session): void {
    session.reply.error(wrongArity(functionCommand));
  },
};
