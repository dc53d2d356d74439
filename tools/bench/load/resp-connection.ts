/**
 * A load generator connection for RESP. The generator shares the CPUs with the servers, so to save time each pipeline
 * is encoded once and only its keys are overwritten. Replies are compared byte by byte.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import {
  REPLY_TIMEOUT_MS,
  keyNameOf,
  type ClusterCommand,
  type LoadConnection,
  type ConnectionOpener,
  valueForKey,
} from './load-connection.ts';

const WAIT = '*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n';
/** The valid replies to `WAIT 1 0`: one or two replicas have acknowledged the writes. */
const WAITED = [':1\r\n', ':2\r\n'];
/** The four ASCII digits of each number below 10,000, packed into one 32-bit integer. */
const DIGITS = Int32Array.from({ length: 10_000 }, (_, n) => Buffer.from(String(n).padStart(4, '0')).readInt32LE());
const READ = Buffer.alloc(256 * 1024);

/** Accepts any reply but an error. The reply to a PING marks its end, so it need not be parsed. */
const REPLY_AND_PONG: Pick<Pipeline, 'failuresIn'> = {
  failuresIn(bytes, length) {
    const replies = bytes.toString('latin1', 0, length);
    return replies.endsWith('+PONG\r\n') ? Number(replies.startsWith('-')) : undefined;
  },
};

/**
 * Returns a function that opens RESP connections. With `waits`, each pipeline of SETs ends with WAIT 1 0. With `ca`,
 * the connections use TLS and trust that certificate authority.
 */
export function respConnectionOpener(waits: boolean, ca?: Buffer): ConnectionOpener {
  return async (port, valueBytes) => {
    const lane = new RespLane(port, valueBytes, waits, ca);
    await once(lane.socket, ca === undefined ? 'connect' : 'secureConnect');
    return lane;
  };
}

/** Returns a function that opens RESP connections to Torc, on which `command` has this consistency level. */
export function levelConnectionOpener(command: ClusterCommand, level: string): ConnectionOpener {
  return async (port, valueBytes) => {
    const lane = new RespLane(port, valueBytes, false, undefined);
    await lane.configure(['TORC.LEVEL', command === 'SET' ? 'WRITE' : 'READ', level]);
    return lane;
  };
}

/**
 * A buffer that repeats one encoded command or reply many times, followed by a suffix. Initially every copy contains
 * the name of key 0. `name` overwrites it with a different key in each copy.
 */
class Repeated {
  readonly bytes: Buffer;
  readonly #view: DataView;
  readonly #stepBytes: number;
  readonly #nameEnds: readonly number[];

  constructor(text: string, times: number, last: string) {
    this.bytes = Buffer.from(text.repeat(times) + last);
    this.#view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    this.#stepBytes = text.length;
    this.#nameEnds = [...text.matchAll(new RegExp(keyNameOf(0), 'g'))].map((name) => name.index + name[0].length);
  }

  /**
   * Overwrites the key name in each repeated command or reply with the name of the corresponding entry of `keys`. Key
   * numbers may have at most eight digits.
   */
  name(keys: readonly number[]): void {
    for (let end of this.#nameEnds) {
      for (const key of keys) {
        this.#view.setInt32(end - 8, DIGITS[(key / 10_000) | 0] as number, true);
        this.#view.setInt32(end - 4, DIGITS[key % 10_000] as number, true);
        end += this.#stepBytes;
      }
    }
  }

  textAt(copy: number): string {
    return this.bytes.toString('latin1', copy * this.#stepBytes, (copy + 1) * this.#stepBytes);
  }
}

export class Pipeline {
  readonly command: ClusterCommand;
  readonly length: number;
  readonly #request: Repeated;
  readonly #isWaited: boolean;
  /** The acceptable responses to the whole pipeline. Each is the exact bytes of all its replies. */
  readonly #right: readonly Repeated[];

  constructor(command: ClusterCommand, length: number, valueBytes: number, waits: boolean) {
    const bulk = `$${valueBytes}\r\n${valueForKey(0, valueBytes)}\r\n`;
    const head = `*${command === 'SET' ? 3 : 2}\r\n$3\r\n${command}\r\n$16\r\n${keyNameOf(0)}`;
    const text = `${head}\r\n${command === 'SET' ? bulk : ''}`;
    this.command = command;
    this.length = length;
    this.#isWaited = waits && command === 'SET';
    this.#request = new Repeated(text, length, this.#isWaited ? WAIT : '');
    const reply = command === 'SET' ? '+OK\r\n' : bulk;
    this.#right = (this.#isWaited ? WAITED : ['']).map((last) => new Repeated(reply, length, last));
  }

