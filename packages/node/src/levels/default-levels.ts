/**
 * The default consistency levels, used when neither the call nor the connection sets one: the database's, or else this
 * node's, or else `quorum`. A database with siblings exists to take concurrent writes, so its last resort is `sloppy`.
 * The databases' levels are a shared document (`docs/internals/formats/levels.md`).
 *
 * Only the node that a client is connected to applies them. A forwarded command carries its level.
 */
import {
  type Level,
  levelText,
  MAX_REPLICAS,
  minReplicasFor,
  NAMED_LEVELS,
  parseLevel,
} from '@torc/base/consistency-level';
import type { Clock } from '@torc/base/ports/clock';
import type { EnginePorts } from '@torc/storage/engine-parts';
import type { Bucket } from '../bucket.ts';
import { changeTimeMs, type SettingEntry, settingsDocumentOf } from '../documents/setting-entries.ts';
import { type DocumentDefinition, SharedDocument } from '../documents/shared-document.ts';

const ACCESSES = ['read', 'write'] as const;

type Access = (typeof ACCESSES)[number];

export type Levels = Readonly<Record<Access, Level>>;

/** An omitted level stays as it is, and `default` removes one. */
export type LevelsChange = Partial<Record<Access, Level | 'default'>>;

/** A setting, described for an operator, and the number of replicas that its level needs. */
export interface ReplicaRequirement {
  readonly setting: string;
  readonly count: number;
}

const QUORUM_LEVELS: Levels = { read: 'quorum', write: 'quorum' };
export const SLOPPY_LEVELS: Levels = { read: 'sloppy', write: 'sloppy' };

const VALUES = ['default', ...NAMED_LEVELS, ...Array.from({ length: MAX_REPLICAS }, (_, at) => at + 1)];
const ENTRY_LINE = new RegExp(`^(?:read|write)\\.\\d{1,5} \\d{1,15} (?:${VALUES.join('|')})$`);

export const LEVELS_DOCUMENT: DocumentDefinition<readonly SettingEntry[]> = {
  ...settingsDocumentOf({
    name: 'levels',
    title: 'the default levels',
    entryLine: ENTRY_LINE,
    versionOf: (entries) => (hasSloppy(entries) ? 2 : 1),
  }),
  formatVersion: 2,
  // Ignoring a damaged file would reset the levels, so a database could get weaker ones from the flags.
  onDamage: 'refuse-unless-salvage',
  peerChanges: 'at-once',
};

interface DefaultLevelsOptions {
  readonly buckets: readonly Bucket[];
  readonly levels?: Partial<Levels> | undefined;
  readonly engine: { readonly salvage: boolean };
}

export class DefaultLevels {
  readonly document: SharedDocument<readonly SettingEntry[]>;
  /** The levels of a database that has neither levels of its own nor siblings. */
  readonly ofNode: Levels;
  readonly #clock: Clock;
  readonly #buckets: readonly Bucket[];
  readonly #ofFlags: Partial<Levels>;
  /** Caches the results of `of` by database number, because every command on a ring calls it. */
  readonly #effective: Levels[] = [];

  /** Throws a `DamageError` if the file is damaged. With `salvage`, it starts without the databases' levels instead. */
  constructor({ clock, disk, probe }: Pick<EnginePorts, 'clock' | 'disk' | 'probe'>, options: DefaultLevelsOptions) {
    this.#clock = clock;
    this.#buckets = options.buckets;
    this.#ofFlags = options.levels ?? {};
    this.ofNode = { ...(probe.planted('sloppy-by-default') ? SLOPPY_LEVELS : QUORUM_LEVELS), ...this.#ofFlags };
    this.document = new SharedDocument(LEVELS_DOCUMENT, { disk, salvage: options.engine.salvage });
    this.document.onChange = () => this.#refresh();
    this.#refresh();
  }

  /** Returns the levels that apply to a database on this node. */
  of(db: number): Levels {
    return this.#effective[db] ?? this.ofNode;
  }

  /** Returns the levels that have been set for a database. */
  ofDatabase(db: number): Partial<Levels> {
    const levels: Partial<Record<Access, Level>> = {};
    for (const access of ACCESSES) {
      const value = this.#find(`${access}.${db}`)?.value ?? 'default';
      if (value !== 'default') levels[access] = parseLevel(value);
    }
    return levels;
  }

  /** The requirements of the levels that have been set for databases. */
  get requirements(): ReplicaRequirement[] {
    return this.#buckets.flatMap(({ db }) =>
      requirementsOf(this.ofDatabase(db)).map(({ setting, count }) => ({
        setting: `${setting} of database ${db}`,
        count,
      })),
    );
  }

  /** Takes effect when it is durable on this node. Rejects with a `DiskError`. */
  change(databases: readonly number[], change: LevelsChange): Promise<void> {
    const entriesOf = (db: number): SettingEntry[] =>
      Object.entries(change).map(([access, level]) => {
        const name = `${access}.${db}`;
        return { name, atMs: changeTimeMs(this.#find(name), this.#clock.wallMs()), value: String(level) };
      });
    return this.document.commit((entries) => LEVELS_DOCUMENT.merge(entries, databases.flatMap(entriesOf)));
  }

  #find(name: string): SettingEntry | undefined {
    return this.document.value.find((entry) => entry.name === name);
  }

  #refresh(): void {
    for (const { db, conflict } of this.#buckets) {
      const defaults = conflict === 'siblings' ? { ...SLOPPY_LEVELS, ...this.#ofFlags } : this.ofNode;
      this.#effective[db] = { ...defaults, ...this.ofDatabase(db) };
    }
  }
}

function hasSloppy(entries: readonly SettingEntry[]): boolean {
  return entries.some(({ value }) => value === 'sloppy');
}

export function requirementsOf(levels: LevelsChange): ReplicaRequirement[] {
  return Object.entries(levels).flatMap(([access, level]) =>
    level === 'default' ? [] : [{ setting: `the ${access} level ${levelText(level)}`, count: minReplicasFor(level) }],
  );
}

/** Describes the first requirement that needs more than `replicaCount` replicas, if there is one. */
export function unmetRequirement(
  requirements: readonly ReplicaRequirement[],
  replicaCount: number,
): string | undefined {
  const unmet = requirements.find(({ count }) => count > replicaCount);
  return unmet && `${unmet.setting} needs ${unmet.count} replicas`;
}
