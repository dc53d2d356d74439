/** Helpers for the tests of collections that are larger than the node's memory. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';

const ELEMENT_BYTES = 10_000;

export const skip: string | false = process.platform !== 'linux' && 'reads /proc';

export function assertPeakMemoryBelow(context: TestContext, { pid }: TorcProcess, limitMib: number): void {
  const peakMib = Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
  context.diagnostic(`peak resident memory: ${Math.round(peakMib)} MiB`);
  assert.ok(peakMib < limitMib, `${peakMib} MiB were resident, and the limit is ${limitMib} MiB`);
}

/** Repeats a write that was rejected because flushes are behind, as a client would. */
export async function write(client: RawRespClient, words: readonly (string | Uint8Array)[]): Promise<unknown> {
  for (;;) {
    const reply = await client.command(...words);
    if (!(reply instanceof ErrorReply && reply.message.startsWith('OOM'))) return reply;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** Builds a list of elements of 10 KB, and then indexes, pops and trims it. */
export async function exerciseLargeList(torc: TorcProcess, elementCount: number): Promise<void> {
  using client = await RawRespClient.connect(torc.port);
  // The elements do not compress, so the list is as large on disk.
  const elementOf = (index: number): Buffer => {
    const element = Buffer.from(crypto.getRandomValues(new Uint8Array(ELEMENT_BYTES)));
    element.write(`${index}:`);
    return element;
  };
  for (let first = 0; first < elementCount; first += 100) {
    const elements = Array.from({ length: 100 }, (_, n) => elementOf(first + n));
    assert.equal(await write(client, ['RPUSH', 'backlog', ...elements]), first + 100);
  }
  assert.ok((await sendCommandLine(client, `LINDEX backlog ${elementCount / 2}`)).startsWith(`${elementCount / 2}:`));
  assert.ok((await sendCommandLine(client, 'LPOP backlog')).startsWith('0:'));
  assert.equal(await sendCommandLine(client, 'LTRIM backlog -2 -1'), 'OK');
  assert.ok((await sendCommandLine(client, 'LPOP backlog')).startsWith(`${elementCount - 2}:`));
}
