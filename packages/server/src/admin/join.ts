/** TORC.JOIN member: handles a join request on the RESP port. */
import { COMMAND_REQUIRES_RING_ERROR } from '@torc/commands/errors';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { writeJoinReply } from '../join/bootstrap-server.ts';
import { joinAnswerWithMemberList } from '../join/join-answer.ts';
import { StandaloneMembershipHandler } from '../join/standalone-membership-handler.ts';
import { parseMember, PeerListError } from '../settings/peer-list.ts';
import type { ServerCommandCall, ServerCommandTableRow } from './server-info.ts';

const MAX_CHARS = 1024;

export const torcJoinCommand: ServerCommandTableRow = {
  name: 'torc.join',
  isInternal: true,
  flags: ['stale'],
  since: '0.1.0',
  summary:
    'Used by torc start --join. Returns the member list as JSON, or redirects a node that is not yet a member to the peer port.',
  complexity: 'O(M) with M members',
  syntax: 'member',
  begin: becomeRing,
  mayQueue: () => true,
  run(call): void {
    const { ringHost: host, reply } = call;
    if (host !== undefined) {
      const answer = host.answerJoin ?? ((asker) => joinAnswerWithMemberList(host.listed, asker));
      return writeJoinReply({ answer }, call.text(1, MAX_CHARS), reply);
    }
    const why = call.result;
    call.result = undefined;
    if (why instanceof NoRing) reply.error(`REFUSED ${why.message}`);
    else call.reply.error(COMMAND_REQUIRES_RING_ERROR);
  },
};

class NoRing extends Error {}

/**
 * Converts this standalone node into a one-member ring, so that the sender of TORC.JOIN can join that ring. Does
 * nothing unless the sender's ACL user has all permissions.
 */
function becomeRing(call: ServerCommandCall): Promise<NoRing | undefined> | undefined {
  const { changes } = call.server;
  if (!(changes instanceof StandaloneMembershipHandler) || call.session.needsAclCheck) return undefined;
  try {
    const ring: Promise<object> = changes.convertForJoiner(parseMember(call.text(1, MAX_CHARS)));
    return ring.then((outcome) =>
      'refused' in outcome ? new NoRing((outcome as RefusedTopologyChange).message) : undefined,
    );
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    return undefined;
  }
}
