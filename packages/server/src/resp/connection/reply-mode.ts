/** CLIENT REPLY: whether the reply of the command that has just run leaves. */
import type { Session } from '@torc/commands/session';

/** `true`: it is taken back. A SKIP holds for one command, the one behind it. */
export function skipsReply(session: Session): boolean {
  if (session.replies === 'off') return true;
  session.replies = session.replies === 'skip' ? 'skipping' : 'on';
  return true;
}
