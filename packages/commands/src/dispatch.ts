/**
 * Looks up the command of a call, and checks its arity, ACL permissions, MULTI state and consistency level.
 * Failed checks are answered here, with Redis's error texts and in Redis's order.
 */
import { permissionErrorOf } from './acl/access-check.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { EXEC_ABORT, subscriberModeError, unknownCommand, unknownSubcommand, wrongArity } from './errors.ts';
import { refusalForOlderMember } from './json/ring-formats.ts';
import { consistencyLevelOf } from './routing/levels.ts';
import type { CommandTable } from './table/command-table.ts';
import { MAX_QUEUED_BYTES, MAX_QUEUED_COMMANDS, type Transaction } from './transaction.ts';

/**
 * Looks up and checks a call's command. Returns the command to execute, or `undefined` if the call was answered or
 * queued. Pass `begun` when a command is dispatched again after its asynchronous `begin` step. Permissions are then not
 * rechecked, because that step may itself have revoked the user's permissions.
 */
export function dispatch(call: Call, table: CommandTable, begun?: Command): Command | undefined {
  const { args, session } = call;
  const base = table.find(args.bytes, args.starts[0] as number, args.ends[0] as number);
  const command = base?.subcommands === undefined || args.count < 2 ? base : subcommandOf(call, base);
  if (command === undefined || !arityFits(command, args.count)) return rejectMalformed(call, base, command);
  if (session.needsAclCheck && command !== begun) {
    const refusal = permissionErrorOf(call, command);
    if (refusal !== undefined) return reject(call, command, refusal);
  }
  if (session.isInSubscriberMode && command.runsWhileSubscribed !== true) {
    return reject(call, command, subscriberModeError(command));
  }
  const { group } = command;
  const unavailable = group === 'json' || group === 'search' ? refusalForOlderMember(call, group) : undefined;
  if (unavailable !== undefined) return reject(call, command, unavailable);
  if (session.transaction?.isOpen === true && command.skipsQueue !== true) {
    return enqueue(call, command, session.transaction);
  }
  // Only a connection's own levels need a check here. Those of databases and nodes were validated when they were set.
  const isDefault = session.readLevel === undefined && session.writeLevel === undefined;
  return isDefault || !refusesLevel(call, command) ? command : undefined;
}

export function arityFits(command: Command, count: number): boolean {
  return command.arity >= 0 ? count === command.arity : count >= -command.arity && count <= command.maxArity;
}

/** Looks up the subcommand in argument 1. */
export function subcommandOf(call: Call, container: Command): Command | undefined {
  const prefix = container.name.length + 1;
  return container.subcommands?.find(({ name }) => call.isWord(1, name.slice(prefix)));
}

function rejectMalformed(call: Call, base: Command | undefined, command: Command | undefined): undefined {
  if (command !== undefined) reject(call, command, wrongArity(command));
  else if (base !== undefined) reject(call, command, unknownSubcommand(call.args, base));
  else if (!call.session.isHttp && isHttp(call)) call.session.closing = true;
  else reject(call, command, unknownCommand(call.args));
}

/**
 * Whether the command is really a line of an HTTP request: `POST` or `Host:`. A web page can make a browser send a POST
 * to any local port, and the lines of its body would then run as commands. As in Redis, such a connection is closed
 * without a reply.
 */
function isHttp(call: Call): boolean {
  return call.isWord(0, 'post') || call.isWord(0, 'host:');
}

/**
 * Writes the error reply for a rejected command. If a MULTI is open, the transaction is marked as failed. If the
 * rejected command is EXEC, the transaction is discarded.
 */
function reject(call: Call, command: Command | undefined, text: string): undefined {
  const { reply, server, session } = call;
  if (session.transaction?.isOpen === true) session.transaction.hasFailed = true;
  if (command?.runsQueue === true) session.transaction = undefined;
  reply.error(command?.runsQueue === true ? EXEC_ABORT + text.replace(/^ERR /, '') : text);
  server.stats.rejected(command, call);
}

function enqueue(call: Call, command: Command, transaction: Transaction<Command>): undefined {
  const { reply } = call;
  if (!mayQueue(call, command, transaction.db ?? call.db)) {
    transaction.hasFailed = true;
    reply.error('ERR Command not allowed inside a transaction');
  } else if (transaction.enqueue(command, call.args)) {
    transaction.db = command.selects?.(call) ?? transaction.db;
    reply.status('QUEUED');
    call.server.onQueued(command, call);
  } else {
    transaction.hasFailed = true;
    reply.error(
      `ERR transaction too large: the limit is ${MAX_QUEUED_COMMANDS} commands and ${MAX_QUEUED_BYTES} bytes`,
    );
  }
}

function mayQueue(call: Call, command: Command, db: number): boolean {
  if (command.flags.includes('no_multi')) return false;
  if (command.begin === undefined || command.mayQueue?.(call) === true) return true;
  return command.coversDatabase === true && call.isUnsharded(db);
}

/**
 * On a standalone node, rejects a data command whose consistency level needs more than one replica. Returns true if it
 * rejected the command.
 */
function refusesLevel(call: Call, command: Command): boolean {
  const { node, reply, ringHost, server, session } = call;
  if (ringHost !== undefined) return false;
  const queue = command.runsQueue === true && session.transaction?.hasFailed === false && session.transaction.queue;
  const rows = queue === false ? [command] : queue.map((one) => one.command);
  const writes = rows.some((row) => row.writes);
  if (!writes && !rows.some(({ isRead, keySpecs }) => isRead || keySpecs.length > 0)) return false;
  const reason = node.impossible(consistencyLevelOf(call, { optionsAt: command.optionsAt, writes }));
  if (reason === undefined) return false;
  if (queue !== false) session.transaction = undefined;
  reply.error(`LEVEL ${reason}`);
  server.stats.rejected(command, call);
  return true;
}
