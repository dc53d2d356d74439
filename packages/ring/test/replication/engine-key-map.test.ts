/** Tests the map with keys whose hashes collide. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { EngineKey } from '@torc/storage/key';
import { EngineKeyMap } from '../../src/replication/replica-store/engine-key-map.ts';

it('keeps colliding keys apart, whichever of them is deleted', () => {
  const keys = [0, 0, 1].map((db, at) => new EngineKey().pointAt(db, asciiBytes(at === 0 ? 'a' : 'b'), 0, 1));
  for (const deleted of keys) {
    const map = new EngineKeyMap<number>({ hashOf: () => 7 });
    for (const [at, key] of [...keys, ...keys].entries()) map.set(key, at);
    map.delete(deleted);
    map.delete(deleted);
    assert.deepEqual(
      keys.map((key) => map.get(key)),
      keys.map((key, at) => (key === deleted ? undefined : at + keys.length)),
    );
  }
});
