/**
 * The replica's side of Redis's replication protocol. After PSYNC the server sends a snapshot in RDB format, and then
 * its write commands. An *offset* counts the bytes of those commands. A replica that reconnects names its offset, and
 * the server continues from there if its backlog still has it.
 */
import type { RdbEvent } from '@torc/rdb/events';
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import { ErrorReply } from '@torc/wire/resp/reply';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import { textOfReply } from '../reply-fields.ts';
import { type SourceServer, ServerConnection, SourceConnectionError } from './server-connection.ts';
import { type RdbEventBatches, parseRdbChunk, type ReadProgress } from './source.ts';

/** A snapshot that is sent without a length is followed by a mark of this size. */
const END_MARK_BYTES = 40;
/** The newest release whose snapshots the reader knows. */
const VALKEY_RELEASE = '9.2.0';
const KEEPALIVE_MS = 1000;
const NEWLINE = Uint8Array.of(0x0a);

export class ReplicationLink {
  /** The offset of the snapshot. */
  offset = 0;
  /** The database that the commands after the snapshot start in. */
  db = 0;
  rdbVersion = 0;
  readonly #server: SourceServer;
  #connection: ServerConnection | undefined;
  #replicationId = '?';
  /** Whether the handshake and the snapshot are over. Acknowledgements must not be mixed into them. */
  #isStreaming = false;
  #isSnapshotOnly = false;

  constructor(server: SourceServer) {
    this.#server = server;
  }

  /**
   * Connects, and requests a snapshot. With `wantsCommands`, the command stream follows the snapshot. Resolves to
   * `undefined` on success, or to the reason if the source refuses.
   */
  async start(wantsCommands: boolean, stop: AbortSignal): Promise<string | undefined> {
    const connection = await this.#connect();
    connection.closeOn(stop);
    try {
      await introduce(connection);
      // A server before Redis 6.2 rejects this, and buffers commands until the link closes.
      this.#isSnapshotOnly = !wantsCommands && (await connection.attempt('REPLCONF', 'rdb-only', '1')) === 'OK';
      const reply = await connection.attempt('PSYNC', '?', '-1');
      const [, id, offset] = /^FULLRESYNC (\w+) (\d+)/.exec(textOfReply(reply)) ?? [];
      if (id === undefined)
        return stripControlCharacters(reply instanceof ErrorReply ? reply.text : 'an unknown reply');
      [this.#replicationId, this.offset] = [id, Number(offset)];
      return undefined;
    } catch (error) {
      // Some proxies close the connection when they receive an unsupported command. Treat that as a refusal.
      if (!(error instanceof SourceConnectionError) || stop.aborted) throw error;
      return error.message;
    }
  }

  /** Reads the snapshot that `start` has asked for. */
  async *snapshot(progress: ReadProgress): RdbEventBatches {
    const connection = this.#connection as ServerConnection;
    // The server closes a snapshot-only link as soon as it has sent everything. A write would then reset the
    // connection, and discard the bytes that have not been read yet.
    const keepalive = this.#isSnapshotOnly ? undefined : setInterval(() => connection.write(NEWLINE), KEEPALIVE_MS);
    try {
      yield* this.#payload(connection, progress);
    } finally {
      clearInterval(keepalive);
    }
    this.#isStreaming = true;
  }

  /** Reads the next bytes of the commands. */
  chunk(): Promise<Uint8Array> {
    return (this.#connection as ServerConnection).chunk();
  }

  /** The server starts to send commands only after the first acknowledgement, and drops a replica that sends none. */
  acknowledge(offset: number): void {
    if (this.#isStreaming) this.#connection?.send('REPLCONF', 'ACK', String(offset));
  }

  /** Reconnects, and asks for the commands after `offset`. */
  async resume(offset: number): Promise<void> {
    const connection = await this.#connect();
    await introduce(connection);
    const reply = await connection.attempt('PSYNC', this.#replicationId, String(offset + 1));
    if (reply instanceof ErrorReply)
      throw new SourceConnectionError(`the source answered ${stripControlCharacters(reply.text)}`);
    const [word, newId] = textOfReply(reply).split(' ');
    if (word !== 'CONTINUE') {
      throw new ImportError(
        'the source no longer has the changes that were missed: it has restarted, or its repl-backlog-size or ' +
          'client-output-buffer-limit is too small. Correct that, empty the target with FLUSHDB, and start again',
      );
    }
    this.#replicationId = newId ?? this.#replicationId;
    this.#isStreaming = true;
  }

  close(): void {
    this.#isStreaming = false;
    this.#connection?.close();
  }

  async #connect(): Promise<ServerConnection> {
    this.close();
    this.#connection = await ServerConnection.open(this.#server);
    return this.#connection;
  }

  async *#payload(connection: ServerConnection, progress: ReadProgress): RdbEventBatches {
    const line = await connection.line();
    if (!/^\$(EOF:\w+|\d+)$/.test(line)) {
      throw new ImportError(
        `the source could not make a snapshot (${stripControlCharacters(line)}): check its log, or add --scan`,
      );
    }
    const hasMark = line.startsWith('$EOF:');
    if (!hasMark) progress.totalBytes = progress.doneBytes + Number(line.slice(1));
    const reader = new RdbReader();
    for (let receivedBytes = 0; !reader.isDone;) {
      const chunk = await connection.chunk();
      receivedBytes += chunk.length;
      progress.doneBytes += chunk.length;
      yield this.#watch(parseRdbChunk(reader, chunk));
      if (reader.isDone) connection.unread(chunk.subarray(chunk.length - (receivedBytes - reader.offset)));
    }
    if (hasMark) await connection.bytes(END_MARK_BYTES);
  }

  *#watch(events: Iterable<RdbEvent>): Generator<RdbEvent> {
    for (const event of events) {
      if (event.kind === 'header') this.rdbVersion = event.version;
      if (event.kind === 'aux' && event.name === 'repl-stream-db') this.db = Math.max(0, Number(event.value));
      yield event;
    }
  }
}

async function introduce(connection: ServerConnection): Promise<void> {
  await connection.attempt('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
  // Valkey otherwise sends an older format, and drops the link at the first field expiry. Redis rejects this.
  await connection.attempt('REPLCONF', 'version', VALKEY_RELEASE);
}
