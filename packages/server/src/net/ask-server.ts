/** Asks a RESP server one thing, over a connection of its own, and waits no longer than it was told. */
import { connect } from 'node:net';
import { inspect } from 'node:util';
import { commandBytes } from '@torc/wire/resp/command-bytes';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import type { Endpoint } from './endpoint.ts';
import { isLoopback } from './loopback.ts';

/** A ring of 16384 partitions takes half a MiB. */
const MOST_BYTES = 16 * 1024 * 1024;

/** Nobody answered, or not so that it could be understood. */
export class AskError extends Error {
  override readonly name = 'AskError';
  /** The remedy to show to the user. */
  readonly next: string;

  constructor(message: string, next: string = '') {
    super(message);
    this.next = next;
  }

  /** One line for a person. */
  get line(): string {
    return this.next === '' ? this.message : `${this.message}: ${this.next}`;
  }
}

/** `host:port`. Anything else is an `AskError`. */
export function parseEndpoint(text: string): Endpoint {
  const [, host = '', port = ''] = /^([^:]+):(\d{1,5})$/.exec(text) ?? [];
  if (Number(port) >= 1 && Number(port) <= 65_535) return { host, port: Number(port) };
  throw new AskError(`"${text}" is not an address: write host:port, as in 127.0.0.1:7379`);
}

/** The text of the reply; of an error with its `-` before it. Rejects with an `AskError`. */
export async function askServer(
  endpoint: Endpoint,
  words: readonly string[],
  { waitMs, next = '' }: { readonly waitMs: number; readonly next?: string },
): Promise<string> {
  return replyText(await exchange(endpoint, words, waitMs, next));
}

/** An error has a `-` in front. */
export function replyText(reply: Reply): string {
  if (reply instanceof ErrorReply) return `-${reply.text}`;
  return reply instanceof Uint8Array ? Buffer.from(reply).toString('utf8') : inspect(reply);
}

/** ms since 1970, by the clock that the node judges expiry by; `undefined`: it did not say. */
export async function askTime(endpoint: Endpoint, waitMs: number): Promise<number | undefined> {
  try {
    const reply = await exchange(endpoint, ['TIME'], waitMs, '');
    const [seconds, micros] = Array.isArray(reply) ? reply.map(replyText) : [];
    const timeMs = Number(seconds) * 1000 + Math.floor(Number(micros) / 1000);
    return Number.isSafeInteger(timeMs) ? timeMs : undefined;
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return undefined;
  }
}

/** The first reply, whole. */
function exchange({ host, port }: Endpoint, words: readonly string[], waitMs: number, next: string): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const where = `${host}:${port}`;
    if (!isLoopback(host)) return reject(new AskError(`${where} is not on this machine, where all nodes are`));
    const socket = connect({ host, port });
    const decoder = new ReplyDecoder();
    // For all of it: a server that says a byte now and then has not answered either.
    const timer = setTimeout(() => {
      socket.destroy(new AskError(`${where} did not answer within ${waitMs / 1000} s: is it stopped, or overloaded?`));
    }, waitMs);
    socket.on('connect', () => socket.write(commandBytes(words)));
    socket.on('data', (chunk: Buffer) => {
      try {
        if (socket.bytesRead > MOST_BYTES) throw new AskError(`${where} answered too much`);
        decoder.push(chunk);
        const reply = decoder.next();
        if (reply === undefined) return;
        socket.destroy();
        resolve(reply);
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error instanceof AskError) reject(error);
      else if (error.code === 'ECONNREFUSED') reject(new AskError(`nobody listens on ${where}`, next));
      else reject(new AskError(`${where} cannot be asked: ${error.message}`));
    });
    socket.on('close', () => {
      clearTimeout(timer);
      reject(new AskError(`${where} closed the connection before it answered`));
    });
  });
}
