/** TORC.JOIN member: a node that wants to belong to this ring asks what it has to know. */
import type { Refused } from '@torc/node/admin/growth-types';
import { answerAsker } from '../../join/forming-server.ts';
import { answerOfMember } from '../../join/join-answer.ts';
import { LoneChanges } from '../../join/lone-changes.ts';
import { parseMember, PeerListError } from '../../join/peer-list.ts';
import { ringOnly } from '@torc/commands/ring-only';
import type { Session } from '@torc/commands/session';
import type { Row } from '@torc/commands/table/row';

const MOST_CHARS = 1024;

export const torcJoin: Row = {
  name: 'torc.join',
  flags: ['stale'],
  since: '0.1.0',
  summary:
    'Returns the members to one of them as JSON, and sends other nodes to the peer port; used by torc start --join.',
  complexity: 'O(M) with M members',
  syntax: 'member',
  begin: becomeRing,
  mayQueue: () => true,
  run(session): void {
    const { host, reply } = session;
    if (host !== undefined) {
      const answer = host.answerJoin ?? ((asker) => answerOfMember(host.listed, asker));
      return answerAsker({ answer }, session.text(1, MOST_CHARS), reply);
    }
    const why = session.brought;
    session.brought = undefined;
    if (why instanceof NoRing) reply.error(`REFUSED ${why.message}`);
    else ringOnly(session);
  },
};

class NoRing extends Error {}

/** A lone node becomes a ring of one for the node that asks, if the connection's user may do everything. */
function becomeRing(session: Session): Promise<NoRing | undefined> | undefined {
  const { changes } = session.info;
  if (!(changes instanceof LoneChanges) || session.isChecked) return undefined;
  try {
    const ring: Promise<object> = changes.ringForJoiner(parseMember(session.text(1, MOST_CHARS)));
    return ring.then((outcome) => ('refused' in outcome ? new NoRing((outcome as Refused).message) : undefined));
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    return undefined;
  }
}
