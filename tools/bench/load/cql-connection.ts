/**
 * A load generator connection for version 4 of Cassandra's native protocol. It runs prepared statements at QUORUM, and
 * sends each pipeline in one write. The few frame types are encoded by hand to keep the client's CPU cost low. A frame
 * consists of version, flags, stream (2 bytes), opcode, length (4 bytes) and body.
 */
import { connect, type Socket } from 'node:net';
import { REPLY_TIMEOUT_MS, keyNameOf, type ConnectionOpener, valueForKey } from './load-connection.ts';

const VERSION = 4;
const HEADER_BYTES = 9;
const OPCODE = { error: 0, startup: 1, query: 7, result: 8, prepare: 9, execute: 10 };
const CONSISTENCY = { quorum: 4, all: 5 };
const WITH_VALUES_WITHOUT_METADATA = Buffer.of(0x03);
/**
 * The code at the start of a CQL RESULT message, for each command. A SET returns the kind Void (1), and a GET returns
 * Rows (2). In a Rows result, the code is followed by flags, the column count and the row count.
 */
const KIND = { SET: 1, GET: 2 };
const COUNTS_AT = 8;
const ONE_CELL = Buffer.concat([int(1), int(1)]);

interface Reply {
  readonly opcode: number;
  readonly body: Buffer;
}

export const openCqlConnection: ConnectionOpener = async (port, valueBytes) => {
  const connection = await CqlConnection.open(port);
  const statements = {
    SET: await connection.prepare('INSERT INTO bench.pairs (k, v) VALUES (?, ?)'),
    GET: await connection.prepare('SELECT v FROM bench.pairs WHERE k = ?'),
  };
  return {
    async exchange(command, keys) {
      const head = [statements[command], short(CONSISTENCY.quorum), WITH_VALUES_WITHOUT_METADATA];
      const requests = keys.map((key) => {
        const values = command === 'SET' ? [keyNameOf(key), valueForKey(key, valueBytes)] : [keyNameOf(key)];
        return Buffer.concat([...head, short(values.length), ...values.map(longString)]);
      });
      const replies = await connection.send(OPCODE.execute, requests);
      return keys.filter((key, at) => {
        const { opcode, body } = replies[at] as Reply;
        if (opcode !== OPCODE.result || body.readInt32BE() !== KIND[command]) return true;
        return (
          command === 'GET' &&
          !body.subarray(COUNTS_AT).equals(Buffer.concat([ONE_CELL, longString(valueForKey(key, valueBytes))]))
        );
      }).length;
    },
    close: () => connection.close(),
  };
};

export async function createTable(port: number): Promise<void> {
  const replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}";
  bodyOf(await query(port, `CREATE KEYSPACE bench WITH replication = ${replication}`));
  bodyOf(await query(port, 'CREATE TABLE bench.pairs (k blob PRIMARY KEY, v blob)'));
}

export async function reachesAllReplicas(port: number): Promise<boolean> {
  return (await query(port, 'SELECT v FROM bench.pairs WHERE k = 0x00')).opcode === OPCODE.result;
}

async function query(port: number, text: string): Promise<Reply> {
  const connection = await CqlConnection.open(port);
  const request = [longString(text), short(CONSISTENCY.all), Buffer.of(0)];
  return connection.ask(OPCODE.query, request).finally(() => connection.close());
}

/** Sends one pipeline at a time. Replies arrive in any order; a request's stream id is its index in the pipeline. */
class CqlConnection {
  readonly #socket: Socket;
  #unread: Buffer = Buffer.alloc(0);
  #onReply: (stream: number, reply: Reply) => void = () => {};
  #onError: (error: Error) => void = () => {};

  private constructor(port: number) {
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true, timeout: REPLY_TIMEOUT_MS });
    this.#socket.on('data', (chunk: Buffer) => this.#read(chunk));
    this.#socket.on('error', (error) => this.#onError(error));
    this.#socket.on('end', () => this.#onError(new Error('Cassandra closed the connection')));
    this.#socket.on('timeout', () =>
      this.#onError(new Error(`Cassandra did not answer within ${REPLY_TIMEOUT_MS} ms`)),
    );
  }

  static async open(port: number): Promise<CqlConnection> {
    const connection = new CqlConnection(port);
    const option = ['CQL_VERSION', '3.0.0'].flatMap((text) => [short(text.length), Buffer.from(text)]);
    bodyOf(await connection.ask(OPCODE.startup, [short(1), ...option]));
    return connection;
  }

  /** Returns the prepared statement's length-prefixed id, as EXECUTE expects it. */
  async prepare(text: string): Promise<Buffer> {
    const body = bodyOf(await this.ask(OPCODE.prepare, [longString(text)]));
    return body.subarray(4, 6 + body.readUInt16BE(4));
  }

  async ask(opcode: number, parts: readonly Buffer[]): Promise<Reply> {
    return (await this.send(opcode, [Buffer.concat(parts)]))[0] as Reply;
  }

  send(opcode: number, bodies: readonly Buffer[]): Promise<readonly Reply[]> {
    const frames = bodies.flatMap((body, stream) => [
      Buffer.from([VERSION, 0, stream >> 8, stream, opcode]),
      int(body.length),
      body,
    ]);
    this.#socket.write(Buffer.concat(frames));
    return new Promise((resolve, reject) => {
      const replies: Reply[] = [];
      let missing = bodies.length;
      this.#onError = reject;
      this.#onReply = (stream, reply) => {
        replies[stream] = reply;
        missing -= 1;
        if (missing === 0) resolve(replies);
      };
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#unread, chunk]);
    while (bytes.length >= HEADER_BYTES) {
      const end = HEADER_BYTES + bytes.readUInt32BE(5);
      if (bytes.length < end) break;
      this.#onReply(bytes.readInt16BE(2), { opcode: bytes.readUInt8(4), body: bytes.subarray(HEADER_BYTES, end) });
      bytes = bytes.subarray(end);
    }
    this.#unread = bytes;
  }
}

/** Returns a reply's body, or throws its error message, which follows the error code and a length. */
function bodyOf({ opcode, body }: Reply): Buffer {
  if (opcode === OPCODE.error) throw new Error(`Cassandra: ${body.toString('utf8', 6, 6 + body.readUInt16BE(4))}`);
  return body;
}

function short(value: number): Buffer {
  return Buffer.from([value >> 8, value]);
}

function int(value: number): Buffer {
  return Buffer.from([value >> 24, value >> 16, value >> 8, value]);
}

function longString(text: string): Buffer {
  return Buffer.concat([int(text.length), Buffer.from(text, 'latin1')]);
}
