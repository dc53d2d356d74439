/** Asks a RESP server one thing, over a connection of its own, and waits no longer than it was told. */
import { connect } from 'node:net';
import { isLoopback } from './loopback.ts';

/** A ring of 16384 partitions takes half a MiB. */
const MOST_BYTES = 16 * 1024 * 1024;

/** Nobody answered, or not so that it could be understood. */
export class AskError extends Error {
  override readonly name = 'AskError';
  /** What whoever asked can do about it. */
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

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** `host:port`. What is none is an `AskError`. */
export function parseEndpoint(text: string): Endpoint {
  const [, host = '', port = ''] = /^([^:]+):(\d{1,5})$/.exec(text) ?? [];
  if (Number(port) >= 1 && Number(port) <= 65_535) return { host, port: Number(port) };
  throw new AskError(`"${text}" is no address: write host:port, as in 127.0.0.1:7379`);
}

/** The text of the reply; of an error with its `-` before it. Rejects with an `AskError`. */
export async function askServer(
  { host, port }: Endpoint,
  words: readonly string[],
  { waitMs, next = '' }: { readonly waitMs: number; readonly next?: string },
): Promise<string> {
  const command = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
  const answer = await exchange({ host, port }, `*${words.length}\r\n${command}`, waitMs, next);
  const end = answer.indexOf('\r\n');
  return answer.startsWith('$') ? answer.slice(end + 2, -2) : answer.slice(0, end);
}

/** ms since 1970, by the clock that the node judges expiry by; `undefined`: it did not say. */
export async function askTime(endpoint: Endpoint, waitMs: number): Promise<number | undefined> {
  try {
    const reply = await exchange(endpoint, '*1\r\n$4\r\nTIME\r\n', waitMs, '');
    const [, seconds, microseconds] = TIME.exec(reply) ?? [];
    return seconds === undefined ? undefined : Number(seconds) * 1000 + Math.floor(Number(microseconds) / 1000);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return undefined;
  }
}

const TIME = /^\*2\r\n\$\d+\r\n(\d+)\r\n\$\d+\r\n(\d+)\r\n$/;

/** The first reply, whole. */
function exchange({ host, port }: Endpoint, command: string, waitMs: number, next: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const where = `${host}:${port}`;
    if (!isLoopback(host)) return reject(new AskError(`${where} is not on this machine, where all nodes are`));
    const socket = connect({ host, port });
    let text = '';
    // For all of it: a server that says a byte now and then has not answered either.
    const timer = setTimeout(() => {
      socket.destroy(new AskError(`${where} did not answer within ${waitMs / 1000} s: is it stopped, or overloaded?`));
    }, waitMs);
    socket.on('connect', () => socket.write(command));
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (text.length > MOST_BYTES) socket.destroy(new AskError(`${where} answered too much`));
      if (!isWhole(text)) return;
      socket.destroy();
      resolve(text);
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

/** Whether a reply, a line, a bulk string or the two of TIME, is there to its end. */
function isWhole(text: string): boolean {
  const end = text.indexOf('\r\n');
  if (end < 0) return false;
  if (text.startsWith('*2\r\n')) return TIME.test(text);
  if (!text.startsWith('$')) return true;
  return text.length >= end + 2 + Number(text.slice(1, end)) + 2;
}
