/**
 * From arguments to the call of a row: subcommands, the arity, rights, MULTI, which keeps commands for later, and whether a
 * member may run the command at once. Errors are answered here, in Redis's words and order.
 */
import type { LeaderApi } from '@torc/node/leader/led-command';
import { accessRefusal } from './access/refusal.ts';
import type { Command } from './command.ts';
import type { CommandTable } from './table/command-table.ts';
import { failureText, unknownCommand, unknownSubcommand } from './refusals.ts';
import type { Session } from './session.ts';
import { endTransaction, queued } from './transaction.ts';
import { commandLevel } from './forwarding/command-level.ts';

/** The command to run now; `undefined` when it has been answered. */
export function dispatch(session: Session, table: CommandTable): Command | undefined {
  const { args, reply } = session;
  const base = table.find(args.bytes, args.starts[0] as number, args.ends[0] as number);
  const command = base?.subcommands === undefined || args.count < 2 ? base : subcommandOf(session, base);
  if (command !== undefined && arityFits(command, args.count)) {
    if (session.isChecked && refusesAccess(session, command)) return undefined;
    if (session.transaction !== undefined && queued(session, command)) return undefined;
    const isDefault = session.readLevel === 'quorum' && session.writeLevel === 'quorum';
    return isDefault || !refusesLevel(session, command) ? command : undefined;
  }
  if (base === undefined && isHttp(session)) {
    session.closing = true;
    return undefined;
  }
  if (session.transaction?.isOpen === true) session.transaction.isSpoilt = true;
  if (command?.name === 'exec') {
    // Whatever is wrong with EXEC itself ends the transaction.
    endTransaction(session);
    reply.error(`EXECABORT Transaction discarded because of: ${wrongArity(command).slice('ERR '.length)}`);
  } else if (command !== undefined) reply.error(wrongArity(command));
  else if (base === undefined) reply.error(unknownCommand(session));
  else reply.error(unknownSubcommand(session, base));
  session.info.stats.rejected(command, reply.bytes, session.replyBegin);
  return undefined;
}

/** Whether a member runs a command with one key at once. Then `endLocal` or `local.cancel` follows. */
export function beginLocal(session: Session, { keys, writes }: Command, local: LeaderApi['local']): boolean {
  const { args, db, keyspace } = session;
  const position = keyspace.positionOf(db, args.bytes, args.starts[keys[0]] as number, args.ends[keys[0]] as number);
  const readLevel = session.readsCopies ? 'one' : session.readLevel;
  if (!local.begin(db, position, writes, writes ? session.writeLevel : readLevel)) return false;
  if (writes) session.lastLedDb = db;
  return true;
}

/** False: the command has to go by way of a majority after all. It changed nothing, and its reply is taken back. */
export function endLocal(session: Session, local: LeaderApi['local']): boolean {
  if (local.readsCopy) session.waitBatch = 0;
  if (local.end(session.lastInputMs)) return true;
  session.reply.end = session.replyBegin;
  return false;
}

/**
 * Runs a command that has all that it needs. An error that it throws replaces its reply. `several`: it is about several
 * keys. `failure`: the reason why its `begin` failed.
 */
export function callCommand(session: Session, command: Command, several: boolean, failure?: Error): void {
  const { node, reply } = session;
  try {
    if (failure !== undefined && command.begin !== undefined) throw failure;
    // A command over several keys must not stop in the middle: first see that all of them can be had.
    if (several) session.touch(command);
    if (command.writes) session.keyspace.prepare();
    if (several) node.withLoaded(command.run.bind(command, session));
    else command.run(session);
  } catch (error) {
    reply.end = session.replyBegin;
    const text = failureText(error);
    if (text === undefined) throw error;
    reply.error(text);
    command.failed?.(session);
  }
}

/** Answers a command that the connection's user may not run. A transaction then runs none of its commands. */
function refusesAccess(session: Session, command: Command): boolean {
  const refusal = accessRefusal(session, command);
  if (refusal === undefined) return false;
  const { info, reply, transaction } = session;
  if (transaction?.isOpen === true) transaction.isSpoilt = true;
  if (command.name === 'exec') endTransaction(session);
  reply.error(command.name === 'exec' ? `EXECABORT Transaction discarded because of: ${refusal}` : refusal);
  info.stats.rejected(command, reply.bytes, session.replyBegin);
  return true;
}

/** On a lone node: answers a command on keys whose connection asks for more replicas than one. */
function refusesLevel(session: Session, command: Command): boolean {
  const { host, info, node, reply, transaction } = session;
  if (host !== undefined) return false;
  const isExec = command.name === 'exec' && transaction?.isSpoilt === false;
  const rows = isExec ? transaction.queue.map((one) => one.command) : [command];
  const writes = rows.some((row) => row.writes);
  if (!writes && !rows.some(({ flags, keys }) => keys[0] > 0 || flags.includes('readonly'))) return false;
  const reason = node.impossible(commandLevel(session, { name: command.name, writes }));
  if (reason === undefined) return false;
  if (isExec) endTransaction(session);
  reply.error(`LEVEL ${reason}`);
  info.stats.rejected(command, reply.bytes, session.replyBegin);
  return true;
}

/**
 * A web page can have a browser post to any port of this machine, and lines of what it posts would be commands. So the connection ends
 * at the first line of the request, or at the header that each has; as in Redis without an answer.
 */
function isHttp(session: Session): boolean {
  return session.isWord(0, 'post') || session.isWord(0, 'host:');
}

/** The row of the subcommand that argument 1 names. */
export function subcommandOf(session: Session, container: Command): Command | undefined {
  const prefix = container.name.length + 1;
  return container.subcommands?.find(({ name }) => session.isWord(1, name.slice(prefix)));
}

export function arityFits(command: Command, count: number): boolean {
  return command.arity >= 0 ? count === command.arity : count >= -command.arity;
}

export function wrongArity({ name }: Pick<Command, 'name'>): string {
  return `ERR wrong number of arguments for '${name}' command`;
}
