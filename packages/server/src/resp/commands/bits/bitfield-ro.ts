/** BITFIELD_RO key [GET type offset …]. */
import { answerSteps } from './bitfield.ts';
import { parseSteps, runSteps } from '../../values/bit-field.ts';
import type { Command } from '../../command.ts';
import { copyValue } from '../../key-access.ts';

export const bitfieldRo: Command = {
  name: 'bitfield_ro',
  writes: false,
  arity: -2,
  flags: ['readonly', 'fast'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'bitmap',
  categories: ['bitmap'],
  since: '6.0.0',
  summary: 'Reads whole numbers of any width in a value.',
  complexity: 'O(1)',
  syntax: 'key [{GET encoding offset:integer} ...]',
  run(session): void {
    const steps = parseSteps(session, true);
    if (typeof steps === 'string') return session.reply.error(steps);
    answerSteps(session, runSteps(copyValue(session, 1) ?? new Uint8Array(0), steps).answers);
  },
};
