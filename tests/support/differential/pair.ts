/** A pair of connections, one to Torc and one to Redis. It sends each command to both, and returns both replies. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { ReplyTreeReader, type ReplyTree } from '@torc/testkit/clients/reply-tree';

export type CommandToSend = readonly (string | Uint8Array)[];

export interface PairOfReplies {
  readonly torc: ReplyTree;
  readonly redis: ReplyTree;
}

const LIMIT_MS = 60_000;

export class ConnectionPair implements Disposable {
  readonly torc: RespConnection;
  readonly redis: RespConnection;

  private constructor(torc: RespConnection, redis: RespConnection) {
    this.torc = torc;
    this.redis = redis;
  }

  static async open(torcPort: number, redisPort: number, protocol: 2 | 3): Promise<ConnectionPair> {
    const pair = new ConnectionPair(await RespConnection.open(torcPort), await RespConnection.open(redisPort));
    if (protocol === 3) await pair.send([['HELLO', '3']]);
    return pair;
  }

  /** Sends the commands to both in one write each. */
  async send(commands: readonly CommandToSend[]): Promise<PairOfReplies[]> {
    const [torc, redis] = await Promise.all([this.torc.send(commands), this.redis.send(commands)]);
    return torc.map((reply, i) => ({ torc: reply, redis: redis[i] as ReplyTree }));
  }

  async one(...command: CommandToSend): Promise<PairOfReplies> {
    const [replies] = await this.send([command]);
    return replies as PairOfReplies;
  }

  [Symbol.dispose](): void {
    this.torc.socket.destroy();
    this.redis.socket.destroy();
  }
}

export async function flushAll(torcPort: number, redisPort: number): Promise<void> {
  using pair = await ConnectionPair.open(torcPort, redisPort, 2);
  await pair.one('FLUSHALL');
}

export class RespConnection {
  readonly socket: Socket;
  readonly #reader = new ReplyTreeReader();
  #arrived: () => void = () => {};
  #closed = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      this.#reader.push(chunk);
      this.#arrived();
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#closed = true;
      this.#arrived();
    });
  }

  static async open(port: number): Promise<RespConnection> {
    const socket = connect({ host: '127.0.0.1', port });
    const line = new RespConnection(socket);
    await once(socket, 'connect', { signal: AbortSignal.timeout(LIMIT_MS) });
    return line;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Resolves when the other side has ended the connection. */
  async ended(): Promise<void> {
    const deadline = AbortSignal.timeout(LIMIT_MS);
    while (!this.#closed) await this.#more(deadline);
  }

  async send(commands: readonly CommandToSend[], replies: number = commands.length): Promise<ReplyTree[]> {
    this.socket.write(Buffer.concat(commands.map((command) => encodeCommandAsResp(command))));
    const deadline = AbortSignal.timeout(LIMIT_MS);
    const found: ReplyTree[] = [];
    while (found.length < replies) {
      const reply = this.#reader.next();
      if (reply !== undefined) found.push(reply);
      else if (this.#closed) throw new Error(`closed after ${found.length} of ${replies} replies`);
      else await this.#more(deadline);
    }
    return found;
  }

  #more(deadline: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (deadline.aborted) reject(new Error(`no reply within ${LIMIT_MS} ms`));
      const late = (): void => reject(new Error(`no reply within ${LIMIT_MS} ms`));
      deadline.addEventListener('abort', late, { once: true });
      this.#arrived = (): void => {
        deadline.removeEventListener('abort', late);
        resolve();
      };
    });
  }
}
