/**
 * A node's durable record of the commands that would behave differently if their database were sharded
 * (`docs/internals/databases.md`). On a ring, the members merge their records (`multi-slot-usage-exchange.ts`).
 *
 * 1. The first use of each group (`usage-tally.ts`) is saved at once, but no reply waits for that.
 * 2. Later uses are counted in memory, and added to the saved counts within `COUNT_SAVE_INTERVAL_MS`. If two members
 *    add to a count at the same moment, one addition is lost. That is rare, because the database has one leader.
 * 3. Where commands cannot cross slots, `slower` uses are saved and reported as `fails`.
 * 4. If uses may have been missed, the database counts as unknown until an operator clears its record.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { runInBackground } from '@torc/storage/background-errors';
import type { Bucket } from '../bucket.ts';
import { SharedDocument } from '../documents/shared-document.ts';
import {
  type MultiSlotUsageEntryKind,
  MAX_EXAMPLE_COMMAND_CHARS,
  type MultiSlotUsageEntry,
  type UsageGroup,
  entryIdOf,
  usageDocumentOf,
} from './usage-document.ts';
import { type MultiSlotUse, type TalliedGroup, UsageTally } from './usage-tally.ts';

const USAGE_KINDS = ['fails', 'slower', 'loses-atomicity'] as const;
export type MultiSlotUsageKind = (typeof USAGE_KINDS)[number];

export interface MultiSlotCommandExample {
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  /** The command's name and some of its keys, as printable ASCII. It contains no values. */
  readonly example: string;
}

export interface AffectedCommand extends UsageGroup {
  readonly effect: MultiSlotUsageKind;
  /** The wall-clock time of a use within 10 s of the latest. */
  readonly atMs: number;
}

/** The effect that sharding would have on the programs that have used a database. The field names are public. */
export interface DatabaseMultiSlotUsage {
  /** The most serious finding, in the order `fails`, `unknown`, `slower`, `loses-atomicity` and `safe`. */
  readonly verdict: MultiSlotUsageKind | 'unknown' | 'safe';
  readonly fails: MultiSlotCommandExample | null;
  readonly slower: MultiSlotCommandExample | null;
  readonly losesAtomicity: MultiSlotCommandExample | null;
  /** Uses before this time may be missing from the record. */
  readonly unrecordedBeforeMs: number | null;
  /** Ordered like the verdicts, and then from the most frequent. */
  readonly commands: readonly AffectedCommand[];
}

export const COUNT_SAVE_INTERVAL_MS = 10_000;

