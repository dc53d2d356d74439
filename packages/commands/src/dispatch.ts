/**
 * From arguments to the call of a row: subcommands, the arity, rights, MULTI, which keeps commands for later, and whether
 * the command runs here and now. Errors are answered here, in Redis's words and order.
 */
import type { LeaderApi } from '@torc/node/request';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { RespDecoder } from '@torc/wire/resp/decoder';
import { accessRefusal } from './acl/access-check.ts';
import type { Command } from './command.ts';
import type { CommandWait } from '@torc/server/resp/connection/command-wait';
import type { ConnectionHost } from '@torc/server/resp/connection/connection-host';
import { keysAhead } from '@torc/server/resp/connection/look-ahead';
import type { RingLine } from '@torc/server/resp/ring/ring-line';
import { commandKeys, hasSeveralKeys } from './table/keys.ts';
import type { CommandTable } from './table/command-table.ts';
import { failureText, unknownCommand, unknownSubcommand, wrongArity } from './errors.ts';
import type { Session } from './session.ts';
import { endTransaction, queued } from './transaction.ts';
import { commandLevel, readLevelAt } from './routing/levels.ts';

/** The parts of a connection that decide whether its next command can run now. */
export interface CommandLine {
  readonly decoder: RespDecoder;
  readonly ring: RingLine;
  readonly wait: CommandWait;
}

/** Stops the connection until `work` is done. `isAll`: then the command has all that it needs. */
type Bring = (work: Promise<unknown>, isAll: boolean) => void;

/** Takes the commands of one connection to their rows: at once, after a wait for the disk, or by way of the ring. */
export class Dispatcher {
  readonly #session: Session;
  readonly #host: ConnectionHost;
  #local: LeaderApi['local'] | undefined;
  readonly #decoder: RespDecoder;
  readonly #ring: RingLine;
  readonly #wait: CommandWait;
  readonly #bring: Bring;

  constructor(session: Session, host: ConnectionHost, { decoder, ring, wait }: CommandLine, bring: Bring) {
    this.#session = session;
    this.#host = host;
    this.#local = host.ringHost?.leaders.local;
    this.#decoder = decoder;
    this.#ring = ring;
    this.#wait = wait;
    this.#bring = bring;
  }

  /** The lone node has become a ring: further commands go through its leaders. */
  enterRing(): void {
    this.#session.host = this.#host.ringHost;
    this.#local = this.#host.ringHost?.leaders.local;
  }

  /** The row of the command that was decoded last; `undefined` when it has been answered. */
  find(): Command | undefined {
    const command = dispatch(this.#session, this.#host.table);
    if (command === undefined) this.#forgetLoad();
    return command;
  }

  /** False: there is no reply yet. The command comes again, or the ring answers it. */
  run(command: Command): boolean {
    const session = this.#session;
    if (session.command !== command.name) session.command = command.name;
    if (!(this.#local === undefined ? this.#perform(command) : this.#route(command, this.#local))) return false;
    this.#host.info.stats.ran(command, session.reply.bytes, session.replyBegin, session.reply.end, session);
    this.#show(command);
    return true;
  }

  #ask(command: Command): void {
    this.#show(command);
    this.#ring.ask(command);
  }

  /** Called once for each command: when it has run here, or leaves for the ring. */
  #show(command: Command): void {
    const { monitors } = this.#host.info;
    if (monitors.any) monitors.feed(this.#session, command);
  }

  /** The command came again and did not run here: the next one must not count as loaded. */
  #forgetLoad(): void {
    this.#session.begun = undefined;
    this.#wait.isLoaded = false;
    this.#wait.takeFailure();
  }

  /** As `#perform`, on a member; also `false` when the reply comes from the ring. */
  #route(command: Command, local: LeaderApi['local']): boolean {
    const ring = this.#ring;
    if (ring.any && ring.waitsBehind(command)) this.#decoder.rewind();
    else if ((command.isSimple || ring.isSimple(command)) && beginLocal(this.#session, command, local)) {
      if (!this.#perform(command)) local.cancel();
      else if (endLocal(this.#session, local)) return true;
      else this.#ask(command);
    } else if (!ring.isRouted(command)) return this.#perform(command);
    else if (!this.#waitsFor(this.#host.info.pauses.waitFor(command), false)) {
      if (this.#wait.isLoaded) this.#forgetLoad();
      this.#ask(command);
    }
    return false;
  }

  /** Takes the command back until `work` is done, if there is any. */
  #waitsFor(work: Promise<unknown> | undefined, isAll: boolean): boolean {
    if (work === undefined) return false;
    this.#decoder.rewind();
    this.#bring(work, isAll);
    return true;
  }

  /** Runs the command; `false` when what it needs has to be brought first. Then it has done nothing. */
  #perform(command: Command): boolean {
    const { info, node } = this.#host;
    const loaded = this.#wait.isLoaded;
    this.#wait.isLoaded = false;
    if (!loaded) {
      if (info.pauses.isOn && this.#waitsFor(info.pauses.waitFor(command), false)) return false;
      if (command.begin !== undefined && this.#waitsFor(command.begin(this.#session), true)) {
        this.#session.begun = command;
        return false;
      }
    }
    const several = !command.isSimple && !node.isInMemory && hasSeveralKeys(command, this.#session.args);
    try {
      if (loaded) this.#callLoaded(command, several);
      else callCommand(this.#session, command, several);
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      this.#load(command);
      return false;
    }
    return true;
  }

  /** Apart from `#perform`, as `#load` is: a function with a closure in it allocates in every call. */
  #callLoaded(command: Command, several: boolean): void {
    this.#session.begun = undefined;
    this.#host.node.withLoaded(() => callCommand(this.#session, command, several, this.#wait.takeFailure()));
  }

  #load(command: Command): void {
    const keys = commandKeys(command, this.#session);
    // First: the commands behind this one are looked at, too.
    this.#decoder.rewind();
    const loading = this.#host.node.load(keys, () => keysAhead(this.#decoder, this.#session.db));
    this.#bring(loading, true);
  }
}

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
function beginLocal(session: Session, { keys, writes }: Command, local: LeaderApi['local']): boolean {
  const { args, db, keyspace } = session;
  const position = keyspace.positionOf(db, args.bytes, args.starts[keys[0]] as number, args.ends[keys[0]] as number);
  if (!local.begin(db, position, writes, writes ? session.writeLevel : readLevelAt(session, position))) return false;
  const arc = writes ? session.host?.leaders.arcAt(db, position) : undefined;
  if (arc !== undefined) session.recentWrites.addLocal(arc);
  return true;
}

/** False: the command has to go by way of a majority after all. It changed nothing, and its reply is taken back. */
function endLocal(session: Session, local: LeaderApi['local']): boolean {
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
