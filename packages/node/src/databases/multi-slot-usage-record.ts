/**
 * A node's durable record of the commands that would behave differently if their database were sharded
 * (`docs/internals/databases.md`). On a ring, the members merge their records (`multi-slot-usage-exchange.ts`).
 *
 * 1. The first use of each kind is saved at once, but no reply waits for that.
 * 2. Later uses only replace the example. Their rate is limited, and commands are not even examined above that rate.
 * 3. If uses may have been missed, the database counts as unknown until an operator clears its record.
 */
import { equalBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { runInBackground } from '@torc/storage/background-errors';
import type { Bucket } from '../bucket.ts';
import { AtomicFile } from '../membership/atomic-file.ts';
import type { SharedDocumentReplica } from '../membership/shared-document-exchange.ts';
import {
  decodeMultiSlotUsageEntries,
  encodeMultiSlotUsageEntries,
  type MultiSlotUsageEntryKind,
  MAX_EXAMPLE_COMMAND_CHARS,
  mergeMultiSlotUsageEntries,
  type MultiSlotUsageEntry,
} from './usage-document.ts';

export const MULTI_SLOT_USAGE_FILE = 'uses';

export type MultiSlotUsageKind = Extract<MultiSlotUsageEntryKind, 'fails' | 'loses-atomicity'>;

export interface MultiSlotCommandExample {
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  /** The command's name and some of its keys, as printable ASCII. It contains no values. */
  readonly example: string;
}

/** The effect that sharding would have on the programs that have used a database. The field names are public. */
export interface DatabaseMultiSlotUsage {
  /** The most serious finding, in the order `fails`, `unknown`, `loses-atomicity` and `safe`. */
  readonly verdict: MultiSlotUsageKind | 'unknown' | 'safe';
  readonly fails: MultiSlotCommandExample | null;
  readonly losesAtomicity: MultiSlotCommandExample | null;
  /** Uses before this time may be missing from the record. */
  readonly unrecordedBeforeMs: number | null;
}

/** For each database and kind, a node records at most this many uses per window. */
export const MULTI_SLOT_RECORDING_RATE_LIMIT = { uses: 8, windowMs: 60_000 } as const;

interface SampleWindow {
  readonly endMs: number;
  usesLeft: number;
}

export class MultiSlotUsageRecord implements SharedDocumentReplica {
  /** Called after this node has added an entry. */
  onChange: () => void = () => {};
  /** Whether the file was damaged, so that its entries are lost. */
  readonly wasDamaged: boolean = false;
  readonly #clock: Clock;
  readonly #file: AtomicFile;
  readonly #databases: readonly number[];
  /** Indexed by database. */
  readonly #windows: Record<MultiSlotUsageKind, (SampleWindow | undefined)[]> = { fails: [], 'loses-atomicity': [] };
  #entries: readonly MultiSlotUsageEntry[] = [];
  #bytes = encodeMultiSlotUsageEntries([]);
  /** The latest save. Undefined if the document has changed since it began, or if it has failed. */
  #saved: Promise<void> | undefined = Promise.resolve();

  constructor({ clock, disk }: { readonly clock: Clock; readonly disk: Disk }, buckets: readonly Bucket[]) {
    this.#clock = clock;
    this.#file = new AtomicFile(disk, MULTI_SLOT_USAGE_FILE);
    this.#databases = buckets.map(({ db }) => db);
    try {
      this.#add(decodeMultiSlotUsageEntries(this.#file.read() ?? this.#bytes));
      this.#saved = Promise.resolve();
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.wasDamaged = true;
      this.#saved = undefined;
    }
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  of(db: number): DatabaseMultiSlotUsage {
    const [fails, losesAtomicity, unrecorded] = (['fails', 'loses-atomicity', 'unrecorded'] as const).map((kind) =>
      this.#find(db, kind),
    );
    return {
      verdict: fails ? 'fails' : unrecorded ? 'unknown' : losesAtomicity ? 'loses-atomicity' : 'safe',
      fails: useOf(fails),
      losesAtomicity: useOf(losesAtomicity),
      unrecordedBeforeMs: unrecorded?.atMs ?? null,
    };
  }

  /** Whether `note` would record a use now. Callers check this before they examine a command. */
  wants(db: number, kind: MultiSlotUsageKind): boolean {
    const window = this.#windows[kind][db];
    return window === undefined || window.usesLeft > 0 || this.#clock.monotonicMs() >= window.endMs;
  }

  /** `example` must be printable ASCII. It is truncated if it is too long. */
  note(db: number, kind: MultiSlotUsageKind, example: string): void {
    if (!this.wants(db, kind)) return;
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windows[kind][db];
    if (window !== undefined && nowMs < window.endMs) window.usesLeft -= 1;
    else
      this.#windows[kind][db] = {
        endMs: nowMs + MULTI_SLOT_RECORDING_RATE_LIMIT.windowMs,
        usesLeft: MULTI_SLOT_RECORDING_RATE_LIMIT.uses - 1,
      };
    void runInBackground(this.#clock, this.#addOwn([db], kind, example.slice(0, MAX_EXAMPLE_COMMAND_CHARS)));
  }

  /** Records that uses of these databases may have been missed. Resolves when that is durable. */
  markUnrecorded(databases: readonly number[]): Promise<void> {
    const unmarked = databases.filter((db) => this.#find(db, 'unrecorded') === undefined);
    return this.#addOwn(unmarked, 'unrecorded');
  }

  /** Discards the entries of these databases. Resolves when that is durable. */
  clear(databases: readonly number[]): Promise<void> {
    return this.#addOwn(databases, 'cleared');
  }

  async merge(bytes: Uint8Array): Promise<void> {
    this.#add(decodeMultiSlotUsageEntries(bytes));
    await this.save();
  }

  /** Resolves when the current document is durable. After a `DiskError`, the next call tries again. */
  save(): Promise<void> {
    if (this.#saved !== undefined) return this.#saved;
    const saved = this.#file.save(this.#bytes).catch((error: unknown) => {
      if (this.#saved === saved) this.#saved = undefined;
      throw error;
    });
    this.#saved = saved;
    return saved;
  }

  #find(db: number, kind: MultiSlotUsageEntryKind): MultiSlotUsageEntry | undefined {
    return this.#entries.find((entry) => entry.db === db && entry.kind === kind);
  }

  /** An entry is dated after the ones that it must replace or outlive, even if this node's clock is behind. */
  #addOwn(databases: readonly number[], kind: MultiSlotUsageEntryKind, example = ''): Promise<void> {
    const entries = databases.map((db) => {
      const known = this.#entries.filter((entry) => entry.db === db).map(({ atMs }) => atMs + 1);
      return { db, kind, atMs: Math.max(Math.floor(this.#clock.wallMs()), 0, ...known), example };
    });
    if (entries.length > 0 && this.#add(entries)) this.onChange();
    return this.save();
  }

  /** Returns whether the document has changed. */
  #add(added: readonly MultiSlotUsageEntry[]): boolean {
    const entries = mergeMultiSlotUsageEntries([
      ...this.#entries,
      ...added.filter(({ db }) => this.#databases.includes(db)),
    ]);
    const bytes = encodeMultiSlotUsageEntries(entries);
    if (equalBytes(bytes, 0, bytes.length, this.#bytes, 0, this.#bytes.length)) return false;
    // The next use after a clearing must be recorded, whatever the rate was before.
    for (const { db, kind, atMs } of entries) {
      if (kind !== 'cleared' || atMs === this.#find(db, kind)?.atMs) continue;
      for (const windows of Object.values(this.#windows)) windows[db] = undefined;
    }
    this.#entries = entries;
    this.#bytes = bytes;
    this.#saved = undefined;
    return true;
  }
}

function useOf(entry: MultiSlotUsageEntry | undefined): MultiSlotCommandExample | null {
  return entry === undefined ? null : { atMs: entry.atMs, example: entry.example };
}

/** Whether a recorded command would fail if the database were sharded, or the record may be incomplete. */
export function shardingMayBreakClients({ verdict }: DatabaseMultiSlotUsage): boolean {
  return verdict === 'fails' || verdict === 'unknown';
}
