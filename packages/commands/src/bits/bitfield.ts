/** BITFIELD and BITFIELD_RO: whole numbers of any width inside a value. */
import { bytesWritten, parseSteps, runSteps } from './bit-field.ts';
import { copyValue } from '../key-access.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';
import { paddedCopy, readLength, rewrite } from '../values/rewrite.ts';

const bitfield: Row = {
  name: 'bitfield',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      notes: 'This command allows both access and modification of the key',
    },
  ],
  since: '3.2.0',
  summary: 'Reads, sets and increments integers of any width in a value.',
  syntax:
    'key [<GET encoding offset:integer | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset:integer value:integer | INCRBY encoding offset:integer increment:integer>> ...]',
  run: (session) => runFields(session, false),
};

function runFields(session: Session, isReadOnly: boolean): void {
  const { reply } = session;
  const steps = parseSteps(session, isReadOnly);
  if (typeof steps === 'string') return reply.error(steps);
  const length = bytesWritten(steps);
  const before = length === 0 ? 0 : readLength(session);
  const value =
    length === 0 ? (copyValue(session, 1) ?? new Uint8Array(0)) : paddedCopy(session, Math.max(before, length));
  const { answers, isChanged } = runSteps(value, steps);
  if (isChanged || length > before) rewrite(session, value);
  reply.array(answers.length);
  for (const answer of answers) {
    if (answer === undefined) reply.null();
    else reply.int64(answer);
  }
}

const bitfieldRo: Row = {
  name: 'bitfield_ro',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '6.0.0',
  summary: 'Reads integers of any width in a value.',
  syntax: 'key [{GET encoding offset:integer} ...]',
  run: (session) => runFields(session, true),
};

export const BITFIELD_ROWS: readonly Row[] = [bitfield, bitfieldRo];
