/** A load generator connection that runs a rate limiter's script once for each key. Any error reply ends the run. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { REPLY_TIMEOUT_MS, type LoadConnection, keyNameOf, type ConnectionOpener } from '../load/load-connection.ts';

/** Counts a request in a fixed window, with the same three commands as rate-limiter-flexible. */
const SOURCE = `local key, points, seconds = KEYS[1], ARGV[1], ARGV[2]
redis.call('set', key, 0, 'EX', seconds, 'NX')
local used = redis.call('incrby', key, points)
local left = redis.call('pttl', key)
if left < 0 then return redis.error_reply('the counter has no expiry') end
return {used, left}`;

const SHA = createHash('sha1').update(SOURCE).digest('hex');
const [BEFORE_KEY, AFTER_KEY] = encode('EVALSHA', SHA, '1', keyNameOf(0), '1', '3600').split(keyNameOf(0));
const WAIT = encode('WAIT', '1', '0');

/** The script's reply is the head of an array and two integers. */
const REPLY_LINES = 3;
const LF = 0x0a;

/** With `waits`, each pipeline ends with WAIT 1 0. */
export function rateLimiterConnectionOpener(waits: boolean): ConnectionOpener {
  return async (port) => {
    const socket = connect({ host: '127.0.0.1', port }).setNoDelay(true);
    await once(socket, 'connect');
    const lane = new LimiterLane(socket, waits);
    await lane.send(encode('SCRIPT', 'LOAD', SOURCE), 2);
    return lane;
  };
}

class LimiterLane implements LoadConnection {
  readonly #socket: Socket;
  readonly #waits: boolean;
  #missingLines = 0;
  #resolve: (failures: number) => void = () => {};
  #reject: (error: Error) => void = () => {};

  constructor(socket: Socket, waits: boolean) {
    this.#socket = socket;
    this.#waits = waits;
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', (error) => this.#reject(error));
    socket.on('end', () => this.#reject(new Error('the server closed the connection')));
    socket.setTimeout(REPLY_TIMEOUT_MS, () => this.#reject(new Error(`no answer within ${REPLY_TIMEOUT_MS} ms`)));
  }

  exchange(_command: unknown, keys: readonly number[]): Promise<number> {
    let request = '';
    for (const key of keys) request += BEFORE_KEY + keyNameOf(key) + AFTER_KEY;
    return this.send(this.#waits ? request + WAIT : request, keys.length * REPLY_LINES + (this.#waits ? 1 : 0));
  }

  send(request: string, replyLines: number): Promise<number> {
    this.#missingLines = replyLines;
    this.#socket.write(request, 'latin1');
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(chunk: Buffer): void {
    // A correct reply has no negative number, so a dash can only start an error.
    if (chunk.includes('-')) return this.#reject(new Error(`the server answered ${chunk.toString().slice(0, 200)}`));
    for (const byte of chunk) if (byte === LF) this.#missingLines -= 1;
    if (this.#missingLines === 0) this.#resolve(0);
  }
}

function encode(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
