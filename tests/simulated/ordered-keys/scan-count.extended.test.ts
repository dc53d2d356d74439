/** SCAN and its relatives follow COUNT in both directions (`docs/internals/scan.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inScript, LAYOUTS, namesOf, openStore, scanPages, sendNames } from './stores.ts';

function assertPages(pages: readonly string[][], expected: readonly string[], maxKeys: number): void {
  assert.deepEqual(pages.flat().sort(), expected);
  const largest = Math.max(...pages.map((page) => page.length));
  assert.ok(largest <= maxKeys, `a page has ${largest} keys`);
}

for (const layout of LAYOUTS) {
  test(`a page has about COUNT keys, with the key index and in a hash tag: ${layout}`, async () => {
    const { ask } = await openStore(layout);
    const [few, many, tagged] = [namesOf('few:', 300), namesOf('many:', 3000), namesOf('{t}:', 1500)];
    await sendNames(ask, 'MSET', [...few, ...many, ...tagged], ' v');
    await ask('TORC.RANGE few');
    for (const wrap of [String, inScript, (words: string) => `TORC.${words}`]) {
      assertPages(await scanPages(ask, wrap('SCAN # MATCH many:* COUNT 500')), many, 570);
      assertPages(await scanPages(ask, wrap('SCAN # MATCH {t}:* COUNT 100')), tagged, 100);
    }
    // A scan of all keys would take 240 pages.
    const indexed = await scanPages(ask, 'SCAN # MATCH few:* COUNT 20');
    assertPages(indexed, few, 20);
    assert.ok(indexed.length <= 17, `${indexed.length} pages`);
    assert.equal((await scanPages(ask, 'SCAN # MATCH few:* COUNT 300')).length, 1);

    for (const pattern of ['few:*', '{t}:*']) {
      const [[cursor]] = (await ask(`SCAN 0 MATCH ${pattern}`)) as [[string]];
      assert.ok(Number(cursor) > 0 && Number(cursor) < 2 ** 31, cursor);
    }
  });

  test(`a COUNT above the number of keys returns all matches at once: ${layout}`, async () => {
    const { ask } = await openStore(layout);
    const [hits, tagged] = [namesOf('hit:', 10_100), namesOf('{t}:', 5000)];
    await sendNames(ask, 'MSET', [...hits, ...tagged], ' v');
    const check = async (command: string, expected: readonly string[]): Promise<void> => {
      const pages = await scanPages(ask, command);
      assert.deepEqual([pages.length, pages.flat().sort()], [1, expected], command);
    };
    await check('SCAN # MATCH hit:* COUNT 15101', hits);
    await check(inScript('SCAN # MATCH hit:* COUNT 1000000'), hits);
    await check('TORC.SCAN # MATCH {t}:* COUNT 1000000', tagged);
    await ask('TORC.RANGE hit');
    await check('SCAN # MATCH hit:* COUNT 1000000 TYPE string', hits);
  });
}

test('a scan by the key index misses no key while its pages are deleted, or if a hash tag is in its prefix', async () => {
  const { ask } = await openStore('standalone');
  const names = [...namesOf('p:', 400), ...namesOf('p:{t}', 150)];
  await sendNames(ask, 'MSET', [...names, ...namesOf('other', 5000)], ' v');
  await ask('TORC.RANGE p');
  const found: string[] = [];
  for (let cursor = ''; cursor !== '0';) {
    const [[next, keys]] = (await ask(`SCAN ${cursor || 0} MATCH p:* COUNT 30`)) as [[string, string[]]];
    await sendNames(ask, 'DEL', keys);
    found.push(...keys);
    cursor = next;
  }
  assert.deepEqual(found.sort(), names);
});

test("a scan of a hash tag ends even if it alternates between a script's order and the ring's", async () => {
  const { ask } = await openStore('unsharded');
  const names = namesOf('{t}', 200);
  await sendNames(ask, 'MSET', names, ' v');
  for (const first of [0, 1]) {
    const found = new Set<string>();
    for (let [cursor, page] = ['', first]; cursor !== '0'; page += 1) {
      assert.ok(page < 10);
      const words = `SCAN ${cursor || 0} MATCH {t}*`;
      const [[next, keys]] = (await ask(page % 2 === 0 ? words : inScript(words))) as [[string, string[]]];
      for (const key of keys) found.add(key);
      cursor = next;
    }
    assert.deepEqual([...found].sort(), names);
  }
});

test('HSCAN, SSCAN and ZSCAN follow a large COUNT, and every page ends before the limit of a reply', async () => {
  const { ask } = await openStore('standalone');
  const names = namesOf('m', 10_500);
  await sendNames(ask, 'HSET H', names, ' 1');
  await sendNames(ask, 'SADD S', names);
  await sendNames(
    ask,
    'ZADD Z',
    names.map((name) => `1 ${name}`),
  );
  for (const key of ['H', 'S', 'Z']) {
    const pages = await scanPages(ask, `${key}SCAN ${key} # COUNT 1000000`);
    assert.deepEqual([pages.length, pages[0]?.filter((item) => item !== '1').sort()], [1, names]);
  }
  const fill = (call: string): string[] =>
    Array.from({ length: 8 }, (_, n) => `EVAL "for i = ${100 * n}, ${100 * n + 99} do redis.call(${call}) end" 0`);
  await ask(...fill("'HSET', 'large', i, string.rep('x', 45000)"), ...fill("'SET', string.rep('k', 45000) .. i, 1"));
  const fields = await scanPages(ask, 'HSCAN large # COUNT 1000000');
  const keys = await scanPages(ask, 'SCAN # MATCH k* COUNT 1000000');
  assert.deepEqual([fields.flat().length, fields.length, keys.flat().length, keys.length], [1600, 3, 800, 3]);
});
