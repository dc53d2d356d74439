/** Runs `torc autoscale demo` on free ports. */
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcShellSandbox, type TorcCliProcess } from '@torc/testkit/processes/running-torc';

const place = new TorcShellSandbox();
after(() => place.remove());

function folderOf({ output }: TorcCliProcess): string {
  return /logs are in (.*)\.$/m.exec(output)?.[1] ?? assert.fail(output);
}

async function assertNoNodeRuns(port: number): Promise<void> {
  for (let at = 0; at < 5; at += 1) await assert.rejects(RawRespClient.connect(port + at), /ECONNREFUSED/);
}

test('the demo adds nodes as load rises and removes them as it falls, with no failed or lost request', async (t) => {
  const port = await freePortRange(5);
  const demo = await place.start(/Starting three nodes/, 'autoscale', 'demo', '--port', String(port));
  t.after(() => rmSync(folderOf(demo), { recursive: true, force: true }));
  assert.equal(await demo.ended, 0, demo.output);
  const story = demo.output.match(/load (rises|falls)|(add|remove) auto-\d|\d+ lost/g);
  const [rise, fall] = [
    ['load rises', 'add auto-1', 'add auto-2'],
    ['load falls', 'remove auto-2', 'remove auto-1'],
  ];
  assert.deepEqual(story, [...rise, ...fall, '0 lost'], demo.output);
  assert.ok(Number(/(\d+) keys were written/.exec(demo.output)?.[1]) > 1000, demo.output);
  await assertNoNodeRuns(port);
});

test('stopping the demo while a node is starting leaves no process or directory behind', async () => {
  const port = await freePortRange(5);
  const demo = await place.start(/add auto-1/, 'autoscale', 'demo', '--port', String(port));
  assert.equal(await demo.stop(), 1, demo.output);
  assert.ok(!existsSync(folderOf(demo)));
  await assertNoNodeRuns(port);
});
