/**
 * Checks ACL permissions on the coordinator, before a command is queued or forwarded, so leaders check only the
 * commands that scripts call. EXEC checks the whole queue again, because the rules may have changed in the meantime.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import type { Session } from '../session.ts';
import { queuedTransactionCalls } from '../table/keys.ts';
import { CommandPermissions } from './command-permissions.ts';
import type { AclUserWithRights, PermissionDenial, RequiredPermissions } from './rights.ts';
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from './user.ts';

/** ACL LOG truncates a key or channel to this length. */
const LOGGED_KEY_BYTES = 256;

const NO_AUTH = 'NOAUTH Authentication required.';

export const PROTECTED_MODE_PROBLEM =
  'Torc is running in protected mode: clients on other machines must log in as a user that has a password. Set one over the loopback interface, with CONFIG SET requirepass or ACL SETUSER, or restart the node with --protected-mode no';

/** Returns the error reply for a client that protected mode keeps out. As in Redis, its connection then ends. */
export function denyClient(session: Session): string {
  session.closing = true;
  return `DENIED ${PROTECTED_MODE_PROBLEM}`;
}

/** Returns the error reply, or `undefined` if the command may run. A denial is recorded in the ACL log. */
export function permissionErrorOf(call: Call, command: Command): string | undefined {
  const { transaction } = call.session;
  if (transaction?.isOpen !== true) return refusalOf(call, command, call.db);
  const refusal = refusalOf(call, command, transaction.db ?? call.db);
  if (refusal !== undefined) return refusal;
  if (command.runsQueue !== true || transaction.hasFailed) return undefined;
  for (const queued of queuedTransactionCalls(call)) {
    const denied = refusalOf(queued.call, queued.command, queued.call.db);
    if (denied !== undefined) return denied;
  }
  return undefined;
}

/** Checks a call against an account's rules, and records a denial in the ACL log. */
export function checkAndLogDenial(
  { args, origin, server, session }: Call,
  { rights }: AclUserWithRights,
  command: Command,
  db: number,
): PermissionDenial | undefined {
  const needs = new CommandPermissions(command, args, db);
  const denial = rights.denial(needs);
  if (denial !== undefined && origin.crossSlot?.isTrial !== true)
    server.onDenied(session, denial.reason, deniedObject(denial, needs), needs.command);
  return denial;
}

/**
 * Like `permissionErrorOf`, for a command whose key prefixes are not among its arguments. The user needs `access` to
 * every key that begins with one of them. `firstArgument` and the prefixes are byte strings.
 */
export function prefixPermissionErrorOf(
  { db, server, session }: Call,
  [command, firstArgument]: readonly [string, string],
  prefixes: readonly string[],
  access: number,
): string | undefined {
  if (!session.needsAclCheck) return undefined;
  if (session.account === undefined) return NO_AUTH;
  let end = 0;
  const needs: RequiredPermissions = {
    command,
    firstArgument: () => firstArgument.toLowerCase(),
    databases: [db],
    bytes: latin1Bytes(prefixes.join('')),
    keys: prefixes.map(({ length }) => ({ start: end, end: (end += length), access, isPrefix: true })),
    everyKey: 0,
    channels: [],
  };
  const denial = session.account.rights.denial(needs);
  if (denial === undefined) return undefined;
  server.onDenied(session, denial.reason, deniedObject(denial, needs), command);
  const verb = access === KEY_READ_PERMISSION ? 'read' : 'read and write';
  return `NOPERM this user has no permissions to ${verb} every key with the prefixes of this index`;
}

function refusalOf(call: Call, command: Command, db: number): string | undefined {
  const { args, session } = call;
  if (session.account?.rights.hasAllButChannels === true && command.channels === undefined) return undefined;
  if (command.flags.includes('no_auth')) return undefined;
  if (session.account === undefined) return session.isDenied ? denyClient(session) : NO_AUTH;
  const denial = checkAndLogDenial(call, session.account, command, db);
  if (denial === undefined) return undefined;
  const lacksEveryKey = denial.reason === 'key' && denial.key === undefined;
  if (lacksEveryKey && command.patternRefusal !== undefined) return command.patternRefusal(args);
  const needs = new CommandPermissions(command, args, db);
  if (denial.reason === 'key' && denial.key?.isPrefix === true)
    return 'NOPERM this user has no permissions to read every key with this prefix: use a longer prefix, or SCAN';
  const isNamed = denial.reason === 'channel' || (denial.reason === 'key' && denial.key !== undefined);
  const what = isNamed ? `access one of the ${denial.reason}s used as arguments` : describeDenial(denial, needs);
  return `NOPERM this user has no permissions to ${what}`;
}

/** Describes the denied action, to complete the sentence "This user has no permissions to". Returns a byte string. */
export function describeDenial(denial: PermissionDenial, needs: RequiredPermissions): string {
  const object = deniedObject(denial, needs);
  if (denial.reason === 'command') return `run the '${object}' command`;
  if (denial.reason === 'database') return `access ${object === 'all' ? 'all databases' : `database ${object}`}`;
  if (denial.reason === 'channel' || denial.key !== undefined) return `access the '${object}' ${denial.reason}`;
  const access =
    needs.everyKey === KEY_READ_PERMISSION
      ? 'read'
      : needs.everyKey === KEY_WRITE_PERMISSION
        ? 'write'
        : 'read and write';
  return `${access} every key, as '${needs.command}' does`;
}

function deniedObject(denial: PermissionDenial, { command, bytes }: RequiredPermissions): string {
  if (denial.reason === 'command') return command;
  if (denial.reason === 'database') return String(denial.database);
  if (denial.reason === 'channel') return denial.channel.slice(0, LOGGED_KEY_BYTES);
  if (denial.key === undefined) return '*';
  const { start, end } = denial.key;
  return latin1Text(bytes, start, Math.min(end, start + LOGGED_KEY_BYTES));
}
