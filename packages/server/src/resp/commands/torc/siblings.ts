/** TORC.SIBLINGS key [LEVEL level]: every version that the replicas hold, those that lost included. */
import type { Sibling } from '@torc/base/record/record';
import type { TorcNode } from '@torc/node/node';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { askedLevel } from '../../ring/level-of.ts';
import { idText } from '../../ring/outcomes.ts';
import { recordHere } from '../../ring/record-here.ts';
import type { Row } from '../../table/row.ts';
import { dotText } from './names.ts';

export const torcSiblings: Row = {
  name: 'torc.siblings',
  arity: -2,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Answers all versions of a key, winner first: dot, value or nothing for a deletion, expiry in ms, operation id.',
  syntax: 'key [LEVEL level]',
  run(session): void {
    const { node, reply } = session;
    const level = askedLevel(session, 2);
    if (typeof level === 'object') return reply.error(level.problem);
    answer(reply, node, recordHere(session)?.siblings ?? []);
  },
};

function answer(reply: ReplyBuffer, node: TorcNode, siblings: readonly Sibling[]): void {
  reply.array(siblings.length);
  for (const { dot, value, tombstone, expiresAtMs, id } of siblings) {
    reply.array(4);
    reply.text(dotText(node, dot));
    if (tombstone === true) reply.null();
    else reply.bulk(value, 0, value.length);
    reply.integer(expiresAtMs ?? 0);
    reply.text(id === undefined ? '' : idText(id));
  }
}
