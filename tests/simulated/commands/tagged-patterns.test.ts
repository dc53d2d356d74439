/** KEYS and SCAN read only one ring position if their pattern begins with a hash tag (`docs/internals/scan.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Pipeline, SimRing } from '@torc/testkit/sim-ring';

const namesOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);

const TAGGED = namesOf('user:{7}:', 30);
const OTHERS = [
  ...namesOf('key', 300),
  ...namesOf('other{7}', 5),
  '{}a{b}1',
  '{}a{b}2',
  '*{7}1',
  'x{7',
  'x{7}',
  'x{78}',
];

const EXPECTED: Readonly<Record<string, readonly string[]>> = {
  'user:{7}:*': TAGGED,
  'user:{7}:1?': namesOf('user:{7}:1', 10),
  'user:\\{7\\}:*': TAGGED,
  'user:{8}:*': [],
  '\\*{7}*': ['*{7}1'],
  '{}a{b}*': ['{}a{b}1', '{}a{b}2'],
  'x{7*': ['x{7', 'x{7}', 'x{78}'],
  'x{7?}': ['x{78}'],
  'x{[7]}': ['x{7}'],
};

async function start(options: Parameters<typeof SimRing.start>[0]): Promise<[SimRing, Pipeline]> {
  const ring = await SimRing.start({ partitionBits: 3, ...options });
  const ask = ring.pipeline('n1');
  await ask(`MSET ${[...TAGGED, ...OTHERS].join(' v ')} v`);
  return [ring, ask];
}

const inScript = (words: string): string => `EVAL "return redis.call(unpack(ARGV))" 0 ${words}`;

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`only a complete hash tag narrows a listing, also in a script: ${layout}`, async () => {
    const [, ask] = await start(options);
    for (const wrap of [String, inScript]) {
      for (const [pattern, keys] of Object.entries(EXPECTED)) {
        const [listed, page] = (await ask(wrap(`KEYS ${pattern}`), wrap(`SCAN 0 MATCH ${pattern} COUNT 1000`))) as [
          string[],
          [string, string[]],
        ];
        assert.deepEqual([listed.sort(), page[0], page[1].sort()], [keys.toSorted(), '0', keys.toSorted()], pattern);
      }
      const [[cursor, keys]] = (await ask(wrap('SCAN 0 MATCH user:{7}:* COUNT 40'))) as [[string, string[]]];
      assert.deepEqual([cursor, keys.length], ['0', TAGGED.length], 'the other keys take no page');
      assert.deepEqual(await ask(wrap(`SCAN ${2 ** 21 - 1} MATCH user:{7}:*`)), [['0', []]]);
    }
  });
}

test('a tagged listing shows the writes of its own transaction', async () => {
  const [, ask] = await start({});
  const replies = await ask('MULTI', 'DEL other{7}0', 'SET other{7}new v', 'SET new v', 'KEYS other{7}*', 'EXEC');
  const listed = (replies.at(-1) as string[][]).at(-1);
  assert.deepEqual(listed?.sort(), [...namesOf('other{7}', 5).slice(1), 'other{7}new']);
});

test('a tagged listing needs no other partition', async () => {
  const [ring] = await start({ nodes: 5, unsharded: [] });
  const replicas = ring.replicas('user:{7}:0').slice(0, 2);
  for (const { id } of ring.world.members) if (!replicas.includes(id)) await ring.stopNode(id);
  await ring.world.pass(3000);
  const [tagged, all] = await ring.pipeline(replicas[0] ?? assert.fail())('KEYS user:{7}:*', 'KEYS user:*');
  assert.deepEqual((tagged as string[]).sort(), TAGGED.toSorted());
  assert.match(String(all), /^-UNAVAILABLE/);
});

test('a scan pages through a large tag on any node', async () => {
  const [ring, ask] = await start({ unsharded: [] });
  const names = namesOf('{large}', 6000);
  for (let at = 0; at < names.length; at += 500) await ask(`MSET ${names.slice(at, at + 500).join(' v ')} v`);
  const found: string[] = [];
  for (let [cursor, pages] = ['0', 0]; pages === 0 || cursor !== '0'; pages += 1) {
    assert.ok(pages < 10);
    const [page] = (await ring.pipeline(`n${1 + (pages % 3)}`)(`SCAN ${cursor} MATCH {large}* COUNT 1000`)) as [
      [string, string[]],
    ];
    cursor = page[0];
    found.push(...page[1]);
  }
  assert.deepEqual(found.sort(), names.sort());
});
