/**
 * Writes the keys of one stored share into the target, in batches that each belong to one of the target's partitions.
 * Writing a key twice is harmless, so after an interruption it continues after the last key that was acknowledged.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import {
  encodeSiblings,
  isLastBackupEntryOfKey,
  isMark,
  MAX_ENTRY_SIBLINGS,
  PAGED_COLLECTION_ENTRY_KIND,
  readSiblings,
  SIBLINGS_ENTRY_KIND,
  writeEntry,
} from '@torc/server/backup/entry';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import type { RestoreMode } from '@torc/server/backup/entry-writer';
import { quoteBytes } from '@torc/server/bytes-text';
import { retry, RETRY_POLICIES } from '../retry.ts';
import { FullBudget } from './backup-error.ts';
import type { EncodedBackupEntry } from './layer.ts';
import { BATCH_BYTES, BATCH_ENTRIES, type Place, placeFinderOf } from './live-keys.ts';
import { type NodeConnections, retryOnTransientBackupError, type Words } from './node-connections.ts';
import {
  type EntryReader,
  hasExpired,
  type KeySelection,
  selectedEntryFilter,
  type StoredShare,
} from './stored-state.ts';

const ARGUMENT_BYTES: number = 512 * 1024;

/**
 * `kept` means that the target's own value stays, and `expired` that the stored one is past its time. An `uncertain`
 * key was left alone when it was sent again, so it was either kept, or written by the request whose reply was lost.
 */
export type KeyOutcome = 'written' | 'kept' | 'uncertain' | 'expired';

export interface RestoreJob extends KeySelection {
  readonly link: NodeConnections;
  readonly mode: RestoreMode;
  /** Collects descriptions of the data that was left out. */
  readonly problems: Set<string>;
  /** Receives the sizes of the entries that have been dealt with. After an interruption it may be negative. */
  onDone(sizeBytes: number): void;
  /** Receives the last entry of each key once the target has acknowledged it. The mode `keep` never reports `kept`. */
  onKey(entry: EncodedBackupEntry, outcome: KeyOutcome): void;
}

export class PartitionRestorer {
  readonly #job: RestoreJob;
  readonly #share: Pick<StoredShare, 'open'>;
  /** The number of entries up to the end of the last acknowledged key. */
  #safeCount = 0;
  /** The number of keys after those that a request without a reply may have written. */
  #unansweredKeyCount = 0;
  #reportedBytes = 0;
  #batch = new ByteWriter();
  #batchEntries = 0;
  /** The last entry of each key in the batch. */
  #batchKeys: EncodedBackupEntry[] = [];
  #place: Place = { db: 0, first: 0 };
  /** The entry that began the collection whose pages are being sent. */
  #owner: EncodedBackupEntry | undefined;
  /** In an undo, the mark of the key whose entries are being sent. */
  #mark: EncodedBackupEntry | undefined;
  /** A RESTORE request without pages. It keeps the node from discarding a partially restored collection. */
  #keepAliveRequest: Words | undefined;

  constructor(job: RestoreJob, share: Pick<StoredShare, 'open'>) {
    this.#job = job;
    this.#share = share;
  }

