/** TORC.SIBLINGS key [LEVEL level]: every version that the replicas hold, those that lost included. */
import { idText } from '@torc/base/hex';
import { askedLevel } from '../routing/level-of.ts';
import { recordHere } from './record-here.ts';
import type { Row } from '../table/row.ts';
import { dotText } from './names.ts';

export const torcSiblings: Row = {
  name: 'torc.siblings',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  group: 'string',
  since: '0.1.0',
  summary: 'Returns all versions of a key, winner first: dot, value (nil for a tombstone), expiry in ms, ID.',
  syntax: 'key [LEVEL level]',
  run(session): void {
    const { node, reply } = session;
    const level = askedLevel(session, 2);
    if (typeof level === 'object') return reply.error(level.problem);
    const siblings = recordHere(session)?.siblings ?? [];
    reply.array(siblings.length);
    for (const { dot, value, tombstone, expiresAtMs = 0, id } of siblings) {
      reply.value([
        dotText(node, dot),
        tombstone === true ? null : value,
        expiresAtMs,
        id === undefined ? '' : idText(id),
      ]);
    }
  },
};
