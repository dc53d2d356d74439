/** TORC.JOIN member: a node that wants to belong to this cluster asks for the list of its members. */
import { answerAsker } from '../../../join/forming-server.ts';
import { answerOfMember } from '../../../join/join-answer.ts';
import { ringOnly } from '../../ring/ring-only.ts';
import type { Row } from '../../table/row.ts';

const MOST_CHARS = 1024;

export const torcJoin: Row = {
  name: 'torc.join',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns the list of members as JSON, to a listed node; used by torc start --join.',
  complexity: 'O(M) with M members',
  syntax: 'member',
  run(session): void {
    const { host, reply } = session;
    if (host === undefined) return ringOnly(session);
    const answer = host.answerJoin ?? ((asker) => answerOfMember(host.listed, asker));
    answerAsker({ answer }, session.text(1, MOST_CHARS), reply);
  },
};
