/** A standalone node filters its memtables by the prefix of KEYS, and reuses a listing's cursor within a turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { flushMemtables, namesOf, openStore, sendNames } from './stores.ts';

test('listings with and without a prefix see every write, also among long runs of deleted keys', async () => {
  const [store, random] = [await openStore('standalone'), new SimRandom(1)];
  const { ask } = store;
  const [old, recent] = [namesOf('old:', 1500), namesOf('new:', 60)];
  await sendNames(ask, 'MSET', old, ' v');
  await flushMemtables(store);
  await sendNames(ask, 'DEL', old.slice(20));
  await flushMemtables(store);
  const live = new Set(old.slice(0, 20));
  for (let round = 0; round < 40; round += 1) {
    const [commands, expected]: [string[], unknown[]] = [[], []];
    for (let step = 0; step < 8; step += 1) {
      const [key, prefix] = [random.pick([...recent, ...old.slice(0, 30)]), random.pick(['old:', 'new:0001', ''])];
      const command = random.pick([
        `SET ${key} v`,
        `SET ${key} v`,
        `DEL ${key}`,
        `KEYS ${prefix}*`,
        'SCAN 0 COUNT 999',
      ]);
      if (command.startsWith('SET')) live.add(key);
      else if (command.startsWith('DEL')) live.delete(key);
      else expected[step] = [...live].filter((name) => command.startsWith('SCAN') || name.startsWith(prefix)).sort();
      commands.push(command);
    }
    for (const [step, reply] of (await ask(...commands)).entries()) {
      if (expected[step] === undefined) continue;
      const keys = commands[step]?.startsWith('SCAN') === true ? (reply as string[][])[1] : reply;
      assert.deepEqual((keys as string[]).toSorted(), expected[step], `round ${round}: ${commands[step]}`);
    }
  }
});
