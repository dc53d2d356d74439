/** A change of users as a command: runs it, and turns its outcome into the reply. */
import { DiskError } from '@torc/base/errors';
import { shown, UsersError } from '../../acl/acl-file.ts';
import { RuleError, UNMATCHED } from '../../acl/rules.ts';
import type { Users } from '../../acl/users.ts';
import { answerError } from '@torc/commands/render';
import type { Render } from '../../resp/ring/parked-replies.ts';
import type { Session } from '@torc/commands/session';

/** An error shows so much of a rule. */
const SHOWN_CHARS = 256;

/** `change` resolves with the names that it was about. ACL DELUSER answers their number, the others OK. */
export async function changeUsers(
  session: Session,
  command: string,
  change: (users: Users) => Promise<readonly string[]>,
): Promise<Render> {
  const { access } = session.info;
  const render = await access
    .change(session, command, () => change(access.users))
    .then(
      (count): Render =>
        (reply) =>
          command === 'acl|deluser' ? reply.integer(count) : reply.ok(),
      (error: unknown) => answerError(errorText(error)),
    );
  return (reply) => {
    render(reply);
    // Its own user was deleted.
    if (session.account === undefined) session.closing = true;
  };
}

function errorText(error: unknown): string {
  if (error instanceof UsersError) return `ERR ${shown(Buffer.from(error.message).toString('latin1'))}`;
  if (error instanceof DiskError) {
    const code = error.code === 'full' ? 'DISKFULL' : 'IOERR';
    return `${code} the users could not be written, and the change is not in force: ${shown(error.message)}`;
  }
  if (!(error instanceof RuleError)) throw error;
  const rule = shown(error.rule.slice(0, SHOWN_CHARS));
  if (error.message === UNMATCHED) return `ERR ${UNMATCHED} starting at '${rule}'.`;
  return `ERR Error in ACL SETUSER modifier '${rule}': ${error.message}`;
}
