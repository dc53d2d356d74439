/**
 * A node's durable record of the commands that would behave differently if their database were sharded
 * (`docs/internals/databases.md`). On a ring, the members merge their records (`multi-slot-usage-exchange.ts`).
 *
 * 1. The first use of each kind is saved at once, but no reply waits for that.
 * 2. Later uses only replace the example. Their rate is limited, and commands are not even examined above that rate.
 * 3. If uses may have been missed, the database counts as unknown until an operator clears its record.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { runInBackground } from '@torc/storage/background-errors';
import type { Bucket } from '../bucket.ts';
import { SharedDocument } from '../documents/shared-document.ts';
import {
  type MultiSlotUsageEntryKind,
  MAX_EXAMPLE_COMMAND_CHARS,
  type MultiSlotUsageEntry,
  usageDocumentOf,
} from './usage-document.ts';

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

export class MultiSlotUsageRecord {
  /** Called after this node has added an entry. */
  onChange: () => void = () => {};
  readonly document: SharedDocument<readonly MultiSlotUsageEntry[]>;
  readonly #clock: Clock;
  /** Indexed by database. */
  readonly #windows: Record<MultiSlotUsageKind, (SampleWindow | undefined)[]> = { fails: [], 'loses-atomicity': [] };

  constructor({ clock, disk }: { readonly clock: Clock; readonly disk: Disk }, buckets: readonly Bucket[]) {
    this.#clock = clock;
    this.document = new SharedDocument(usageDocumentOf(buckets.map(({ db }) => db)), { disk });
    this.document.onChange = (previous, source) => {
      this.#resetWindowsOfCleared(previous);
      if (source === 'here') this.onChange();
    };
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

  #find(db: number, kind: MultiSlotUsageEntryKind): MultiSlotUsageEntry | undefined {
    return this.document.value.find((entry) => entry.db === db && entry.kind === kind);
  }

  /** An entry is dated after the ones that it must replace or outlive, even if this node's clock is behind. */
  #addOwn(databases: readonly number[], kind: MultiSlotUsageEntryKind, example = ''): Promise<void> {
    const entries = databases.map((db) => {
      const known = this.document.value.filter((entry) => entry.db === db).map(({ atMs }) => atMs + 1);
      return { db, kind, atMs: Math.max(Math.floor(this.#clock.wallMs()), 0, ...known), example };
    });
    return this.document.add(entries);
  }

  /** The next use after a clearing must be recorded, whatever the rate was before. */
  #resetWindowsOfCleared(previous: readonly MultiSlotUsageEntry[]): void {
    for (const { db, kind, atMs } of this.document.value) {
      if (kind !== 'cleared' || previous.some((old) => old.db === db && old.kind === kind && old.atMs === atMs))
        continue;
      for (const windows of Object.values(this.#windows)) windows[db] = undefined;
    }
  }
}

function useOf(entry: MultiSlotUsageEntry | undefined): MultiSlotCommandExample | null {
  return entry === undefined ? null : { atMs: entry.atMs, example: entry.example };
}

/** Whether a recorded command would fail if the database were sharded, or the record may be incomplete. */
export function shardingMayBreakClients({ verdict }: DatabaseMultiSlotUsage): boolean {
  return verdict === 'fails' || verdict === 'unknown';
}
