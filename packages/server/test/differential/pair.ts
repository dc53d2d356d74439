/** A pair of connections, one to Torc and one to Redis. It sends each command to both, and returns both replies. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { keyArguments } from '@torc/commands/table/keys';
import { argsFromValues } from '@torc/commands/args';
import { COMMANDS } from '../../src/admin/server-commands.ts';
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
  readonly #isTagged: boolean;

  private constructor(torc: RespConnection, redis: RespConnection, isTagged: boolean) {
    this.torc = torc;
    this.redis = redis;
    this.#isTagged = isTagged;
  }

  /** Connects to both servers. With `isTagged`, every key gets a hash tag that puts it into one slot. */
  static async open(torcPort: number, redisPort: number, protocol: 2 | 3, isTagged = false): Promise<ConnectionPair> {
    const pair = new ConnectionPair(
      await RespConnection.open(torcPort),
      await RespConnection.open(redisPort),
      isTagged,
    );
    if (protocol === 3) await pair.send([['HELLO', '3']]);
    return pair;
  }

  /** Sends the commands to both in one write each. */
  async send(asked: readonly CommandToSend[]): Promise<PairOfReplies[]> {
    const commands = this.#isTagged ? asked.map(tagged) : asked;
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

/** Whether a command uses a second database. A ring in the default layout rejects such commands. */
export function spansDatabases(command: CommandToSend): boolean {
  const [name, ...args] = command.map((word) => Buffer.from(word).toString().toLowerCase());
  return name === 'move' || (name === 'copy' && args.includes('db'));
}

/** Rewrites a command so that all its keys are in one slot. */
function tagged(command: CommandToSend): CommandToSend {
  const [name = '', sub = ''] = command.map(String);
  const row = COMMANDS.findByFullName(`${name}|${sub}`) ?? COMMANDS.findByName(name);
  const keys = new Set(
    row === undefined ? [] : keyArguments(row, argsFromValues(command.map((arg) => Buffer.from(arg)))),
  );
  return command.map((arg, at) => (keys.has(at) ? Buffer.concat([Buffer.from('{t}'), Buffer.from(arg)]) : arg));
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