  run(plan: BackupPlan): Promise<void> {
    // The interruption may have been a split of the target's partitions.
    const attempt = async (isRetry: boolean): Promise<void> => this.#send(isRetry ? await this.#job.link.plan() : plan);
    return retryOnTransientBackupError(attempt, () => this.#safeCount);
  }

  async #send(plan: BackupPlan): Promise<void> {
    const placeOf = placeFinderOf(plan);
    const reader = this.#share.open();
    let [count, wholeCount, readBytes] = [0, this.#safeCount, 0];
    const isWanted = selectedEntryFilter(this.#job);
    const flush = async (): Promise<void> => {
      await this.#flush();
      this.#safeCount = wholeCount;
      this.#report(readBytes);
    };
    this.#clearBatch();
    [this.#owner, this.#mark] = [undefined, undefined];
    for (let entries = await this.#take(reader); entries.length > 0; entries = await this.#take(reader)) {
      for (const entry of entries) {
        count += 1;
        readBytes += entry.bytes.length;
        const isSkipped = !isWanted(entry) || count <= this.#safeCount;
        // Skipping may take minutes, so first send the pending batch, which completes the partially restored
        // collection.
        if (isSkipped && this.#keepAliveRequest !== undefined) await flush();
        if (isSkipped) continue;
        const place = entry.kind === COLLECTION_PAGE_VALUE_TYPE ? this.#place : placeOf(entry);
        const isFull = this.#batch.end >= BATCH_BYTES || this.#batchEntries >= BATCH_ENTRIES;
        if (isFull || place.db !== this.#place.db || place.first !== this.#place.first) await flush();
        this.#add(entry, place);
        if (isLastBackupEntryOfKey(entry.kind)) wholeCount = count;
      }
    }
    await flush();
  }

  #take(reader: EntryReader): Promise<EncodedBackupEntry[]> {
    const request = this.#keepAliveRequest;
    return request === undefined ? reader.take() : this.#job.link.keepAliveDuring(reader.take(), request);
  }

  #add(entry: EncodedBackupEntry, place: Place): void {
    this.#place = place;
    if (isLastBackupEntryOfKey(entry.kind)) this.#batchKeys.push(entry);
    if (isLastBackupEntryOfKey(entry.kind)) this.#mark = undefined;
    else if (isMark(entry.kind)) this.#mark = entry;
    if (entry.kind === SIBLINGS_ENTRY_KIND) this.#addSiblings(entry);
    else {
      this.#batch.raw(entry.bytes);
      this.#batchEntries += 1;
    }
    if (entry.kind !== COLLECTION_PAGE_VALUE_TYPE)
      this.#owner = entry.kind === PAGED_COLLECTION_ENTRY_KIND ? entry : undefined;
  }

  /** Each sibling is a write for the node. One key with more than it accepts must not prevent the whole restore. */
  #addSiblings(entry: EncodedBackupEntry): void {
    const versions = readSiblings(entry.value, Number.POSITIVE_INFINITY);
    writeEntry(this.#batch, { ...entry, value: encodeSiblings(versions.slice(-MAX_ENTRY_SIBLINGS)) });
    this.#batchEntries += versions.length;
    if (versions.length <= MAX_ENTRY_SIBLINGS) return;
    const problem = `only the newest ${MAX_ENTRY_SIBLINGS} of its ${versions.length} siblings can be restored`;
    this.#job.problems.add(`db ${entry.db}, key ${quoteBytes(entry.key)}: ${problem}`);
  }

  async #flush(): Promise<void> {
    if (this.#batchEntries === 0) return;
    const request = this.#requestFor(this.#batch.written);
    const isFull = (error: unknown): boolean => error instanceof FullBudget;
    const resentCount = this.#unansweredKeyCount;
    this.#unansweredKeyCount = Math.max(resentCount, this.#batchKeys.length);
    const reply = await retry(RETRY_POLICIES.fullBudget, isFull, () => this.#job.link.ask(request));
    this.#unansweredKeyCount -= this.#batchKeys.length;
    const [token, keptKeys] = Array.isArray(reply) ? (reply as [number, number[]]) : [Number(reply), []];
    const [kept, nowMs] = [new Set(keptKeys), Date.now()];
    for (const [index, entry] of this.#batchKeys.entries()) {
      if (kept.has(index)) this.#job.onKey(entry, index < resentCount ? 'uncertain' : 'kept');
      else this.#job.onKey(entry, hasExpired(entry, nowMs) ? 'expired' : 'written');
    }
    this.#clearBatch();
    if (this.#mark !== undefined) this.#batch.raw(this.#mark.bytes);
    if (this.#owner === undefined) return;
    writeEntry(this.#batch, { ...this.#owner, number: token });
    this.#keepAliveRequest = this.#requestFor(this.#batch.written.slice());
  }

  #clearBatch(): void {
    [this.#batch, this.#batchEntries, this.#batchKeys] = [new ByteWriter(), 0, []];
    this.#keepAliveRequest = undefined;
  }

  #requestFor(written: Uint8Array): Words {
    const words: (string | Uint8Array)[] = [
      'TORC.BACKUP',
      'RESTORE',
      String(this.#place.db),
      String(this.#place.first),
    ];
    words.push(this.#job.mode.toUpperCase());
    for (let at = 0; at < written.length; at += ARGUMENT_BYTES) words.push(written.subarray(at, at + ARGUMENT_BYTES));
    return words;
  }

  #report(readBytes: number): void {
    this.#job.onDone(readBytes - this.#reportedBytes);
    this.#reportedBytes = readBytes;
  }
}
