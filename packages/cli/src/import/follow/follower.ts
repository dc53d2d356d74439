/**
 * Keeps the target up to date after the snapshot, until the operator ends it with a signal. One loop applies the
 * replication stream. Another asks the source for its offset, from which it derives the lag and when to stop.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { CodecError } from '@torc/base/errors';
import { DEFAULT_REPLY_LIMITS, ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { countWithNounText, sizeText } from '../../table.ts';
import { LiveStatusLine } from '../../work-progress.ts';
import type { DatabaseMap } from '../database-map.ts';
import { ImportError } from '../import-error.ts';
import { onInterrupt } from '../on-interrupt.ts';
import type { ReplicationLink } from '../source/replication-link.ts';
import { infoField, type SourceServer, SourceConnectionError } from '../source/server-connection.ts';
import { SourceChangeApplier, type SourceChangeApplierDependencies } from './source-change-applier.ts';
import { sweepExpiredKeysOnSource } from './expiry-sweep.ts';
import { SourceControlConnection, retryUntilConnected } from './source-control-connection.ts';

const POLL_MS = 200;
const CATCH_UP_CHECK_MS = 20;
/** How long the source must have had no writes before a switch is called safe. */
const QUIET_MS = 2000;
const STREAM_LIMITS = { ...DEFAULT_REPLY_LIMITS, bulkBytes: 32 * 1024 * 1024 };

export class SourceFollower {
  readonly line: LiveStatusLine = new LiveStatusLine(() => this.#statusText());
  readonly #link: ReplicationLink;
  readonly #map: DatabaseMap;
  readonly #applier: SourceChangeApplier;
  readonly #dumpConnection: SourceControlConnection;
  readonly #pollConnection: SourceControlConnection;
  /** The target has all commands up to this offset. */
  #appliedOffset: number;
  /** The result of the latest poll, or `undefined` if that failed. */
  #sourceOffset: number | undefined;
  #wroteMs = performance.now();
  #isSafe = false;
  #isStopping = false;
  #isOver = false;

  /** The link has delivered its snapshot. */
  constructor(server: SourceServer, link: ReplicationLink, to: SourceChangeApplierDependencies) {
    this.#link = link;
    this.#map = to.map;
    this.#dumpConnection = new SourceControlConnection(server);
    this.#pollConnection = new SourceControlConnection(server);
    this.#applier = new SourceChangeApplier(to, this.#dumpConnection, link.rdbHeader, link.db);
    this.#appliedOffset = link.offset;
    this.#sourceOffset = link.offset;
  }

  /** Resolves to the number of changes, once the target has everything that the source had at the signal. */
  async run(): Promise<number> {
    const restoreSignals = onInterrupt(() => {
      this.#isStopping = true;
      this.line.note('stopping after the remaining changes; press Ctrl-C again to abandon them');
    });
    this.line.note('following: the snapshot is loaded; to switch over, first stop the writes to the source');
    const end = (): void => {
      this.#isOver = true;
      this.#link.close();
    };
    const acknowledging = setInterval(() => this.#link.acknowledge(this.#appliedOffset), POLL_MS);
    const results = await Promise.allSettled([this.#apply().finally(end), this.#watch().finally(end)]);
    clearInterval(acknowledging);
    restoreSignals();
    for (const part of [this.#link, this.#dumpConnection, this.#pollConnection]) part.close();
    this.line.end();
    for (const result of results) if (result.status === 'rejected') throw result.reason as Error;
    return this.#applier.changeCount;
  }

  async #apply(): Promise<void> {
    while (!this.#isOver) {
      let chunk: Uint8Array;
      const decoder = new ReplyDecoder(STREAM_LIMITS);
      for (let receivedOffset = this.#appliedOffset; (chunk = await this.#nextChunk()).length > 0; ) {
        receivedOffset += chunk.length;
        decoder.push(chunk);
        await this.#applyCommands(decoder, receivedOffset);
      }
      await retryUntilConnected(async () => (this.#isOver ? undefined : this.#link.resume(this.#appliedOffset)));
      if (!this.#isOver) this.line.note('reconnected to the source; no change was missed');
    }
  }

  /** Returns no bytes if the link has ended. */
  async #nextChunk(): Promise<Uint8Array> {
    try {
      return await this.#link.chunk();
    } catch (error) {
      if (!(error instanceof SourceConnectionError)) throw error;
      if (!this.#isOver) this.line.note(`${error.message}; reconnecting`);
      return new Uint8Array(0);
    }
  }

  async #applyCommands(decoder: ReplyDecoder, receivedOffset: number): Promise<void> {
    const { writeCount } = this.#applier;
    for (let args = nextCommand(decoder); args !== undefined; args = nextCommand(decoder)) {
      await this.#applier.accept(args, receivedOffset - decoder.unfinishedBytes);
    }
    const offset = receivedOffset - decoder.unfinishedBytes;
    await this.#applier.settle(offset);
    this.#appliedOffset = offset;
    this.#link.acknowledge(offset);
    if (this.#applier.writeCount > writeCount) this.#wroteMs = performance.now();
  }

  async #watch(): Promise<void> {
    while (!this.#isOver && !this.#isStopping) {
      await this.#poll().catch((error: unknown) => {
        if (!(error instanceof SourceConnectionError)) throw error;
      });
      await sleep(POLL_MS);
      this.#noteSafety(this.#lagBytes() === 0 && performance.now() - this.#wroteMs >= QUIET_MS);
    }
    if (this.#isOver) return;
    try {
      await this.#catchUp();
      await this.#pollConnection.runOnce((connection) =>
        sweepExpiredKeysOnSource(connection, (db) => this.#map.includes(db)),
      );
      await this.#catchUp();
    } catch (error) {
      if (!(error instanceof SourceConnectionError)) throw error;
      throw new ImportError('the source cannot be reached, so the target may lack its last changes');
    }
  }

  /** Waits until the target has everything that the source has now. */
  async #catchUp(): Promise<void> {
    const offset = await this.#poll();
    while (!this.#isOver && this.#appliedOffset < offset) await sleep(CATCH_UP_CHECK_MS);
  }

  async #poll(): Promise<number> {
    try {
      const info = await this.#pollConnection.runOnce((connection) => connection.ask('INFO', 'replication'));
      return (this.#sourceOffset = Number(infoField(info, 'master_repl_offset')));
    } catch (error) {
      this.#sourceOffset = undefined;
      throw error;
    }
  }

  #noteSafety(isSafe: boolean): void {
    if (isSafe === this.#isSafe || this.#isStopping) return;
    this.#isSafe = isSafe;
    this.line.note(
      isSafe
        ? `safe to switch: caught up, and no writes for ${QUIET_MS / 1000} s. Press Ctrl-C, and start your clients on Torc once the import has ended`
        : 'no longer safe to switch: the source is being written to, or cannot be reached',
    );
  }

  #lagBytes(): number | undefined {
    return this.#sourceOffset === undefined ? undefined : Math.max(0, this.#sourceOffset - this.#appliedOffset);
  }

  #statusText(): string {
    const lagBytes = this.#lagBytes();
    const lag = lagBytes === undefined ? 'the source cannot be reached' : `lag ${sizeText(lagBytes)}`;
    return `following: ${lag}, ${countWithNounText(this.#applier.changeCount, 'change')}${this.#isSafe ? ', safe to switch' : ''}`;
  }
}

function nextCommand(decoder: ReplyDecoder): readonly Uint8Array[] | undefined {
  try {
    return decoder.next() as readonly Uint8Array[] | undefined;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new ImportError(`a command of the source cannot be read (${error.message}): the target lacks later changes`);
  }
}
