/** Sends one command to a RESP server over a new connection, with a timeout. */
import { connect } from 'node:net';
import { inspect } from 'node:util';
import { type Endpoint, endpointText } from '@torc/base/address';
import { ClientConnection } from '@torc/wire/resp/client-connection';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { lookupHost } from './host-resolver.ts';

/** Maximum reply size. The status of a ring with 16,384 partitions takes 0.5 MiB. */
const MAX_BYTES = 16 * 1024 * 1024;

/** The server did not respond, or its reply was invalid. */
export class AskError extends Error {
  override readonly name = 'AskError';
  /** The remedy to show to the user. */
  readonly remedy: string;
  /** Whether the server accepted the connection before it failed. */
  wasReached = false;

  constructor(message: string, remedy: string = '') {
    super(message);
    this.remedy = remedy;
  }

  /** The message and the remedy in one line. */
  get line(): string {
    return this.remedy === '' ? this.message : `${this.message}: ${this.remedy}`;
  }
}

/** Returns the reply text, with a leading `-` for an error. Rejects with an `AskError`. */
export async function sendOneRespCommand(
  endpoint: Endpoint,
  words: readonly string[],
  waitMs: number,
): Promise<string> {
  return replyText(await exchange(endpoint, words, waitMs));
}

/** Converts a RESP reply to text. An error reply gets a leading `-`. */
export function replyText(reply: Reply): string {
  if (reply instanceof ErrorReply) return `-${reply.text}`;
  return reply instanceof Uint8Array ? Buffer.from(reply).toString('utf8') : inspect(reply);
}

/** Resolves with the first complete reply. */
function exchange({ host, port }: Endpoint, words: readonly string[], waitMs: number): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const where = endpointText({ host, port });
    const socket = connect({ host, port, lookup: lookupHost });
    const fail = (error: AskError): void => {
      reject(error);
      connection.close(error.message);
    };
    const lost = (message: string): AskError =>
      Object.assign(new AskError(message), { wasReached: connection.wasReady });
    // A total timeout instead of an idle timeout, so that a server that trickles bytes also fails.
    const timer = setTimeout(() => {
      fail(new AskError(`${where} did not answer within ${waitMs / 1000} s: is it stopped, or overloaded?`));
    }, waitMs);
    const connection: ClientConnection = new ClientConnection(
      (events) =>
        socket
          .on('connect', () => events.opened())
          .on('data', (chunk: Buffer) => events.data(chunk))
          .on('close', () => events.closed(`${where} closed the connection before it answered`)),
      [],
      {
        ready: () => connection.write(encodeRespCommand(words)),
        received: () => socket.bytesRead > MAX_BYTES && fail(new AskError(`the reply from ${where} is too large`)),
        reply(reply) {
          resolve(reply);
          connection.close('the reply has arrived');
        },
        ended({ kind, why }) {
          clearTimeout(timer);
          reject(lost(kind === 'malformed' ? `request to ${where} failed: ${why}` : why));
        },
      },
    );
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') fail(new AskError(`nothing is listening on ${where}`));
      else fail(lost(`request to ${where} failed: ${message}`));
    });
  });
}
