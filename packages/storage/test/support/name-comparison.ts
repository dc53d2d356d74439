/** Compares an engine's ranges of names with its model, and deletes or corrupts name files at random. */
import assert from 'node:assert/strict';
import { latin1Bytes } from '@torc/base/bytes';
import { slotOf } from '@torc/base/position';
import { encodeRecord, RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import type { SimRandom } from '@torc/sim/random';
import { listStoredNames } from '@torc/sim/runs/name-listing';
import { isAbsent } from '../../src/absent-record.ts';
import type { Engine } from '../../src/engine.ts';
import { includesPosition, type NameScope } from '../../src/key-index/name-range.ts';
import { nameFilesIn } from '../../src/sstable/names.ts';
import type { EngineModel, ModelKey } from './engine-model.ts';
import { keyOf, type World } from './world.ts';

const DATABASES = [0, 1];
const LAST_POSITION = 0xffffffff;
const ALL_SLOTS = { first: 0, last: slotOf(LAST_POSITION) };

const positionOf = ({ name }: ModelKey): number => keyOf(name).position;

export class NameComparison {
  readonly #world: World;
  readonly #model: EngineModel;
  readonly #random: SimRandom;

  constructor(world: World, model: EngineModel, random: SimRandom) {
    this.#world = world;
    this.#model = model;
    this.#random = random;
  }

  start(engine: Engine): void {
    for (const db of DATABASES) engine.parts.keyIndex.start(db);
  }

  /** Returns false if a file was missing. */
  async compare(engine: Engine): Promise<boolean> {
    const random = this.#random;
    if (random.chance(0.05)) this.#corruptFile(engine);
    const scope = this.#drawScope();
    const bound = (): string => random.pick(this.#model.keys).name.slice(0, random.pick([0, 1, 5, 400, 400]));
    const [from, to] = [random.chance(0.5) ? '' : bound(), random.chance(0.5) ? undefined : bound()];
    const isReverse = random.chance(0.5);
    engine.commitNow();
    // The record cache may hold a purged tombstone, which a read would find but a snapshot would not.
    engine.parts.records.clear();
    this.#model.agreeOnAll(engine);
    this.#compareCounts(engine, scope.db);
    const expected = [...this.#model.records]
      .filter(([key]) => key.bucket === scope.db && includesPosition(scope, positionOf(key)))
      .filter(([{ name }]) => name >= from && (to === undefined || name < to))
      .map(([{ name }, record]) => ({ name, header: encodeRecord(record).slice(0, RECORD_HEADER_BYTES) }))
      .sort((a, b) => (a.name < b.name === isReverse ? 1 : -1));
    const range = { from: latin1Bytes(from), to: to === undefined ? to : latin1Bytes(to), isReverse };
    const listed = await this.#world.scheduler.settle(listStoredNames(engine, scope, range));
    if (listed !== undefined)
      assert.deepEqual(
        listed.filter(({ header }) => !isAbsent(header, 0)),
        expected,
      );
    return listed !== undefined;
  }

  /** On a disk with room, the missing files must appear. */
  async compareOnceBuilt(engine: Engine): Promise<void> {
    if (Number.isFinite(this.#world.disk.capacityBytes)) return;
    for (let tries = 0; !(await this.compare(engine)); tries += 1) {
      assert.ok(tries < 50, JSON.stringify(engine.parts.keyIndex.status()));
      await this.#world.scheduler.runFor(200);
    }
  }

  /** Call while no engine is open. */
  deleteFiles(): void {
    for (const { path } of this.#files()) if (this.#random.chance(0.2)) this.#world.disk.remove(path);
  }

  /** Takes the census from the model, so that only the engine's upkeep of the counts is compared. */
  #compareCounts(engine: Engine, db: number): void {
    const database = engine.parts.slotCounts.of(db);
    const expected = new Int32Array(database.counts.length);
    for (const [key, { siblings }] of this.#model.records)
      if (key.bucket === db && siblings[0]?.tombstone !== true) (expected[slotOf(positionOf(key))] as number) += 1;
    for (const slots of database.unknownWithin(ALL_SLOTS)) {
      database.beginCensus(slots);
      database.counts.set(expected.subarray(slots.first, slots.last + 1), slots.first);
      database.endCensus(slots);
    }
    assert.deepEqual(database.counts, expected);
  }

  #drawScope(): NameScope {
    const random = this.#random;
    const db = random.pick(DATABASES);
    const tagged = keyOf('{t}').position;
    const [low, high] = [random.below(2 ** 31), 2 ** 31 + random.below(2 ** 31)];
    const all = [{ from: 0, to: LAST_POSITION }];
    const ends = [
      { from: 0, to: low },
      { from: high, to: LAST_POSITION },
    ];
    return { db, positions: random.pick([all, all, ends, [{ from: tagged, to: tagged }]]) };
  }

  #corruptFile(engine: Engine): void {
    const files = this.#files().filter(({ sizeBytes }) => sizeBytes > 0);
    if (files.length === 0) return;
    const { path, sizeBytes } = this.#random.pick(files);
    this.#world.disk.flipBit(path, this.#random.below(Math.ceil(sizeBytes / 2)), this.#random.below(8));
    const { cache } = engine.parts;
    const { limitBytes } = cache;
    for (const bytes of [0, limitBytes]) cache.resize(bytes);
  }

  #files(): readonly { readonly path: string; readonly sizeBytes: number }[] {
    return this.#world.disk.inspect().filter(({ path }) => nameFilesIn([path]).length > 0);
  }
}
