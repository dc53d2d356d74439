/** A program that never closes its store exits when it has no more work, and not earlier. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { open } from 'torc';

const cwd = mkdtempSync(join(tmpdir(), 'torc-exit-'));
after(() => rmSync(cwd, { recursive: true }));

/** `later` runs its function only if something else keeps the process alive. An unsettled `await` is exit code 13. */
function outputOf(body: string): string {
  const program = `
    import { cluster, open } from '${new URL('library.js', pathToFileURL(torcMainFile())).href}';
    const later = (work) => setTimeout(work, 100).unref();
    ${body}`;
  const options = { cwd, encoding: 'utf8', timeout: 60_000 } as const;
  return execFileSync(process.execPath, ['--input-type=module', '--eval', program], options);
}

test('writes that were not awaited finish before the exit, and the next run finds them', () => {
  const stores = "[await open(), await open('one'), (await cluster({ nodes: 3, directory: 'ring' })).store]";
  outputOf(`for (const store of ${stores}) {
    await store.put('expiring', 'v', { expiresInMs: 3_600_000 });
    for (let n = 0; n < 5; n += 1) void store.json().update('count', (count = 0) => count + 1);
  }`);
  const counts = outputOf(`for (const store of ${stores}) console.log(String(await store.get('count')));`);
  assert.equal(counts, 'undefined\n5\n5\n');
});

test('waits, watches, subscriptions, long scripts and a port keep the process alive until they end', () => {
  const output = outputOf(`
    const store = await open();
    later(() => store.list('jobs').push('popped'));
    console.log(await store.list('jobs').shift({ waitMs: 600_000 }));
    later(() => store.put('k', 'v'));
    for await (const value of store.watch('k')) if (value) break;
    later(() => store.publish('news', 'v'));
    for await (const message of await store.subscribe('news')) break;
    await store.eval('for i = 1, 5e6 do end', { timeoutMs: 600_000 });
    const other = await open();
    await other.listen();
    await new Promise(later);
    await other.subscribe('unread');
    await other.close();`);
  assert.equal(output, 'popped\n');
});

test("a cluster's stops, restarts and elections finish", () => {
  const output = outputOf(`
    const ring = await cluster({ nodes: 3, timeoutMs: 30_000 });
    for (const node of ring.nodes) {
      await (node.name === 'n2' ? node.kill() : node.stop());
      await node.start();
      await ring.settled();
    }
    console.log(String(await ring.store.increment('n')));
    ring.cut([ring.node(1)], ring.nodes);
    await ring.node(1).stop();`);
  assert.equal(output, '1\n');
});

test('a network client exits after its waits and its writes', async () => {
  await using server = await open();
  const program = `
    import { connect } from '${new URL('client.js', pathToFileURL(torcMainFile())).href}';
    const store = await connect('${(await server.listen()).url}');
    const subscription = await store.subscribe('news');
    setTimeout(() => store.publish('news', 'v'), 100).unref();
    for await (const message of subscription) break;
    await store.list('jobs').shift({ waitMs: 100 });
    void store.put('k', 'v');`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { timeout: 60_000 });
  assert.equal(String(await server.get('k')), 'v');
});
