/**
 * The load over RESP. It shares the cores with the servers, so a pipeline is made once and only its keys are written
 * anew. Replies are compared byte by byte.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { ANSWER_MS, nameOf, type ClusterCommand, type Lane, type OpenLane } from './lane.ts';

const WAIT = '*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n';
/** One replica has it, or both. */
const WAITED = [':1\r\n', ':2\r\n'];
const KEY_DIGITS = 9;
const READ = Buffer.alloc(256 * 1024);

/** `waits`: each pipeline of SETs ends with WAIT 1 0. */
export function respLanes(waits: boolean): OpenLane {
  return async (port, valueBytes) => {
    const lane = new RespLane(port, 'x'.repeat(valueBytes), waits);
    await once(lane.socket, 'connect');
    return lane;
  };
}

export class Pipeline {
  readonly command: ClusterCommand;
  readonly length: number;
  readonly #request: Buffer;
  readonly #commandBytes: number;
  readonly #keyEnd: number;
  readonly #reply: string;
  readonly #isWaited: boolean;
  /** All replies together, in each form that is right. */
  readonly #right: readonly Buffer[];

  constructor(command: ClusterCommand, length: number, value: string, waits: boolean) {
    const bulk = `$${value.length}\r\n${value}\r\n`;
    const head = `*${command === 'SET' ? 3 : 2}\r\n$3\r\n${command}\r\n$16\r\n${nameOf(0)}`;
    const text = `${head}\r\n${command === 'SET' ? bulk : ''}`;
    this.command = command;
    this.length = length;
    this.#isWaited = waits && command === 'SET';
    this.#request = Buffer.from(text.repeat(length) + (this.#isWaited ? WAIT : ''));
    this.#commandBytes = text.length;
    this.#keyEnd = head.length;
    this.#reply = command === 'SET' ? '+OK\r\n' : bulk;
    this.#right = (this.#isWaited ? WAITED : ['']).map((last) => Buffer.from(this.#reply.repeat(length) + last));
  }

  /** Valid until the next call. */
  requestFor(keys: readonly number[]): Buffer {
    for (let i = 0; i < keys.length; i += 1) {
      const end = i * this.#commandBytes + this.#keyEnd;
      let rest = keys[i] as number;
      for (let at = end - 1; at >= end - KEY_DIGITS; at -= 1) {
        this.#request[at] = 0x30 + (rest % 10);
        rest = (rest / 10) | 0;
      }
    }
    return this.#request;
  }

  /** How many commands were answered wrongly; undefined: more bytes are to come. */
  failuresIn(bytes: Buffer, length: number): number | undefined {
    for (const right of this.#right) {
      if (length <= right.length && right.compare(bytes, 0, length, 0, length) === 0)
        return length === right.length ? 0 : undefined;
    }
    // The values have no line ends.
    const replies = bytes.toString('latin1', 0, length).match(/(?:\$\d+\r\n|(?!\$\d))[^\r]*\r\n/gy) ?? [];
    if (replies.length < this.length + (this.#isWaited ? 1 : 0)) return undefined;
    if (this.#isWaited && !WAITED.includes(replies.pop() as string)) return this.length;
    return replies.filter((reply) => reply !== this.#reply).length;
  }
}

class RespLane implements Lane {
  readonly socket: Socket;
  readonly #value: string;
  readonly #waits: boolean;
  readonly #watch: NodeJS.Timeout;
  #pipeline: Pipeline | undefined;
  /** The beginning of replies that come in several reads. */
  #begun: Buffer | undefined;
  #hasRead = false;
  #resolve: (failures: number) => void = () => {};
  #reject: (error: Error) => void = () => {};

  constructor(port: number, value: string, waits: boolean) {
    const onread = { buffer: READ, callback: (length: number): boolean => this.#read(length) };
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
    this.socket.on('error', (error) => this.#reject(error));
    this.socket.on('end', () => this.#reject(new Error('the server closed the connection')));
    this.#value = value;
    this.#waits = waits;
    this.#watch = setInterval(() => {
      if (!this.#hasRead) this.#reject(new Error(`no answer within ${ANSWER_MS} ms`));
      this.#hasRead = false;
    }, ANSWER_MS).unref();
  }

  exchange(command: ClusterCommand, keys: readonly number[]): Promise<number> {
    if (this.#pipeline?.command !== command || this.#pipeline.length !== keys.length)
      this.#pipeline = new Pipeline(command, keys.length, this.#value, this.#waits);
    this.socket.write(this.#pipeline.requestFor(keys));
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  close(): void {
    clearInterval(this.#watch);
    this.socket.destroy();
  }

  #read(readBytes: number): true {
    const length = (this.#begun?.length ?? 0) + readBytes;
    const bytes = this.#begun === undefined ? READ : Buffer.concat([this.#begun, READ], length);
    const failures = this.#pipeline?.failuresIn(bytes, length);
    this.#hasRead = true;
    this.#begun = failures === undefined ? Buffer.copyBytesFrom(bytes, 0, length) : undefined;
    if (failures !== undefined) this.#resolve(failures);
    return true;
  }
}
