/** OBJECT: what its subcommands, in the folder of that name, do. */
import { objectEncoding } from './object/encoding.ts';
import { objectFreq } from './object/freq.ts';
import { objectHelp } from './object/help.ts';
import { objectIdletime } from './object/idletime.ts';
import { objectRefcount } from './object/refcount.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const object: Command = {
  name: 'object',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'generic',
  since: '2.2.3',
  summary: 'Tells how a value is kept.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [objectEncoding, objectFreq, objectHelp, objectIdletime, objectRefcount],
  run(session): void {
    session.reply.error(wrongArity(object));
  },
};
