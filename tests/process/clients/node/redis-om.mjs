/** Redis OM's repositories on JSON and on hashes: written through one node, searched through another. */
import assert from 'node:assert/strict';
import { Client, Repository, Schema } from 'redis-om';

const clients = await Promise.all(
  process.argv.slice(2, 4).map((port) => new Client().open(`redis://127.0.0.1:${port}`)),
);
const fields = {
  title: { type: 'text' },
  genres: { type: 'string[]' },
  year: { type: 'number', sortable: true },
  isOwned: { type: 'boolean' },
  studio: { type: 'point' },
};

for (const dataStructure of ['JSON', 'HASH']) {
  const schema = new Schema(`album-${dataStructure}`, fields, { dataStructure });
  const [writer, reader] = clients.map((client) => new Repository(schema, client));
  await writer.createIndex();
  for (let n = 0; n < 25; n += 1) {
    const [title, genres] = n % 5 === 0 ? ['Burning bridges', ['rock', 'live']] : ['Quiet rivers', ['folk']];
    const studio = { longitude: n, latitude: 50 };
    await writer.save(String(n), { title, genres, year: 2000 + n, isOwned: n < 10, studio });
  }
  const years = async (search) => (await search.sortAscending('year').return.all()).map(({ year }) => year);
  assert.deepEqual(await years(reader.search().where('title').matches('burn').and('isOwned').true()), [2000, 2005]);
  assert.deepEqual(await years(reader.search().where('genres').contains('live').and('year').gt(2010)), [2015, 2020]);
  const nearby = (circle) => circle.origin(3, 50).radius(10).kilometers;
  assert.deepEqual(await years(reader.search().where('studio').inRadius(nearby)), [2003]);
  await writer.remove('3');
  assert.equal(await reader.search().return.count(), 24);
  await writer.dropIndex();
}

await Promise.all(clients.map((client) => client.close()));
console.log('done');
