/**
 * Collections that are much larger than the node's memory. `TORC_TREE_ELEMENTS=10000000` gives a sorted set of ten
 * million members and a list of 5 GB.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

const MEMBERS = Number(process.env['TORC_TREE_ELEMENTS'] ?? 500_000);
const ELEMENT_BYTES = 10_000;
const ELEMENTS = MEMBERS / 20;
const MIB = 1024 * 1024;

/** `--memory`, plus the overhead that `docs/operating/install.md` states. */
const MAX_RESIDENT_BYTES = (256 + 150) * MIB;

const options = { skip: process.platform !== 'linux' && 'reads /proc', timeout: 7_200_000 };

function peakBytes({ pid }: TorcProcess): number {
  return 1024 * Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}

/** Repeats a write that was rejected because flushes are behind, as a client would. */
async function write(client: RawRespClient, words: readonly (string | Uint8Array)[]): Promise<unknown> {
  for (;;) {
    const reply = await client.command(...words);
    if (!(reply instanceof ErrorReply && reply.message.startsWith('OOM'))) return reply;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

test('a sorted set is ranked, changed and deleted within the memory limit', options, async (context) => {
  await using torc = await TorcProcess.start('--memory', '256mb');
  using client = await RawRespClient.connect(torc.port);
  for (let first = 0; first < MEMBERS; first += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, n) => [`${first + n}`, `member:${first + n}`]).flat();
    assert.equal(await write(client, ['ZADD', 'ranking', ...pairs]), 1000);
  }
  for (const rank of [0, MEMBERS / 4, MEMBERS / 2, MEMBERS - 1]) {
    assert.equal(await sendCommandLine(client, `ZRANK ranking member:${rank}`), `${rank}`);
    assert.equal(await sendCommandLine(client, `ZRANGE ranking ${rank} ${rank}`), `member:${rank}`);
  }
  assert.equal(await sendCommandLine(client, `ZADD ranking -1 member:${MEMBERS / 2}`), '0');
  assert.equal(await sendCommandLine(client, 'ZPOPMIN ranking'), `member:${MEMBERS / 2} -1`);
  assert.equal(await sendCommandLine(client, 'DEL ranking'), '1');
  context.diagnostic(`peak resident memory: ${Math.round(peakBytes(torc) / MIB)} MiB`);
  assert.ok(peakBytes(torc) < MAX_RESIDENT_BYTES);
});

test('a list is indexed, popped and trimmed within the memory limit', options, async (context) => {
  await using torc = await TorcProcess.start('--memory', '256mb');
  using client = await RawRespClient.connect(torc.port);
  // The elements do not compress, so the list is as large on disk.
  const elementOf = (index: number): Buffer => {
    const element = Buffer.from(crypto.getRandomValues(new Uint8Array(ELEMENT_BYTES)));
    element.write(`${index}:`);
    return element;
  };
  for (let first = 0; first < ELEMENTS; first += 100) {
    const elements = Array.from({ length: 100 }, (_, n) => elementOf(first + n));
    assert.equal(await write(client, ['RPUSH', 'backlog', ...elements]), first + 100);
  }
  assert.ok((await sendCommandLine(client, `LINDEX backlog ${ELEMENTS / 2}`)).startsWith(`${ELEMENTS / 2}:`));
  assert.ok((await sendCommandLine(client, 'LPOP backlog')).startsWith('0:'));
  assert.equal(await sendCommandLine(client, 'LTRIM backlog -2 -1'), 'OK');
  assert.ok((await sendCommandLine(client, 'LPOP backlog')).startsWith(`${ELEMENTS - 2}:`));
  context.diagnostic(`peak resident memory: ${Math.round(peakBytes(torc) / MIB)} MiB`);
  assert.ok(peakBytes(torc) < MAX_RESIDENT_BYTES);
});
