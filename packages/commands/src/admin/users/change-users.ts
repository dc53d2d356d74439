/** Runs a change to the ACL users for a command, and converts the outcome into a reply. */
import { escapeByteString } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import {
  type UserStore,
  RuleError,
  UNMATCHED_PARENTHESIS_ERROR,
  UnconfirmedUsersChange,
  UsersError,
} from '../../acl/user-store.ts';
import { renderError, type ReplyRenderer } from '../../render.ts';
import type { AdminCall } from '../admin-server.ts';

/** Maximum length of a rule quoted in an error. */
const SHOWN_CHARS = 256;

/**
 * Runs `change`, which modifies the ACL users and resolves with the names of the affected users. Returns the command's
 * reply: the number of affected users for ACL DELUSER, and OK for other commands.
 */
export async function changeUsers(
  call: AdminCall,
  command: string,
  change: (users: UserStore) => Promise<readonly string[]>,
): Promise<ReplyRenderer> {
  const { access } = call.server;
  const render = await access
    .change(call.session, command, () => change(access.users))
    .then(
      (count): ReplyRenderer =>
        (reply) =>
          command === 'acl|deluser' ? reply.integer(count) : reply.ok(),
      (error: unknown) => renderError(errorText(error)),
    );
  return (reply) => {
    render(reply);
    // If the connection has deleted its own user, close it after the reply.
    if (call.session.account === undefined) call.session.closing = true;
  };
}

function errorText(error: unknown): string {
  if (error instanceof UnconfirmedUsersChange) return `UNKNOWN ${error.message}`;
  if (error instanceof UsersError) return `ERR ${escapeByteString(utf8ByteString(error.message))}`;
  if (error instanceof DiskError) {
    const code = error.code === 'full' ? 'DISKFULL' : 'IOERR';
    return `${code} cannot save the users, so the change was not applied: ${escapeByteString(error.message)}`;
  }
  if (!(error instanceof RuleError)) throw error;
  const rule = escapeByteString(error.rule.slice(0, SHOWN_CHARS));
  if (error.message === UNMATCHED_PARENTHESIS_ERROR) return `ERR ${UNMATCHED_PARENTHESIS_ERROR} starting at '${rule}'.`;
  return `ERR Error in ACL SETUSER modifier '${rule}': ${error.message}`;
}

/** Encodes text as UTF-8, with one character per byte. A message can contain a path, which need not be ASCII. */
function utf8ByteString(text: string): string {
  const escaped = encodeURIComponent(text.replaceAll(/\p{Surrogate}/gu, '\uFFFD'));
  return escaped.replaceAll(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
