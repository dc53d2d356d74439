/** Scripts in real processes: worker threads, hostile scripts, and libraries across restarts. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const options = { skip: skipUnlessTorc, timeout: 300_000 };
const LIMIT_MS = 30_000;

/** Generous, because test machines are shared. A script that blocked the main thread would never let PING through. */
const SLOW_PING_MS = 1000;

async function ask({ port }: TorcProcess, ...command: string[]): Promise<string> {
  using client = await RawRespClient.connect(port);
  return replyToText(await client.command(...command));
}

const ENDLESS = [
  'while true do end',
  "while true do pcall(redis.call, 'GET', 'k') end",
  "pcall(function() while true do redis.call('EXISTS', 'k') end end)",
  "return string.find(string.rep('a', 60), string.rep('a*', 30) .. 'b')",
];

const OVER_A_LIMIT = [
  'local t = {} while true do t[#t + 1] = {} end',
  "local s = 'x' while true do s = s .. s end",
  'local function f() return 1 + f() end while true do pcall(f) end',
];

test('a script at its memory limit takes no more memory than the sizing formula says', {
  ...options,
  skip: skipUnlessTorc || (process.platform !== 'linux' && 'reads /proc'),
}, async () => {
  const manual = readFileSync(new URL('../../../docs/operating/install.md', import.meta.url), 'utf8');
  const statedMiB = Number(/(\d+) MiB for each long script/.exec(manual)?.[1]);
  await using node = await TorcProcess.start();
  const resident = new ResidentMemoryMeter(node.pid);
  assert.match(await ask(node, 'EVAL', 'local t = {} for i = 1, 1e8 do t[i] = {i} end', '0'), /bytes of memory/);
  const grownMiB = resident.peakGrownBytes / 2 ** 20;
  assert.ok(grownMiB <= statedMiB, `${grownMiB} MiB, and the manual says ${statedMiB}`);
});

test("another client's PING stays fast during scripts that never end or exceed a limit", options, async () => {
  await using node = await TorcProcess.start();
  using pinger = await RawRespClient.connect(node.port);
  const pingsMs: number[] = [];
  const ping = async (): Promise<void> => {
    const beganMs = performance.now();
    assert.equal(await pinger.command('PING'), 'PONG');
    pingsMs.push(performance.now() - beganMs);
  };
  await ask(node, 'CONFIG', 'SET', 'busy-reply-threshold', '300');
  for (const source of [...ENDLESS, ...OVER_A_LIMIT]) {
    let reply: string | undefined;
    void ask(node, 'EVAL', `redis.call('SET', 'k', 'left') ${source}`, '0').then((text) => (reply = text));
    if (ENDLESS.includes(source)) {
      await until('GET is rejected', LIMIT_MS, async () => (await ask(node, 'EXISTS', 'k')).includes('BUSY'));
      for (let n = 0; n < 50; n += 1) await ping();
      assert.equal(await ask(node, 'SCRIPT', 'KILL'), 'OK');
    }
    assert.match(
      await until('the script ends', LIMIT_MS, () => ping().then(() => reply)),
      /nothing was written/,
      source,
    );
    assert.equal(await ask(node, 'EXISTS', 'k'), '0');
  }
  pingsMs.sort((a, b) => a - b);
  assert.ok((pingsMs[pingsMs.length >> 1] as number) < 20, `the median PING took ${pingsMs[pingsMs.length >> 1]} ms`);
  assert.ok((pingsMs.at(-1) as number) < SLOW_PING_MS, `the slowest PING took ${pingsMs.at(-1)} ms`);

  const long = "for i = 1, 500 do redis.call('INCR', 'n') for j = 1, 10000 do end end return redis.call('GET', 'n')";
  assert.deepEqual([await ask(node, 'EVAL', long, '0'), await ask(node, 'EVAL', long, '0')], ['500', '1000']);
});

test('a script may recurse deeply, and create more garbage than the memory limit', options, async () => {
  await using node = await TorcProcess.start();
  const recursion =
    "redis.call('INCR', 'n') local function f(n) return n == 0 and 0 or 1 + f(n - 1) end return f(15000)";
  assert.deepEqual([await ask(node, 'EVAL', recursion, '0'), await ask(node, 'GET', 'n')], ['15000', '1']);
  const garbage = "local s for i = 1, 2e5 do s = ('x'):rep(1000) .. i end return #s";
  assert.equal(await ask(node, 'EVAL', garbage, '0'), '1006');
  const withCommands = "for i = 1, 400 do redis.call('INCR', 'm') local s = ('x'):rep(2^18) end return 1";
  assert.deepEqual([await ask(node, 'EVAL', withCommands, '0'), await ask(node, 'GET', 'm')], ['1', '400']);
  // The second string reaches the limit on the main thread, before the script has run long.
  assert.equal(await ask(node, 'EVAL', "string.rep('x', 2^22) return #string.rep('x', 61 * 2^20)", '0'), '63963136');
  const wait = 'local began = os.clock() while os.clock() - began < 0.2 do end return 1';
  const beganMs = performance.now();
  assert.equal(await ask(node, 'EVAL', wait, '0'), '1');
  assert.ok(performance.now() - beganMs >= 200);
});

test('FUNCTION LOAD needs a majority, survives a crash, and reaches a node that was down', options, async () => {
  const library = (name: string): string =>
    `#!lua name=${name}\nredis.register_function('${name}', function() return 7 end)`;
  await using ring = await TorcRing.start();
  await ask(ring.node(1), 'FUNCTION', 'LOAD', library('old'));
  assert.equal(await ask(ring.node(3), 'FCALL', 'old', '0'), '7');
  await ring.node(3).kill();
  await ask(ring.node(2), 'FUNCTION', 'DELETE', 'old');
  await ask(ring.node(2), 'FUNCTION', 'LOAD', library('new'));
  await ring.node(2).kill();
  assert.match(await ask(ring.node(1), 'FUNCTION', 'LOAD', library('lost')), /UNAVAILABLE .*majority/);
  await ring.node(1).kill();
  await Promise.all([ring.node(1).restart(), ring.node(3).restart()]);
  await until('n3 has the new library', LIMIT_MS, async () => (await ask(ring.node(3), 'FCALL', 'new', '0')) === '7');
  for (const number of [1, 3]) assert.match(await ask(ring.node(number), 'FCALL', 'old', '0'), /Function not found/);
});