  /** Returns the request bytes for these keys. They are valid until the next call. */
  requestFor(keys: readonly number[]): Buffer {
    this.#request.name(keys);
    for (const right of this.#right) right.name(keys);
    return this.#request.bytes;
  }

  /** Returns the number of wrong replies, or undefined if the replies are incomplete. */
  failuresIn(bytes: Buffer, length: number): number | undefined {
    for (const { bytes: right } of this.#right) {
      if (length <= right.length && right.compare(bytes, 0, length, 0, length) === 0)
        return length === right.length ? 0 : undefined;
    }
    // Split the response into replies at line breaks. That is safe because the benchmark's values contain none.
    const replies = bytes.toString('latin1', 0, length).match(/(?:\$\d+\r\n|(?!\$\d))[^\r]*\r\n/gy) ?? [];
    if (replies.length < this.length + (this.#isWaited ? 1 : 0)) return undefined;
    if (this.#isWaited && !WAITED.includes(replies.pop() as string)) return this.length;
    return replies.filter((reply, at) => reply !== this.#right[0]?.textAt(at)).length;
  }
}

class RespLane implements LoadConnection {
  readonly socket: Socket;
  readonly #valueBytes: number;
  readonly #waits: boolean;
  readonly #watch: NodeJS.Timeout;
  #pipeline: Pipeline | undefined;
  /** Judges the replies to the request in flight. */
  #expected: Pick<Pipeline, 'failuresIn'> = REPLY_AND_PONG;
  /** The bytes received so far, if the replies span several reads. */
  #begun: Buffer | undefined;
  #hasRead = false;
  #resolve: (failures: number) => void = () => {};
  #reject: (error: Error) => void = () => {};

  constructor(port: number, valueBytes: number, waits: boolean, ca: Buffer | undefined) {
    const onread = { buffer: READ, callback: (length: number): boolean => this.#read(length) };
    const options = { host: '127.0.0.1', port, onread };
    this.socket = (ca === undefined ? connect(options) : connectTls({ ...options, ca })).setNoDelay(true);
    this.socket.on('error', (error) => this.#reject(error));
    this.socket.on('end', () => this.#reject(new Error('the server closed the connection')));
    this.#valueBytes = valueBytes;
    this.#waits = waits;
    this.#watch = setInterval(() => {
      if (!this.#hasRead) this.#reject(new Error(`no answer within ${REPLY_TIMEOUT_MS} ms`));
      this.#hasRead = false;
    }, REPLY_TIMEOUT_MS).unref();
  }

  exchange(command: ClusterCommand, keys: readonly number[]): Promise<number> {
    if (this.#pipeline?.command !== command || this.#pipeline.length !== keys.length)
      this.#pipeline = new Pipeline(command, keys.length, this.#valueBytes, this.#waits);
    return this.#send(this.#pipeline.requestFor(keys), this.#pipeline);
  }

  /** Sends a command, and rejects if it returns an error. */
  async configure(words: readonly string[]): Promise<void> {
    const request = Buffer.concat([encodeCommandAsResp(words), encodeCommandAsResp(['PING'])]);
    if ((await this.#send(request, REPLY_AND_PONG)) > 0) throw new Error(`${words.join(' ')} was refused`);
  }

  close(): void {
    clearInterval(this.#watch);
    this.socket.destroy();
  }

  #send(request: Buffer, expected: Pick<Pipeline, 'failuresIn'>): Promise<number> {
    this.#expected = expected;
    this.socket.write(request);
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  #read(readBytes: number): true {
    const length = (this.#begun?.length ?? 0) + readBytes;
    const bytes = this.#begun === undefined ? READ : Buffer.concat([this.#begun, READ], length);
    const failures = this.#expected.failuresIn(bytes, length);
    this.#hasRead = true;
    this.#begun = failures === undefined ? Buffer.copyBytesFrom(bytes, 0, length) : undefined;
    if (failures !== undefined) this.#resolve(failures);
    return true;
  }
}
