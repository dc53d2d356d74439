/** Keyv's bulk calls, which are one MULTI over many slots: written through one node, read through another. */
import assert from 'node:assert/strict';
import KeyvRedis from '@keyv/redis';
import Keyv from 'keyv';

const errors = [];
const [writer, reader] = process.argv.slice(2, 4).map((port) => {
  const keyv = new Keyv({ store: new KeyvRedis(`redis://127.0.0.1:${port}`), namespace: 'keyv' });
  keyv.on('error', (error) => errors.push(error));
  return keyv;
});

const entries = Array.from({ length: 3000 }, (_, n) => ({
  key: `k${n}`,
  value: { n },
  ttl: n % 2 ? 600_000 : undefined,
}));
const keys = entries.map(({ key }) => key);

assert.deepEqual(await writer.setMany(entries), Array(keys.length).fill(true));
assert.deepEqual(
  await reader.getMany(keys),
  entries.map(({ value }) => value),
);
await writer.deleteMany(keys.slice(50));
assert.deepEqual(
  await reader.hasMany(keys),
  keys.map((_, n) => n < 50),
);
await writer.clear();
assert.deepEqual(await reader.hasMany(keys), Array(keys.length).fill(false));
assert.deepEqual(errors, []);
await Promise.all([writer.disconnect(), reader.disconnect()]);
console.log('done');
