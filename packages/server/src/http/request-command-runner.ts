/** Runs commands for one authenticated request, with the rights of its user. It is valid until the response ends. */
import type { ServerResponse } from 'node:http';
import { CommandPermissions } from '@torc/commands/acl/command-permissions';
import { argsFromValues } from '@torc/commands/args';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { CommandArguments } from './in-memory-client-socket.ts';
import { lookUpCommand } from './command-lookup.ts';
import type { HttpConnection } from './http-connection.ts';
import { HttpError } from './http-error.ts';

export interface DbAndConsistencyOptions {
  /** Default: 0. Another database needs the right to run SELECT. */
  readonly db?: number | undefined;
  /** The consistency level of reads and writes. It needs the right to run TORC.LEVEL. Default: the database's. */
  readonly level?: string | undefined;
}

export class RequestCommandRunner {
  readonly user: string;
  readonly #connection: HttpConnection;
  readonly #outgoing: ServerResponse;
  /** The latest call, which the next one waits for. */
  #latest: Promise<unknown> | undefined;

  constructor(connection: HttpConnection, outgoing: ServerResponse, user: string) {
    this.user = user;
    this.#connection = connection;
    this.#outgoing = outgoing;
  }

  /** Aborts when the response ends, the client is disconnected, or the node stops. */
  get signal(): AbortSignal {
    return this.#isCurrent() ? this.#connection.signal : AbortSignal.abort();
  }

  /** Whether the request's credentials are still valid. A response that goes on indefinitely must keep checking. */
  get isAuthenticated(): boolean {
    return this.#connection.login.stillAccepts(this.#outgoing.req.headers.authorization);
  }

  /** Whether the user's current rights allow the command in the database. Nothing is run or logged. */
  mayRun(args: CommandArguments, db = 0): boolean {
    const { info, session } = this.#connection;
    const command = lookUpCommand(info.table, args);
    if (command === undefined || session.account === undefined || !this.#isCurrent()) return false;
    const words = argsFromValues(args.map((arg) => Buffer.from(arg)));
    return session.account.rights.denial(new CommandPermissions(command, words, db)) === undefined;
  }

  /** Resolves with the command's RESP2 reply. An error reply rejects as an `HttpError`. */
  async run(args: CommandArguments, scope?: DbAndConsistencyOptions): Promise<Reply> {
    const [reply = null] = await this.pipeline([args], scope);
    if (reply instanceof ErrorReply) throw HttpError.from(reply);
    return reply;
  }

  /** Runs the commands in order, and resolves with their replies, including error replies. */
  pipeline(commands: readonly CommandArguments[], scope?: DbAndConsistencyOptions): Promise<Reply[]> {
    return commands.length === 0 ? Promise.resolve([]) : this.#enqueue(setupOf(scope), commands);
  }

  /** Runs the commands between MULTI and EXEC, and resolves with their replies. Rejects if EXEC fails. */
  async transaction(commands: readonly CommandArguments[], scope?: DbAndConsistencyOptions): Promise<readonly Reply[]> {
    const replies = await this.#enqueue([...setupOf(scope), ['MULTI']], [...commands, ['EXEC']]);
    const outcome = replies.at(-1);
    if (!(outcome instanceof ErrorReply)) return outcome as readonly Reply[];
    // EXECABORT only says that a command was rejected. That command's own error is more useful.
    const cause = replies.find((reply) => reply instanceof ErrorReply);
    throw HttpError.from(outcome.code === 'EXECABORT' ? (cause ?? outcome) : outcome);
  }

  #enqueue(setup: readonly CommandArguments[], commands: readonly CommandArguments[]): Promise<Reply[]> {
    const start = (): Promise<Reply[]> => this.#start(setup, commands);
    const replies = this.#latest === undefined ? start() : this.#latest.then(start, start);
    this.#latest = replies;
    return replies;
  }

  #start(setup: readonly CommandArguments[], commands: readonly CommandArguments[]): Promise<Reply[]> {
    if (!this.#isCurrent()) return Promise.reject(new HttpError('UNAVAILABLE', 'the response has already ended'));
    const { link, session } = this.#connection;
    session.db = 0;
    session.transaction = undefined;
    session.useDefaultLevels();
    return setup.length === 0 ? link.send(commands) : this.#sendAfter(setup, commands);
  }

  /**
   * The commands are sent only after the setup has succeeded. Otherwise they could run in the wrong database, at the
   * wrong level or outside their transaction.
   */
  async #sendAfter(setup: readonly CommandArguments[], commands: readonly CommandArguments[]): Promise<Reply[]> {
    const { link } = this.#connection;
    const refusal = (await link.send(setup)).find((reply) => reply instanceof ErrorReply);
    if (refusal !== undefined) throw HttpError.from(refusal);
    return link.send(commands);
  }

  #isCurrent(): boolean {
    return this.#connection.current === this.#outgoing;
  }
}

function setupOf({ db = 0, level }: DbAndConsistencyOptions = {}): CommandArguments[] {
  const setup: CommandArguments[] = [];
  if (db !== 0) setup.push(['SELECT', String(db)]);
  if (level !== undefined) setup.push(['TORC.LEVEL', 'READ', level, 'WRITE', level]);
  return setup;
}