export class MultiSlotUsageRecord {
  /** Called after this node has added an entry. */
  onChange: () => void = () => {};
  /** Whether this node runs with `--multi-over-slots refuse`. */
  refusesCrossSlot = false;
  readonly document: SharedDocument<readonly MultiSlotUsageEntry[]>;
  readonly #clock: Clock;
  readonly #buckets: readonly Bucket[];
  /** Indexed by database. */
  readonly #tallies: Record<MultiSlotUsageKind, (UsageTally | undefined)[]> = {
    fails: [],
    slower: [],
    'loses-atomicity': [],
  };
  #saveTimer: Timer | undefined;

  constructor({ clock, disk }: { readonly clock: Clock; readonly disk: Disk }, buckets: readonly Bucket[]) {
    this.#clock = clock;
    this.#buckets = buckets;
    this.document = new SharedDocument(usageDocumentOf(buckets.map(({ db }) => db)), { disk });
    this.document.onChange = (previous, source) => {
      this.#resetTalliesOfCleared(previous);
      if (source === 'here') this.onChange();
    };
  }

  of(db: number): DatabaseMultiSlotUsage {
    const saved = (kind: MultiSlotUsageEntryKind): MultiSlotUsageEntry | undefined => this.#find(db, kind);
    const canCrossSlots = this.#effectOf(db, 'slower') === 'slower';
    const fails = useOf(saved('fails') ?? (canCrossSlots ? undefined : saved('slower')));
    const slower = canCrossSlots ? useOf(saved('slower')) : null;
    const [losesAtomicity, unrecorded] = [useOf(saved('loses-atomicity')), saved('unrecorded')];
    const mildest = slower ? 'slower' : losesAtomicity ? 'loses-atomicity' : 'safe';
    return {
      verdict: fails ? 'fails' : unrecorded ? 'unknown' : mildest,
      fails,
      slower,
      losesAtomicity,
      unrecordedBeforeMs: unrecorded?.atMs ?? null,
      commands: USAGE_KINDS.flatMap((kind) => this.#commandsOf(db, kind)),
    };
  }

  note(db: number, kind: MultiSlotUsageKind, use: MultiSlotUse): void {
    const tally = (this.#tallies[kind][db] ??= new UsageTally(() => this.#clock.wallMs()));
    this.#saveSoon(tally.add(use));
  }

  /** Records that the database receives data from another store, where programs may have used it in any way. */
  noteForeignData(db: number): void {
    if (this.#find(db, 'unrecorded') === undefined) void runInBackground(this.#clock, this.markUnrecorded([db]));
  }

  /** Data whose uses are unknown stays so in another database. */
  noteTransfer({ from, to }: { readonly from: number; readonly to: number }): void {
    if (from !== to && this.#find(from, 'unrecorded') !== undefined) this.noteForeignData(to);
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

  /** Adds the uses that were only counted in memory to the document. Resolves when that is durable. */
  save(): Promise<void> {
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    const entries = USAGE_KINDS.flatMap((kind) =>
      this.#tallies[kind].flatMap((tally, db) => this.#entriesOf(db, this.#effectOf(db, kind), tally?.take() ?? [])),
    );
    return this.document.add(entries);
  }

  #effectOf(db: number, kind: MultiSlotUsageKind): MultiSlotUsageKind {
    if (kind !== 'slower') return kind;
    const hasSiblings = this.#buckets.some((bucket) => bucket.db === db && bucket.conflict === 'siblings');
    return hasSiblings || this.refusesCrossSlot ? 'fails' : kind;
  }

  #saveSoon(isUrgent: boolean): void {
    if (isUrgent) this.#saveInBackground();
    else this.#saveTimer ??= this.#clock.setTimer(COUNT_SAVE_INTERVAL_MS, () => this.#saveInBackground());
  }

  #saveInBackground(): void {
    void runInBackground(this.#clock, this.save());
  }

  #entriesOf(db: number, kind: MultiSlotUsageKind, groups: readonly TalliedGroup[]): MultiSlotUsageEntry[] {
    if (groups.length === 0) return [];
    const counts = new Map(this.#commandsOf(db, kind).map((group) => [entryIdOf({ db, kind, group }), group.count]));
    return groups.flatMap(({ atMs, example, ...group }) => {
      const entry = this.#newEntry(db, kind, atMs);
      const main = { ...entry, example: example.slice(0, MAX_EXAMPLE_COMMAND_CHARS) };
      const count = group.count + (counts.get(entryIdOf({ db, kind, group })) ?? 0);
      return [main, { ...entry, group: { ...group, count } }];
    });
  }

  #commandsOf(db: number, kind: MultiSlotUsageKind): AffectedCommand[] {
    const effect = this.#effectOf(db, kind);
    return this.document.value
      .filter((entry) => entry.db === db && entry.kind === kind)
      .flatMap(({ atMs, group }) => (group ? [{ effect, ...group, atMs }] : []))
      .sort((a, b) => b.count - a.count);
  }

  #find(db: number, kind: MultiSlotUsageEntryKind): MultiSlotUsageEntry | undefined {
    return this.document.value.find((entry) => entry.db === db && entry.kind === kind && entry.group === undefined);
  }

  #addOwn(databases: readonly number[], kind: MultiSlotUsageEntryKind): Promise<void> {
    return this.document.add(databases.map((db) => this.#newEntry(db, kind, this.#clock.wallMs())));
  }

  /** An entry is dated after the ones that it must replace or outlive, even if this node's clock is behind. */
  #newEntry(db: number, kind: MultiSlotUsageEntryKind, wallMs: number): MultiSlotUsageEntry {
    const known = this.document.value.filter((entry) => entry.db === db).map(({ atMs }) => atMs + 1);
    return { db, kind, atMs: Math.max(Math.floor(wallMs), 0, ...known), example: '' };
  }

  /** A clearing also discards the unsaved counts, and the next use is saved at once. */
  #resetTalliesOfCleared(previous: readonly MultiSlotUsageEntry[]): void {
    for (const { db, kind, atMs } of this.document.value) {
      if (kind !== 'cleared' || previous.some((old) => old.db === db && old.kind === kind && old.atMs === atMs))
        continue;
      for (const tallies of Object.values(this.#tallies)) tallies[db] = undefined;
    }
  }
}

function useOf(entry: MultiSlotUsageEntry | undefined): MultiSlotCommandExample | null {
  return entry === undefined ? null : { atMs: entry.atMs, example: entry.example };
}

/** Returns the verdict if it keeps a policy from sharding the database. Only an operator can accept that risk. */
export function obstacleToSharding({ verdict }: DatabaseMultiSlotUsage): 'fails' | 'unknown' | undefined {
  return verdict === 'fails' || verdict === 'unknown' ? verdict : undefined;
}

/** Removes keys and their prefixes, for a user who may not read all keys of the database. */
export function usageWithoutKeys(use: DatabaseMultiSlotUsage): DatabaseMultiSlotUsage {
  const { fails, slower, losesAtomicity, commands } = use;
  return {
    ...use,
    fails: fails && { ...fails, example: '' },
    slower: slower && { ...slower, example: '' },
    losesAtomicity: losesAtomicity && { ...losesAtomicity, example: '' },
    commands: commands.map((command) => ({ ...command, keyPrefixes: [] })),
  };
}
