/** Writes heads and pages to an engine, as patches where it allows them, and keeps a model of the records. */
import assert from 'node:assert/strict';
import { RecordPatchView } from '@torc/base/record/patch';
import type { TorcRecord } from '@torc/base/record/record';
import { LIST, COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import { SimRandom } from '@torc/sim/random';
import { seededRandomBytes, randomRecordPatch, makeCollectionRecord } from '@torc/testkit/patches';
import type { Engine } from '../../src/engine.ts';
import type { EngineOptions } from '../../src/options.ts';
import { RecordingListener, keyOf, put, readRecord, World } from './world.ts';

export const PATCHED_KEYS: readonly string[] = Array.from({ length: 6 }, (_, n) => `key ${n}`);

export type RecordModel = Map<string, TorcRecord | undefined>;

export class PatchScenario {
  readonly world: World;
  readonly events: RecordingListener = new RecordingListener();
  readonly random: SimRandom;
  model: RecordModel = new Map(PATCHED_KEYS.map((key) => [key, undefined]));
  engine!: Engine;
  patches = 0;
  #stamp = 1000;

  constructor(seed: number, world: World = new World({ seed })) {
    this.world = world;
    this.random = new SimRandom(seed);
  }

  async open(options: Partial<EngineOptions> = {}): Promise<this> {
    this.engine = await this.world.open({ segmentBytes: 3000, ...options }, this.events);
    return this;
  }

  change(count: number): void {
    for (let left = count; left > 0; left -= 1) this.changeKey(this.random.pick(PATCHED_KEYS));
  }

  changeKey(name: string): void {
    const { engine, random } = this;
    const key = keyOf(name);
    const base = this.model.get(name);
    const ref = engine.memtable.find(key);
    this.#stamp += 1;
    if (base === undefined || ref === 0 || this.#stamp % 29 === 0) {
      const record = makeCollectionRecord(
        random.pick([LIST, COLLECTION_PAGE_VALUE_TYPE] as const),
        this.#stamp,
        seededRandomBytes(random, random.below(200)),
      );
      put(engine, key, record);
      this.model.set(name, record);
      return;
    }
    const { patch, result } = randomRecordPatch(random, base, this.#stamp);
    assert.ok(engine.writer.patch(ref, new RecordPatchView().pointAt(patch, 0, patch.length)));
    this.model.set(name, result);
    this.patches += 1;
  }

  stored(): RecordModel {
    return new Map(PATCHED_KEYS.map((key) => [key, structuredClone(readRecord(this.engine, keyOf(key)))]));
  }

  check(when: string): void {
    assert.deepEqual(this.stored(), this.model, when);
  }
}
