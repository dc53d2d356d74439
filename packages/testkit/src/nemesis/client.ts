/**
 * A nemesis client. It connects to a random node, and reconnects to a random one when that stops responding. After a
 * timeout or a lost connection, the command's outcome is unknown.
 */
import type { Random } from '@torc/base/ports/random';
import { encodeCommandAsResp, RawRespClient } from '../clients/raw-client.ts';
import { ErrorReply, replyToText, type Reply } from '../clients/reply-reader.ts';
import type { TransactionClient, TransactionOutcome } from './slot-history.ts';
import type { Transaction } from './string-model.ts';

/** Reply timeout. It exceeds the server's request deadline, so that a live node reports the outcome itself. */
const REPLY_TIMEOUT_MS = 5000;

/** The same for a command that runs in slices, whose deadline the server extends. */
export const LONG_REPLY_TIMEOUT_MS = 60_000;

/**
 * Matches the error replies that are expected while faults are injected and that guarantee that the command wrote
 * nothing.
 */
const REJECTED = /^(UNAVAILABLE|TIMEOUT|STOPPED|SIBLINGS|DISKFULL|EXECABORT|LOADING|OOM) /;
const UNKNOWN = /^UNKNOWN /;
const EXEC_ABORT_PREFIX = /^EXECABORT Transaction discarded because of: /;

export type CommandCallOutcome =
  | { readonly kind: 'answered'; readonly reply: Reply }
  | { readonly kind: 'rejected' | 'unknown'; readonly code: string }
  /** The command was not sent. */
  | { readonly kind: 'unreachable' }
  /** The server sent a reply that no injected fault can justify. */
  | { readonly kind: 'wrong'; readonly text: string };

export class NemesisClient implements TransactionClient, Disposable {
  via = '';
  /** The number of the database in which this client's subsequent commands run. */
  db = 0;
  /** Whether the client waits `LONG_REPLY_TIMEOUT_MS` for a reply, instead of the normal timeout. */
  expectsLongRuns = false;
  /** Whether a `BUSY` reply counts as a rejection. Otherwise it is a violation. */
  allowsBusy = false;
  /** If false, commands are not sent once the connection is lost, because a new one would lack the watched keys. */
  reconnects = true;
  readonly isStrict: boolean;
  readonly #ports: readonly number[];
  readonly #random: Random;
  #connection: RawRespClient | undefined;

  constructor(ports: readonly number[], random: Random, isStrict: boolean) {
    this.#ports = ports;
    this.#random = random;
    this.isStrict = isStrict;
  }

  /** Drops the connection. The next command connects to a random node. */
  close(): void {
    this.#connection?.socket.destroy();
    this.#connection = undefined;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Runs a command, or several as one MULTI transaction. */
  async call(commands: Transaction): Promise<TransactionOutcome> {
    // Reconnect occasionally. Otherwise all clients would end up on the nodes that never failed.
    if (this.#random.below(100) === 0) this.close();
    const answer = await this.askAll(commands);
    if (answer.kind !== 'answered') return answer;
    const replies = Array.isArray(answer.reply) ? answer.reply : [answer.reply];
    if (replies.some((reply) => reply instanceof ErrorReply)) return { kind: 'wrong', text: JSON.stringify(replies) };
    const results = replies.map((reply) => (reply === null || typeof reply === 'number' ? reply : replyToText(reply)));
    return { kind: 'answered', results };
  }

  /** `sending` is called immediately before the command is sent. */
  ask(args: readonly string[], sending?: () => void): Promise<CommandCallOutcome> {
    return this.#send([args], sending);
  }

  /** Like `call`, but returns the reply as it is. */
  askAll(commands: Transaction): Promise<CommandCallOutcome> {
    return this.#send(commands.length > 1 ? [['MULTI'], ...commands, ['EXEC']] : commands);
  }

  async #send(commands: Transaction, sending?: () => void): Promise<CommandCallOutcome> {
    const connection = await this.#connected();
    if (connection === undefined) return { kind: 'unreachable' };
    sending?.();
    const timeoutMs = this.expectsLongRuns ? LONG_REPLY_TIMEOUT_MS : REPLY_TIMEOUT_MS;
    const reply = await answerOf(connection, [['SELECT', String(this.db)], ...commands], timeoutMs);
    if (reply instanceof Error) {
      this.close();
      return { kind: 'unknown', code: reply.message };
    }
    if (!(reply instanceof ErrorReply)) return { kind: 'answered', reply };
    return classifyErrorReply(commands.flat().slice(0, 20).join(' '), reply.message, this.allowsBusy);
  }

  async #connected(): Promise<RawRespClient | undefined> {
    if (this.#connection !== undefined && !this.#connection.socket.destroyed) return this.#connection;
    if (!this.reconnects) return undefined;
    const port = this.#ports[this.#random.below(this.#ports.length)] as number;
    let connection: RawRespClient | undefined;
    try {
      connection = await RawRespClient.connect(port);
    } catch {
      return undefined;
    }
    // On release 0.6, `quorum` is the level that may run without a majority.
    for (const level of this.isStrict ? ['strict'] : ['sloppy', 'quorum']) {
      this.via = `:${port} ${level}`;
      const reply = await answerOf(connection, [['TORC.LEVEL', 'READ', level, 'WRITE', level]], REPLY_TIMEOUT_MS);
      if (Array.isArray(reply)) return (this.#connection = connection);
      if (!(reply instanceof ErrorReply && reply.message.startsWith('ERR '))) break;
    }
    connection.socket.destroy();
    return undefined;
  }
}

/** Classifies an error reply to `command`. An `EXECABORT` that names its cause is classified by that cause. */
export function classifyErrorReply(command: string, message: string, allowsBusy: boolean): CommandCallOutcome {
  const cause = message.replace(EXEC_ABORT_PREFIX, '');
  const [code = ''] = cause.split(' ');
  if (UNKNOWN.test(message)) return { kind: 'unknown', code };
  if (REJECTED.test(cause) || (allowsBusy && code === 'BUSY')) return { kind: 'rejected', code };
  return { kind: 'wrong', text: `${command.replaceAll('\n', ' ')}: ${message}` };
}

/** Sends the commands, and resolves to the reply of the last one. */
function answerOf(connection: RawRespClient, commands: Transaction, timeoutMs: number): Promise<Reply | Error> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      resolve(new Error('no answer'));
      connection.socket.destroy();
    }, timeoutMs);
    for (const words of commands.slice(0, -1)) connection.request(encodeCommandAsResp(words), () => undefined);
    connection.request(encodeCommandAsResp(commands.at(-1) ?? []), (reply) => {
      clearTimeout(timer);
      resolve(reply instanceof Error ? new Error('connection lost') : reply);
    });
  });
}
