/** CONFIG: what its subcommands, in the folder of that name, do. */
import { configGet } from './config/get.ts';
import { configHelp } from './config/help.ts';
import { configResetstat } from './config/resetstat.ts';
import { configRewrite } from './config/rewrite.ts';
import { configSet } from './config/set.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const config: Command = {
  name: 'config',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.0.0',
  summary: 'Tells and changes settings.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [configGet, configHelp, configResetstat, configRewrite, configSet],
  run(session): void {
    session.reply.error(wrongArity(config));
  },
};
