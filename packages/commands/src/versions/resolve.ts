/** TORC.RESOLVE key id [LEVEL level]: what became of a write that was answered UNKNOWN, or that had this id of the client's. */
import { hexBytes } from '@torc/base/hex';
import { askedLevel } from '../routing/level-of.ts';
import { recordHere } from './record-here.ts';
import type { Row } from '../table/row.ts';
import { dotText, memberNames } from './names.ts';

const HEX = /^0x([\da-f]+)$/i;

export const torcResolve: Row = {
  name: 'torc.resolve',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  group: 'string',
  since: '0.1.0',
  summary: 'Looks up a write by its ID: `applied`, with dot and replicas, or `not-seen`, which proves nothing.',
  syntax: 'key id [LEVEL level]',
  run(session): void {
    const { node, reply } = session;
    const level = askedLevel(session, 3);
    if (typeof level === 'object') return reply.error(level.problem);
    const id = idBytes(session.copy(2));
    const found = recordHere(session)?.siblings.find((one) => one.id !== undefined && Buffer.compare(one.id, id) === 0);
    const outcome = found === undefined ? 'not-seen' : 'applied';
    const dot = found === undefined ? null : dotText(node, found.dot);
    session.heldBy = (into, actors) => into.value({ outcome, dot, homes: memberNames(node, actors) });
    session.heldBy(reply, [node.identity.actor]);
  },
};

/** As UNKNOWN shows it: digits behind 0x, or the client's own word. */
function idBytes(text: Uint8Array): Uint8Array {
  const digits = HEX.exec(Buffer.from(text).toString('latin1'))?.[1];
  return (digits === undefined ? undefined : hexBytes(digits)) ?? text;
}
