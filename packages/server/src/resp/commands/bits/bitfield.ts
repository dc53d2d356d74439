/** BITFIELD and BITFIELD_RO: whole numbers of any width inside a value. */
import { copyBytes } from '@torc/base/bytes';
import { parseSteps, bytesWritten, runSteps, type FieldAnswers } from '../../values/bit-field.ts';
import { copyValue, updateKey, requireSizes, KEEP, WRITE } from '../../key-access.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const bitfield: Row = {
  name: 'bitfield',
  writes: true,
  arity: -2,
  flags: ['denyoom'],
  keySpecs: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      first: 1,
      last: 0,
      step: 1,
      notes: 'This command allows both access and modification of the key',
    },
  ],
  since: '3.2.0',
  summary: 'Reads, sets and counts whole numbers of any width in a value.',
  syntax:
    'key [<GET encoding offset:integer | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset:integer value:integer | INCRBY encoding offset:integer increment:integer>> ...]',
  run(session): void {
    const { reply } = session;
    const steps = parseSteps(session, false);
    if (typeof steps === 'string') return reply.error(steps);
    const length = bytesWritten(steps);
    let answers: FieldAnswers['answers'] = [];
    if (length === 0) {
      ({ answers } = runSteps(copyValue(session, 1) ?? new Uint8Array(0), steps));
    } else {
      updateKey(session, 1, (current, next) => {
        const before = current.live ? current.valueEnd - current.valueStart : 0;
        requireSizes(session, 1, Math.max(before, length));
        const value = new Uint8Array(Math.max(before, length));
        if (before > 0) copyBytes(current.bytes, current.valueStart, current.valueEnd, value, 0);
        const ran = runSteps(value, steps);
        ({ answers } = ran);
        if (!ran.isChanged && before === value.length) return KEEP;
        next.value(value, 0, value.length, current.live ? current.expiresAtMs : 0);
        return WRITE;
      });
    }
    answerSteps(session, answers);
  },
};

function answerSteps({ reply }: Session, answers: readonly (bigint | undefined)[]): void {
  reply.array(answers.length);
  for (const answer of answers) {
    if (answer === undefined) reply.null();
    else reply.int64(answer);
  }
}

const bitfieldRo: Row = {
  name: 'bitfield_ro',
  arity: -2,
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  since: '6.0.0',
  summary: 'Reads whole numbers of any width in a value.',
  syntax: 'key [{GET encoding offset:integer} ...]',
  run(session): void {
    const steps = parseSteps(session, true);
    if (typeof steps === 'string') return session.reply.error(steps);
    answerSteps(session, runSteps(copyValue(session, 1) ?? new Uint8Array(0), steps).answers);
  },
};

export const BITFIELD_ROWS: readonly Row[] = [bitfield, bitfieldRo];
