/** Searches agree with a map of the documents, while tables come and go and term files are deleted and corrupted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimRandom } from '@torc/sim/random';
import { TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { IndexWorld } from './index-world.ts';

const SEEDS = 4;

/** A term file gets a segment for every few dozen rows. */
const OPTIONS = {
  ...TEST_NODE_OPTIONS,
  engine: { ...TEST_NODE_OPTIONS.engine, memoryBytes: 128 * 1024, tableBytes: 32 * 1024, blockBytes: 512, tierRuns: 2 },
};
const WORDS = ['ant', 'anvil', 'bee', 'cow', 'x'.repeat(200), `${'x'.repeat(200)}y`];

interface Document {
  readonly tag: string;
  readonly n: number;
  readonly text: string;
}

function drawQuery(random: SimRandom): [string, (document: Document) => boolean] {
  const [tag, word, min] = [`t${random.below(8)}`, random.pick(WORDS), random.below(400) - 200];
  const has = ({ text }: Document): boolean => text.split(' ').includes(word);
  return random.pick<[string, (document: Document) => boolean]>([
    [`@tag:{${tag}}`, (one) => one.tag === tag],
    [`@n:[${min} ${min + 30}]`, ({ n }) => n >= min && n <= min + 30],
    [`@n:[(${min} +inf] @tag:{${tag}} ${word}`, (one) => one.n > min && one.tag === tag && has(one)],
    [`(@tag:{${tag}}) | (${word})`, (one) => one.tag === tag || has(one)],
    [`an* -@tag:{${tag}}`, (one) => one.text.includes('an') && one.tag !== tag],
    ['*vi*', ({ text }) => text.includes('anvil')],
  ]);
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`every search finds exactly the matching documents: seed ${seed}`, async () => {
    const world = new IndexWorld(seed);
    const random = world.random.fork('model');
    const model = new Map<string, Document>();
    const counts = { 'search: lists read': 0, 'search: rows scanned': 0 };
    const write = (): void => {
      const key = `d${random.chance(0.3) ? '{tag}' : ''}${random.below(300)}`;
      const text = `${random.pick(WORDS)} ${random.pick(WORDS)}`;
      if (random.chance(0.15)) model.delete(key);
      else model.set(key, { tag: `t${random.below(8)}`, n: random.below(400) - 200, text });
      world.put(key, model.get(key));
    };
    await world.open(OPTIONS, 0.1);
    for (let n = 0; n < 200; n += 1) write();
    await world.createIndex();
    for (let round = 0; round < 4; round += 1) {
      for (let step = 0; step < 30; step += 1) {
        for (let left = random.pick([1, 5, 60]); left > 0; left -= 1) write();
        const [query, matches] = drawQuery(random);
        const expected = [...model].flatMap(([key, document]) => (matches(document) ? key : []));
        assert.deepEqual(await world.find(query), expected.sort(), query);
        if (random.chance(0.15)) await world.flush();
      }
      for (const name of Object.keys(counts) as (keyof typeof counts)[])
        counts[name] += world.probe?.counts.get(name) ?? 0;
      await world.scheduler.settle(world.node.close());
      for (const path of world.filesOf('terms')) {
        const sizeBytes = world.disk.inspect().find((file) => file.path === path)?.sizeBytes ?? 1;
        if (random.chance(0.4)) world.disk.remove(path);
        else if (random.chance(0.5)) world.disk.flipBit(path, random.below(sizeBytes), 0);
      }
      await world.open(OPTIONS, 0.1);
    }
    assert.ok(counts['search: lists read'] > 60 && counts['search: rows scanned'] > 0, JSON.stringify(counts));
  });
}
