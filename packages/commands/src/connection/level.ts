/** TORC.LEVEL [READ level] [WRITE level]: how many replicas the later commands of this connection ask for. */
import { levelText, type Level } from '@torc/node/admin/ring-api';
import { SYNTAX_ERROR } from '../command.ts';
import { levelOf } from '../routing/level-of.ts';
import { ringOnly } from '../ring-only.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';

export const torcLevel: Row = {
  name: 'torc.level',
  flags: ['fast'],
  group: 'connection',
  since: '0.1.0',
  comesAfterAll: true,
  summary: 'Sets the levels of this connection, and returns them.',
  syntax: '[READ level] [WRITE level]',
  run(session): void {
    // Clients of ec3adf9 know a lone node by this error. Without it they leave the address that they were given for the
    // one in CLUSTER SLOTS, which behind a tunnel may be another server's.
    if (session.host === undefined && session.args.count === 1) return ringOnly(session);
    const { reply } = session;
    const problem = setLevels(session);
    if (problem !== undefined) return reply.error(problem);
    reply.value({ read: levelText(session.readLevel), write: levelText(session.writeLevel) });
  },
};

/** Sets both or none; answers what is wrong. */
function setLevels(session: Session): string | undefined {
  const wanted: { read?: Level; write?: Level } = {};
  for (let arg = 1; arg < session.args.count; arg += 2) {
    const use = session.isWord(arg, 'read') ? 'read' : session.isWord(arg, 'write') ? 'write' : undefined;
    if (use === undefined || arg + 1 === session.args.count) return SYNTAX_ERROR;
    const level = levelOf(session, arg + 1);
    if (typeof level === 'object') return level.problem;
    wanted[use] = level;
  }
  session.readLevel = wanted.read ?? session.readLevel;
  session.isReadLevelExplicit ||= wanted.read !== undefined;
  session.writeLevel = wanted.write ?? session.writeLevel;
  return undefined;
}
