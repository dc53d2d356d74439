/**
 * Whether a connection may run a command. It is asked where the command enters, before it is queued or forwarded, so
 * leaders check nothing. EXEC asks again for the whole queue, because rules may have changed since.
 */
import type { Denial, Needs, Rights } from './rights.ts';
import { READ, WRITE } from './user.ts';
import { databaseAt } from '../database-at.ts';
import type { Command } from '../command.ts';
import type { Session } from '../session.ts';
import type { QueuedCommand } from '../transaction.ts';
import { CommandNeeds } from './command-needs.ts';

/** ACL LOG keeps so much of a key. */
const LOGGED_KEY_BYTES = 256;

/** The error reply; `undefined`: it may run. A denial is logged. */
export function accessRefusal(session: Session, command: Command): string | undefined {
  // A command that comes again after its `begin` has had its effect, which may be the loss of this very right.
  if (command.flags.includes('no_auth') || session.begun === command) return undefined;
  const { account, args, db, transaction } = session;
  if (account === undefined) return 'NOAUTH Authentication required.';
  const queue = transaction?.isOpen === true ? transaction : undefined;
  const refusal = refusalOf(session, account.rights, new CommandNeeds(command, args, queue?.db ?? db));
  if (refusal !== undefined || queue === undefined) return refusal;
  if (command.name === 'select') queue.db = selected(session, { command, args }, queue.db ?? db);
  return command.name === 'exec' && !queue.isSpoilt ? queueRefusal(session, account.rights, queue.queue) : undefined;
}

function queueRefusal(session: Session, rights: Rights, queue: readonly QueuedCommand[]): string | undefined {
  let { db } = session;
  for (const queued of queue) {
    if (queued.command.flags.includes('no_auth')) continue;
    const refusal = refusalOf(session, rights, new CommandNeeds(queued.command, queued.args, db));
    if (refusal !== undefined) return refusal;
    if (queued.command.name === 'select') db = selected(session, queued, db);
  }
  return undefined;
}

/** The database behind this SELECT: the one before, if it will fail. */
function selected(session: Session, select: QueuedCommand, before: number): number {
  const { args } = session;
  session.args = select.args;
  const db = databaseAt(session, 1);
  session.args = args;
  return typeof db === 'number' ? db : before;
}

function refusalOf(session: Session, rights: Rights, needs: Needs): string | undefined {
  const denial = rights.denial(needs);
  if (denial === undefined) return undefined;
  session.info.access.denied(session, denial.reason, deniedObject(denial, needs), needs.command);
  const isNamedKey = denial.reason === 'key' && denial.key !== undefined;
  const what = isNamedKey ? 'access one of the keys used as arguments' : deniedDeed(denial, needs);
  return `NOPERM this user has no permissions to ${what}`;
}

/** The end of the sentence "This user has no permissions to", as a byte string. */
export function deniedDeed(denial: Denial, needs: Needs): string {
  const object = deniedObject(denial, needs);
  if (denial.reason === 'command') return `run the '${object}' command`;
  if (denial.reason === 'database') return `access ${object === 'all' ? 'all databases' : `database ${object}`}`;
  if (denial.key !== undefined) return `access the '${object}' key`;
  const access = needs.everyKey === READ ? 'read' : needs.everyKey === WRITE ? 'write' : 'read and write';
  return `${access} every key, as '${needs.command}' does`;
}

function deniedObject(denial: Denial, { command, bytes }: Needs): string {
  if (denial.reason === 'command') return command;
  if (denial.reason === 'database') return String(denial.database);
  if (denial.key === undefined) return '*';
  const { start, end } = denial.key;
  return String.fromCharCode(...bytes.subarray(start, Math.min(end, start + LOGGED_KEY_BYTES)));
}
