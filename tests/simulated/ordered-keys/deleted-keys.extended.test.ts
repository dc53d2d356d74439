/** Listings remember the deleted keys that they have skipped (`docs/internals/scan.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordWalk } from '@torc/node/store/record-walk';
import { StoredKeyReader } from '@torc/node/store/stored-key-reader';
import { SimRandom } from '@torc/sim/random';
import { NameCursor } from '@torc/storage/key-index/name-cursor';
import type { Pipeline } from '@torc/testkit/sim-ring';
import { flushMemtables, inScript, LAYOUTS, namesOf, openStore, rangeKeys, scanPages, sendNames } from './stores.ts';

const LISTINGS: Readonly<Record<string, (ask: Pipeline, prefix: string) => Promise<string[]>>> = {
  range: (ask, prefix) => rangeKeys(ask, prefix),
  reverse: (ask, prefix) => rangeKeys(ask, prefix, 'REV'),
  keys: async (ask, prefix) => (await ask(`KEYS ${prefix}*`))[0] as string[],
  scan: async (ask, prefix) => (await scanPages(ask, `SCAN # MATCH ?${prefix.slice(1)}* COUNT 100`)).flat(),
  script: async (ask, prefix) => (await ask(inScript(`KEYS ${prefix}*`)))[0] as string[],
};

for (const layout of LAYOUTS) {
  test(`a repeated listing does not visit deleted or expired keys again: ${layout}`, async (t) => {
    const store = await openStore(layout);
    const { ask } = store;
    const [plainNames, tagged] = [namesOf('job:', 6000), namesOf('{q}:', 6000)];
    await sendNames(ask, 'MSET', [...plainNames, ...tagged], ' v');
    await flushMemtables(store);
    await sendNames(ask, 'DEL', plainNames.toSpliced(5000, 2));
    await ask(...tagged.toSpliced(5000, 2).map((name) => `PEXPIRE ${name} 10`));
    await store.scheduler.runFor(2000);
    const checkAll = async (onDone = (_: string): void => {}): Promise<void> => {
      for (const prefix of ['job:', '{q}:']) {
        for (const [name, list] of Object.entries(LISTINGS)) {
          assert.deepEqual((await list(ask, prefix)).sort(), [`${prefix}05000`, `${prefix}05001`], name);
          onDone(`${name} of ${prefix}`);
        }
      }
    };
    await checkAll();
    await checkAll();
    const records = t.mock.method(RecordWalk.prototype, 'nextNow').mock;
    const names = t.mock.method(NameCursor.prototype, 'next').mock;
    const batches = t.mock.method(StoredKeyReader.prototype, 'next').mock;
    await checkAll((listing) => {
      const count = records.callCount() + names.callCount() + 512 * batches.callCount();
      assert.ok(count < 3000, `${listing} took ${count} steps`);
      for (const mock of [records, names, batches]) mock.resetCalls();
    });
  });

  test(`a key that is written among skipped ones is listed, also during another listing: ${layout}`, async () => {
    const store = await openStore(layout);
    const { ask } = store;
    const random = new SimRandom(layout);
    const names = [...namesOf('job:', 1500), ...namesOf('{q}:', 1500)];
    const live = new Set<string>();
    await sendNames(ask, 'MSET', names, ' v');
    await sendNames(ask, 'DEL', names);
    for (let round = 0; round < 12; round += 1) {
      const added = [random.pick(names), random.pick(names), random.pick(names)];
      const { scheduler, nodes } = store;
      // The paused walks have found deleted keys on both sides of the new ones, and remember that when they end.
      let resume = (_: boolean): void => {};
      const pause = new Promise<boolean>((resolve) => (resume = resolve));
      const all = { from: 0, to: 0xffffffff, maxKeys: Infinity };
      const walks = nodes.map(async (node) => node.keys(0, all, () => pause));
      await ask(...added.map((name, at) => (at === 0 ? `SADD ${name} member` : `SET ${name} v`)));
      for (const name of added) live.add(name);
      resume(false);
      await scheduler.settle(Promise.all(walks));
      if (round % 4 === 3) await flushMemtables(store);
      for (const prefix of ['job:', '{q}:']) {
        const expected = [...live].filter((name) => name.startsWith(prefix)).sort();
        for (const [name, list] of Object.entries(LISTINGS))
          assert.deepEqual((await list(ask, prefix)).sort(), expected, `${name} in round ${round}`);
      }
      const removed = [...live].slice(1);
      await sendNames(ask, 'DEL', removed);
      for (const name of removed) live.delete(name);
    }
  });
}
