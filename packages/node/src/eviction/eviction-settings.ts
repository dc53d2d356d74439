/**
 * A node's durable eviction settings: `maxmemory` and its policy, the budgets of individual databases, and their
 * eviction horizons. On a ring, the members merge their settings (`documents/shared-document-exchange.ts`).
 *
 * 1. The latest change of a setting wins. A command-line flag counts as a change only if it differs from the flag of
 *    the previous start, so a restart does not undo CONFIG SET. A setting that a command does not name keeps its value.
 * 2. The flags of a new data directory apply only if it creates a store or a ring. They get a timestamp that loses
 *    against every change, and against the flags of a founder that started earlier.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { stampFromWallMs } from '@torc/base/record/dot';
import type { Engine } from '@torc/storage/engine';
import { changeTimeMs } from '../documents/setting-entries.ts';
import { SharedDocument } from '../documents/shared-document.ts';
import { type Budget, type EvictionPolicy, NO_BUDGET } from './budget.ts';
import { type BudgetFlags, changedBudgetFlags, recordBudgetFlags } from './budget-flags.ts';
import { EVICTION_DOCUMENT, type EvictionEntry } from './settings-document.ts';

/**
 * An initial value gets this timestamp minus the current Unix time in seconds. It is therefore older than any real
 * change, and the value of the directory that was created first wins a merge.
 */
const INITIAL_BEFORE_MS = 10_000_000_000;

/** The settings of a database's first budget of its own, unless the change names others. */
const FIRST_CACHE: Budget = { maxBytes: 0, policy: 'allkeys-lru' };

export interface SettingsChange extends BudgetFlags {
  /** Gives databases their own budgets. With `undefined` as the budget, a database shares `maxmemory` again. */
  readonly caches?: readonly { readonly db: number; readonly budget: BudgetFlags | undefined }[];
}

export class EvictionSettings {
  /** Called when a budget or a policy has changed. */
  onChange: () => void = () => {};
  readonly document: SharedDocument<readonly EvictionEntry[]>;
  readonly #clock: Clock;
  readonly #initialMs: number;

  /** Throws a `DamageError` if the file is damaged. With `salvage`, it starts without settings instead. */
  constructor({ clock, disk }: { readonly clock: Clock; readonly disk: Disk }, salvage: boolean) {
    this.#clock = clock;
    this.#initialMs = Math.max(1, INITIAL_BEFORE_MS - Math.floor(clock.wallMs() / 1000));
    this.document = new SharedDocument(EVICTION_DOCUMENT, { disk, salvage });
    this.document.onChange = (previous) => {
      const valueBefore = (name: string): string => previous.find((entry) => entry.name === name)?.value ?? '';
      if (this.document.value.some(({ name, value }) => value !== valueBefore(name))) this.onChange();
    };
  }

  get isEmpty(): boolean {
    return this.document.value.length === 0;
  }

