/** Counts the messages and event-loop turns that the commands of a script in a real worker thread take. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { sha1Hex } from '@torc/base/sha1';
import type { ScriptCommandRequest, WorkerScriptExecution } from '@torc/commands/scripting/lua/bridge';
import { MAILBOX_DATA_BYTES, Spinner } from '../../src/scripts/script-mailbox.ts';
import { ScriptThreads } from '../../src/scripts/script-threads.ts';

const OK = Buffer.from('+OK\r\n');

const threads = new ScriptThreads();
// The threads do not keep the process alive.
const keepAlive = setInterval(() => {}, 1000);
after(() => {
  threads.close();
  clearInterval(keepAlive);
});

function start(source: string): WorkerScriptExecution {
  const program = { sha: sha1Hex(source), source };
  return threads.start({ program, functionName: undefined, keys: [], args: [], protocol: 2, randomState: 0 });
}

/** Returns the script's reply, and the number of its steps for which the main thread returned to its event loop. */
async function run(
  source: string,
  answer: (request: ScriptCommandRequest) => Uint8Array,
): Promise<{ readonly reply: string; readonly waits: number }> {
  const worker = start(source);
  let waits = 0;
  for (let next = worker.next(); ;) {
    if (next instanceof Promise) waits += 1;
    const step = await next;
    assert.ok(step !== undefined && step.kind !== 'limit');
    if (step.kind === 'reply') return { reply: Buffer.from(step.reply).toString().trim(), waits };
    next = worker.next(answer(step));
  }
}

test('fewer than a tenth of the commands of a long script need a message or an event-loop turn', async () => {
  const source = "local sum = 0 for i = 1, 20000 do sum = sum + redis.call('ECHO', i) end return sum";
  const { reply, waits } = await run(source, ({ words }) => Buffer.from(`:${words[1]}\r\n`));
  assert.equal(reply, `:${(20_000 * 20_001) / 2}`);
  assert.ok(waits < 2000, `${waits} waits`);
});

test('a script whose commands take a millisecond each gets at most three replies in one event-loop turn', async () => {
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  let [inTurn, most] = [0, 0];
  await run("for i = 1, 50 do redis.call('PING') end", () => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    most = Math.max(most, (inTurn += 1));
    Atomics.wait(sleeper, 0, 0, 1);
    return OK;
  });
  // The command that follows the last reply still runs.
  assert.ok(most <= 4, `${most} commands in one turn`);
});

test('commands and replies arrive unchanged, whether or not they fit into the mailbox', async () => {
  const source = `
    local bytes = '' for i = 0, 255 do bytes = bytes .. string.char(255 - i) end
    local function check(size)
      local word = bytes:rep(size / 256 + 1):sub(1, size)
      assert(redis.call('ECHO', '', word) == word, size)
    end
    for size = 0, 300 do check(size) end
    for size = ${MAILBOX_DATA_BYTES - 24}, ${MAILBOX_DATA_BYTES + 1} do check(size) check(1) end
    redis.setresp(3)
    return redis.acl_check_cmd('GET') and 1`;
  const { reply } = await run(source, ({ kind, words: [name, empty, word = ''], protocol }) => {
    assert.deepEqual([name, empty, protocol], kind === 'check' ? ['GET', undefined, 3] : ['ECHO', '', 2]);
    return Buffer.from(kind === 'check' ? ':1\r\n' : `$${word.length}\r\n${word}\r\n`, 'latin1');
  });
  assert.equal(reply, ':1');
});

for (const [title, source] of [
  ['calls commands', "while true do redis.call('PING') end"],
  ['computes', "redis.call('PING') while true do end"],
] as const) {
  test(`a timer can stop a script that ${title} without end`, async () => {
    const worker = start(source);
    let step = await worker.next();
    setTimeout(() => worker.stop(), 20);
    while (step?.kind === 'run') step = await worker.next(OK);
    assert.equal(step, undefined);
  });
}

test('a thread that busy-waits in vain does so ever more rarely, until it succeeds once', () => {
  const words = new Int32Array(new SharedArrayBuffer(4));
  let clockReads = 0;
  let isOtherRunning = false;
  const spinner = new Spinner(words, () => {
    if (isOtherRunning) words[0] = 1;
    return (clockReads += 1);
  });
  for (let waits = 0; waits < 10_000; waits += 1) assert.equal(spinner.awaitChange(0), false);
  // A failed attempt reads the clock twice.
  assert.ok(clockReads / 2 <= 20, `${clockReads / 2} attempts`);
  isOtherRunning = true;
  let skipped = 0;
  while (!spinner.awaitChange(0)) skipped += 1;
  assert.ok(skipped < 1024);
  words[0] = 0;
  assert.equal(spinner.awaitChange(0), true);
});
