/** Tests which checkpoints created by SAVE are kept. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CheckpointSaver } from '../src/directory/checkpoint-saver.ts';

test('a SAVE that fails removes its partial checkpoint, and keeps the last complete one', async () => {
  const names = new Set(['save-1']);
  const saves = new CheckpointSaver({
    writes: () => 0,
    findRedisFiles: () => [],
    onFailure() {},
    checkpoint(name) {
      names.add(name);
      return Promise.reject(new Error('no space for its manifest'));
    },
    list: () => Promise.resolve([...names]),
    remove: (name) => Promise.resolve(void names.delete(name)),
    wallMs: () => 1000,
  });
  for (const _ of [1, 2]) await assert.rejects(saves.save(), /no space for its manifest/);
  assert.deepEqual([...names], ['save-1']);
});

test('deleting the checkpoints spares a running save, and checkpoints that an operator has renamed', async () => {
  const names = new Set(['save-1', 'monday']);
  const saves: CheckpointSaver = new CheckpointSaver({
    writes: () => 0,
    findRedisFiles: () => [],
    onFailure() {},
    async checkpoint(name) {
      names.add(name);
      await saves.deleteAll();
      assert.deepEqual([...names], ['monday', name]);
    },
    list: () => Promise.resolve([...names]),
    remove: (name) => Promise.resolve(void names.delete(name)),
    wallMs: () => 1000,
  });
  await saves.save();
  await saves.deleteAll();
  assert.deepEqual([...names], ['monday']);
});