  /** The shared budget of all databases that have no budget of their own. */
  get maxmemory(): Budget {
    const policy = (this.#find('maxmemory-policy')?.value ?? NO_BUDGET.policy) as EvictionPolicy;
    return { maxBytes: Number(this.#find('maxmemory')?.value ?? 0), policy };
  }

  /** Returns the database's own budget, if it has one. */
  cacheOf(db: number): Budget | undefined {
    const [maxBytes, policy] = this.#find(`cache.${db}`)?.value.split(' ') ?? [];
    return policy === undefined ? undefined : { maxBytes: Number(maxBytes), policy: policy as EvictionPolicy };
  }

  budgetOf(db: number): Budget {
    return this.cacheOf(db) ?? this.maxmemory;
  }

  /** Returns the database's eviction horizon as a stamp, or 0 (`docs/internals/eviction.md#tombstones`). */
  horizonOf(db: number): number {
    return horizonIn(this.document.value, db);
  }

  /** Like `horizonOf`, but returns the horizon that is on disk, and so survives a crash. */
  durableHorizonOf(db: number): number {
    return horizonIn(this.document.durableValue, db);
  }

  /** Whether `change` would alter a setting. */
  differsFrom(change: SettingsChange): boolean {
    const current = this.maxmemory;
    const { maxBytes = current.maxBytes, policy = current.policy, caches = [] } = change;
    return maxBytes !== current.maxBytes || policy !== current.policy || this.#entriesOf({ caches }).length > 0;
  }

  /** Takes effect at once, and resolves when it is durable on this node. */
  change(change: SettingsChange): Promise<void> {
    return this.document.add(this.#withDefaults(this.#entriesOf(change)));
  }

  raiseHorizon(db: number, atMs: number): Promise<void> {
    return this.document.add([{ name: `horizon.${db}`, atMs: Math.max(0, Math.floor(atMs)), value: '' }]);
  }

  /** Applies the flags that differ from those of the last start. */
  async applyFlags(flags: BudgetFlags, engine: Pick<Engine, 'state' | 'setStates' | 'recovery'>): Promise<void> {
    if (engine.recovery.fresh) await this.applyInitialFlags(flags);
    else await this.change(changedBudgetFlags(flags, this.maxmemory, engine));
    recordBudgetFlags(flags, engine);
  }

  /** Applies the flags of a node that creates a store or a ring. */
  applyInitialFlags(flags: BudgetFlags): Promise<void> {
    return this.document.add((flags.maxBytes ?? flags.policy) === undefined ? [] : this.#initialEntriesOf(flags));
  }

  #find(name: EvictionEntry['name']): EvictionEntry | undefined {
    return this.document.value.find((entry) => entry.name === name);
  }

  /**
   * Returns an entry for `maxmemory` and its policy if the change names them, and for each database budget that it
   * alters.
   */
  #entriesOf({ maxBytes, policy, caches = [] }: SettingsChange): EvictionEntry[] {
    const entry = (name: EvictionEntry['name'], value: string | undefined): EvictionEntry[] => {
      const atMs = changeTimeMs(this.#find(name), this.#clock.wallMs());
      return value === undefined ? [] : [{ name, atMs, value }];
    };
    const cacheEntries = caches.flatMap(({ db, budget }) => {
      const current = this.cacheOf(db) ?? FIRST_CACHE;
      const value = budget && `${budget.maxBytes ?? current.maxBytes} ${budget.policy ?? current.policy}`;
      return entry(`cache.${db}`, value ?? 'off');
    });
    return [
      ...entry('maxmemory', maxBytes?.toString()),
      ...entry('maxmemory-policy', policy),
      ...cacheEntries.filter(({ name, value }) => value !== (this.#find(name)?.value ?? 'off')),
    ];
  }

  #initialEntriesOf({ maxBytes = NO_BUDGET.maxBytes, policy = NO_BUDGET.policy }: BudgetFlags): EvictionEntry[] {
    return [
      { name: 'maxmemory', atMs: this.#initialMs, value: String(maxBytes) },
      { name: 'maxmemory-policy', atMs: this.#initialMs, value: policy },
    ];
  }

  /**
   * Returns the entries, with explicit defaults for `maxmemory` and its policy if these are still unset. The flags of a
   * founder that starts later would otherwise fill the unset values for the whole ring.
   */
  #withDefaults(entries: readonly EvictionEntry[]): readonly EvictionEntry[] {
    if (entries.length === 0) return entries;
    const defaults = this.#initialEntriesOf({});
    const known = [...this.document.value, ...entries];
    return [...entries, ...defaults.filter(({ name }) => !known.some((entry) => entry.name === name))];
  }
}

function horizonIn(entries: readonly EvictionEntry[], db: number): number {
  const entry = entries.find(({ name }) => name === `horizon.${db}`);
  return entry === undefined ? 0 : stampFromWallMs(entry.atMs);
}
