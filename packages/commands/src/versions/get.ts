/** TORC.GET key [LEVEL level] [MET]: the values of a key, and the context for a write that supersedes them. */
import { encodeVector } from '@torc/base/record/vector-codec';
import { hexText } from '@torc/base/hex';
import { askedLevel, askedMet } from '../routing/level-of.ts';
import { recordHere } from './record-here.ts';
import type { Row } from '../table/row.ts';

export const torcGet: Row = {
  name: 'torc.get',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Returns a context for TORC.PUT, then the value or its siblings. With MET, `linearizable` or `eventual` comes first.',
  syntax: 'key [LEVEL level] [MET]',
  run(session): void {
    const { db, node, reply } = session;
    const met = askedMet(session, 2);
    const level = askedLevel(session, 2, session.args.count - (met === undefined ? 0 : 1));
    if (typeof level === 'object') return reply.error(level.problem);
    const record = recordHere(session);
    const live = node.live(db, record);
    reply.array((met === undefined ? 1 : 2) + live.length);
    if (met !== undefined) reply.text(met);
    reply.text(hexText(encodeVector(record?.vector ?? [])));
    for (const { value } of live) reply.bulk(value, 0, value.length);
  },
};
