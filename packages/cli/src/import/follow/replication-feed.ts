/** Follows the source as its replica: a snapshot, and then every write command in order. */
import { CodecError } from '@torc/base/errors';
import { DEFAULT_REPLY_LIMITS, ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { sizeText } from '../../table.ts';
import { ImportError } from '../import-error.ts';
import { infoField } from '../reply-fields.ts';
import type { ReplicationLink } from '../source/replication-link.ts';
import { SourceConnectionError, type SourceServer } from '../source/server-connection.ts';
import type { RdbEventBatches, ReadProgress } from '../source/source.ts';
import { type ChangeFeed, type FollowTarget, type SourcePosition, writeCounterOf } from './change-feed.ts';
import { ExpiringKeys } from './expiring-keys.ts';
import { SourceChangeApplier } from './source-change-applier.ts';
import { retryUntilConnected, SourceControlConnection } from './source-control-connection.ts';

const ACKNOWLEDGE_MS = 200;
const STREAM_LIMITS = { ...DEFAULT_REPLY_LIMITS, bulkBytes: 32 * 1024 * 1024 };

export class ReplicationFeed implements ChangeFeed {
  readonly isWorking = true;
  readonly #link: ReplicationLink;
  readonly #to: FollowTarget;
  readonly #expiring = new ExpiringKeys();
  readonly #dumpConnection: SourceControlConnection;
  readonly #pollConnection: SourceControlConnection;
  #applier: SourceChangeApplier | undefined;
  /** The target has all commands up to this offset. */
  #appliedOffset: number;
  #sourceOffset: number;
  #isClosed = false;

  /** `link.start` must have succeeded. */
  constructor(server: SourceServer, link: ReplicationLink, to: FollowTarget) {
    this.#link = link;
    this.#to = to;
    this.#dumpConnection = new SourceControlConnection(server);
    this.#pollConnection = new SourceControlConnection(server);
    this.#appliedOffset = link.offset;
    this.#sourceOffset = link.offset;
  }

  get changeCount(): number {
    return this.#applier?.changeCount ?? 0;
  }

  get writeCount(): number {
    return this.#applier?.writeCount ?? 0;
  }

  get lagText(): string {
    return `lag ${sizeText(Math.max(0, this.#sourceOffset - this.#appliedOffset))}`;
  }

  firstCopy(progress: ReadProgress): RdbEventBatches {
    return this.#expiring.watch(this.#link.snapshot(progress));
  }

  async apply(): Promise<void> {
    const link = this.#link;
    const applier = new SourceChangeApplier(this.#to, this.#dumpConnection, this.#expiring, link);
    this.#applier = applier;
    const acknowledging = setInterval(() => link.acknowledge(this.#appliedOffset), ACKNOWLEDGE_MS);
    try {
      while (!this.#isClosed) {
        await this.#applyUntilDisconnected(applier);
        await retryUntilConnected(async () => (this.#isClosed ? undefined : link.resume(this.#appliedOffset)));
        if (!this.#isClosed) this.#to.note('reconnected to the source; no change was missed');
      }
    } finally {
      clearInterval(acknowledging);
      this.#dumpConnection.close();
    }
  }

  async poll(): Promise<SourcePosition> {
    const info = await this.#pollConnection.runOnce((connection) => connection.ask('INFO'));
    const offset = Number(infoField(info, 'master_repl_offset'));
    this.#sourceOffset = offset;
    return { writeCounter: writeCounterOf(info), isReached: () => this.#appliedOffset >= offset };
  }

  /** A copy that is in progress keeps its connection until it is complete. */
  close(): void {
    this.#isClosed = true;
    this.#link.close();
    this.#pollConnection.close();
  }

  async #applyUntilDisconnected(applier: SourceChangeApplier): Promise<void> {
    const decoder = new ReplyDecoder(STREAM_LIMITS);
    let receivedOffset = this.#appliedOffset;
    for (let chunk = await this.#nextChunk(); chunk !== undefined; chunk = await this.#nextChunk()) {
      receivedOffset += chunk.length;
      decoder.push(chunk);
      for (let args = nextCommand(decoder); args !== undefined; args = nextCommand(decoder)) {
        await applier.accept(args, receivedOffset - decoder.unfinishedBytes);
      }
      const offset = receivedOffset - decoder.unfinishedBytes;
      await applier.settle(offset);
      this.#appliedOffset = offset;
      this.#link.acknowledge(offset);
    }
  }

  /** Returns `undefined` if the link has ended. */
  async #nextChunk(): Promise<Uint8Array | undefined> {
    try {
      return await this.#link.chunk();
    } catch (error) {
      if (!(error instanceof SourceConnectionError)) throw error;
      if (!this.#isClosed) this.#to.note(`${error.message}; reconnecting`);
      return undefined;
    }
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
