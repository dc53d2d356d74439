/** Compares a write set that drops its replaced writes with a model, under nested savepoints. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteSpan } from '@torc/collections/pages/span';
import { EMPTY_LIST_TEMPLATE, pushElement } from '@torc/collections/types/list';
import { SimRandom } from '@torc/sim/random';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import type { Keyspace } from '../../src/store/keyspace.ts';
import { KeyReadResultView, ValueVersionToWrite } from '../../src/store/views.ts';

const KEY_COUNT = 40;
const LIST = asBytes('list');
const ROLLED_BACK = new Error('rolled back');

interface Model {
  /** Each string repeats one byte. */
  readonly strings: (readonly [byte: number, length: number] | undefined)[];
  listLength: number;
}

function contentsOf(keyspace: Keyspace): Model {
  const view = new KeyReadResultView();
  const strings = Array.from({ length: KEY_COUNT }, (_, n) => {
    if (!keyspace.read(0, Uint8Array.of(n), 0, 1, view)) return undefined;
    assert.equal(view.bytes[view.valueStart], view.bytes[view.valueEnd - 1]);
    return [view.bytes[view.valueStart] as number, view.valueEnd - view.valueStart] as const;
  });
  return { strings, listLength: keyspace.openCollection(0, LIST, 0, LIST.length, view)?.tree(0).count ?? 0 };
}

test('dropping replaced writes changes neither the contents nor what a savepoint restores', async () => {
  const { keyspace } = await new NodeWorld().open();
  const random = new SimRandom('replaced writes');
  let model = contentsOf(keyspace);
  let drops = 0;
  const change = (): void => {
    const n = random.below(random.pick([2, KEY_COUNT]));
    const next = new ValueVersionToWrite();
    if (random.chance(0.2)) {
      const list =
        keyspace.openCollection(0, LIST, 0, LIST.length, new KeyReadResultView()) ??
        keyspace.newCollection(0, LIST, 0, LIST.length, EMPTY_LIST_TEMPLATE);
      pushElement(list, 'right', ByteSpan.of(new Uint8Array(100)));
      model.listLength += 1;
      return;
    }
    const value = random.chance(0.1)
      ? undefined
      : ([random.below(256), 1 + random.below(n < 2 ? 400_000 : 50)] as const);
    if (value === undefined) next.deletion();
    else next.value(new Uint8Array(value[1]).fill(value[0]), 0, value[1], 0);
    keyspace.write(0, Uint8Array.of(n), 0, 1, next);
    model.strings[n] = value;
  };
  const transact = (depth: number): void => {
    const before = structuredClone(model);
    const work = (): void => {
      const { savepoint } = keyspace;
      for (let [steps, keptBytes] = [20, 0]; steps > 0; steps -= 1) {
        if (depth < 2 && random.chance(0.15)) transact(depth + 1);
        else change();
        const { pendingBytes } = keyspace;
        keptBytes = keyspace.dropReplacedWrites(savepoint, keptBytes);
        if (keyspace.pendingBytes < pendingBytes) drops += 1;
      }
      if (random.chance(0.3)) throw ROLLED_BACK;
    };
    try {
      keyspace.atomically(work);
    } catch (error) {
      if (error !== ROLLED_BACK) throw error;
      model = before;
    }
    assert.deepEqual(contentsOf(keyspace), model);
  };
  for (let round = 0; round < 8; round += 1) transact(0);
  assert.ok(drops > 20, `only ${drops} drops`);
});
