/** In a real worker thread, a script's live memory counts against its limit, and its garbage does not. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { sha1Hex } from '@torc/base/sha1';
import { ScriptThreads } from '../../src/scripts/script-threads.ts';

const VALUE = `{"id":"${'i'.repeat(20)}","rest":"${'r'.repeat(200_000)}"}`;
const GET_REPLY = Buffer.from(`$${VALUE.length}\r\n${VALUE}\r\n`);
const PROLOGUE = "local t, long = {}, ('x'):rep(2^20) local function get() return redis.call('GET', 'k') end";

const threads = new ScriptThreads();
// The threads do not keep the process alive.
const keepAlive = setInterval(() => {}, 1000);
after(() => {
  threads.close();
  clearInterval(keepAlive);
});

/** Returns the script's reply, or the limit that it has exceeded. Every command gets `GET_REPLY`. */
async function run(body: string): Promise<string> {
  const source = `${PROLOGUE} ${body}`;
  const program = { sha: sha1Hex(source), source };
  const worker = threads.start({ program, functionName: undefined, keys: [], args: [], protocol: 2, randomState: 0 });
  for (let step = await worker.next(); ; step = await worker.next(GET_REPLY)) {
    assert.ok(step !== undefined);
    if (step.kind === 'limit') return step.problem;
    if (step.kind === 'reply') return Buffer.from(step.reply).toString().trim();
  }
}

const WITHIN_THE_LIMIT: readonly (readonly [title: string, source: string, result: number])[] = [
  ['a value that is read again and again', 'for i = 1, 400 do t[1] = get() end return #t[1]', VALUE.length],
  ['a string in a table that grows', "t.s = '' for i = 1, 2000 do t.s = t.s .. ('x'):rep(61) end return #t.s", 122_000],
  ['short substrings of dropped strings', 'for i = 1, 100 do t[i] = (long .. i):sub(-20) end return #t', 100],
  ['one field of each decoded document', 'for i = 1, 400 do t[i] = cjson.decode(get()).id end return #t', 400],
  ['a string that is built byte by byte', "local s = '' for i = 1, 3e6 do s = s .. 'x' end return #s", 3e6],
  [
    'many references to one string',
    'for i = 1, 1000 do t[i] = long end for i = 1, 80 do t[0] = long .. i end return #t',
    1000,
  ],
  ['garbage beside 58 MiB of live data', 'for i = 1, 99 do t[i % 57] = long .. i end return 1', 1],
];

const OVER_THE_LIMIT: readonly string[] = [
  'for i = 1, 400 do t[i] = get() end',
  'for i = 1, 80 do t[i] = long .. i end',
  "for i = 1, 80 do t[i] = ('x'):rep(2^20) end",
  'for i = 1, 80 do t[i] = long:sub(i) end',
  "local part = ('x'):rep(5e4) for i = 1, 1600 do t[i] = part .. i end",
  'for i = 1, 80 do long = long .. i t[i] = long end',
  'local s = long for i = 1, 80 do s = s .. long end',
  'for i = 1, 80 do t[i] = long end table.concat(t)',
  `return ${'long .. '.repeat(80)}1`,
];

describe('a script stays within the memory limit when it keeps', () => {
  for (const [title, source, result] of WITHIN_THE_LIMIT) {
    test(title, async () => assert.equal(await run(source), `:${result}`));
  }
});

describe('a script is stopped at the memory limit when its source is', () => {
  for (const source of OVER_THE_LIMIT) {
    test(source.slice(0, 100), async () => assert.match(await run(source), /needs more than 67108864 bytes/));
  }
});
