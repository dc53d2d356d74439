/** Implements `torc db`: lists the databases, and changes their layout. The field names are public. */
import type { Clock } from '@torc/base/ports/clock';
import {
  closureOf,
  hasUnshardedClass,
  type Layout,
  layoutOf,
  unshardedDatabases,
} from '@torc/cluster/topology/database-layout';
import { classOf, type Bucket } from '@torc/cluster/topology/topology';
import type { DatabaseReport } from '../databases/database-survey.ts';
import { storedDatabase } from '../databases/stored-databases.ts';
import type { DatabaseUse } from '../databases/use-record.ts';
import type { Member } from '../member.ts';
import type { TorcNode } from '../node.ts';
import { type Refused, refusing } from './change-results.ts';
import type { GrowthApi } from './growth-api.ts';
import { LayoutChange } from './layout-change.ts';

export { LAYOUTS, type Layout } from '@torc/cluster/topology/database-layout';
export { classIndexOf, indexInClass } from '@torc/cluster/ring/partition-number';
export { UNSHARDED_CLASS } from '@torc/cluster/topology/topology';

export interface DatabaseStatus {
  readonly db: number;
  readonly name: string;
  readonly layout: Layout;
  /** Whether the database rejects commands, because a change of its layout has not finished. */
  readonly isClosed: boolean;
  /**
   * The keys and table bytes of one copy of the database. They are estimated from the members that answered, and are
   * null if none of its replicas did.
   */
  readonly keys: number | null;
  readonly bytes: number | null;
  /** The member that leads an unsharded database, if known. Null for a sharded one, which has many leaders. */
  readonly leader: string | null;
  /** How sharding would affect the programs that use the database. Null if it is sharded; absent before release 0.3. */
  readonly use?: DatabaseUse | null;
}

/** The part of a member's status that concerns the layout of databases. */
export interface LayoutStatus {
  readonly closed: readonly number[];
  /** The unsharded databases, with their size on this member. */
  readonly unsharded: readonly { readonly db: number; readonly bytes: number }[];
  readonly freeBytes: number | null;
  /** The key accesses per second of this member's clients, for each database that has any. Absent before 0.3. */
  readonly accesses?: readonly { readonly db: number; readonly perSecond: number }[];
}

const BUSY: Refused = { refused: 'unavailable', message: 'another layout change is running: try again' };

export class DatabaseApi {
  readonly #member: Member;
  readonly #growth: GrowthApi;
  readonly #clock: Clock;
  #isChanging = false;

  constructor(member: Member, growth: GrowthApi, clock: Clock) {
    this.#member = member;
    this.#growth = growth;
    this.#clock = clock;
  }

  /** Whether no database of this ring is, or ever was, unsharded. */
  get isAlwaysSharded(): boolean {
    return !hasUnshardedClass(this.#member.ring.topology);
  }

  async list(): Promise<DatabaseStatus[]> {
    const answers = [...(await this.#member.databases.collect())];
    const reports = new Map(
      answers.flatMap(([actor, one]) => (typeof one === 'string' ? [] : [[actor, one] as const])),
    );
    return this.#member.ring.topology.buckets.map((bucket) => this.#statusOf(bucket, reports));
  }

  /** Resolves to the new list once all members use the layout. */
  setLayout(databases: readonly number[], layout: Layout): Promise<DatabaseStatus[] | Refused> {
    if (this.#isChanging) return Promise.resolve(BUSY);
    this.#isChanging = true;
    return refusing(async () => {
      await new LayoutChange(this.#member, this.#growth, this.#clock, databases, layout).run();
      return this.list();
    }).finally(() => {
      this.#isChanging = false;
    });
  }

  #statusOf({ db, name, placementClass }: Bucket, reports: ReadonlyMap<number, DatabaseReport>): DatabaseStatus {
    const { ring, router } = this.#member;
    const { topology } = ring;
    const layout = layoutOf(topology, db);
    const ofClass = classOf(topology, placementClass).placements;
    const placements = layout === 'unsharded' ? ofClass.slice(db, db + 1) : ofClass;
    const holders = placements.flatMap(({ replicas }) => replicas.filter(({ actor }) => reports.has(actor)));
    const copies = holders.filter(({ rebuilding }) => !rebuilding).length / placements.length;
    const stored = [...reports.values()].flatMap((report) => report.stored.filter((one) => one.db === db));
    const perCopy = (figure: 'keys' | 'bytes'): number | null =>
      copies === 0 ? null : Math.round(stored.reduce((sum, one) => sum + one[figure], 0) / copies);
    const partition = layout === 'unsharded' ? router.partitionAt(db, 0) : undefined;
    const leader = partition === undefined ? undefined : router.routes.to(partition);
    return {
      db,
      name,
      layout,
      isClosed: closureOf(topology)?.databases.includes(db) === true,
      keys: perCopy('keys'),
      bytes: perCopy('bytes'),
      leader: leader === undefined ? null : ring.nameOf(leader),
      use: layout === 'unsharded' ? this.#member.node.uses.of(db) : null,
    };
  }
}

export function layoutStatus({ databases, heat, node, ring: { topology } }: Member): LayoutStatus {
  return {
    closed: closureOf(topology)?.databases ?? [],
    unsharded: unshardedDatabases(topology).map((db) => ({ db, bytes: storedDatabase(node.engine, db).bytes })),
    freeBytes: databases.freeBytes ?? null,
    accesses: heat.survey.databaseAccesses(),
  };
}

/** The recorded uses of the unsharded databases, as far as this node knows them. */
export function unshardedUses({ buckets, member, uses }: TorcNode): Map<number, DatabaseUse> {
  const databases = member === undefined ? buckets.map(({ db }) => db) : unshardedDatabases(member.ring.topology);
  return new Map(databases.map((db) => [db, uses.of(db)]));
}

/** Lists the databases of a standalone node. All are unsharded, because one node runs every command. */
export function standaloneDatabases({ buckets, engine, uses }: TorcNode): DatabaseStatus[] {
  return buckets.map(({ db, name }) => {
    const { keys, bytes } = storedDatabase(engine, db);
    return { db, name, layout: 'unsharded', isClosed: false, keys, bytes, leader: null, use: uses.of(db) };
  });
}
