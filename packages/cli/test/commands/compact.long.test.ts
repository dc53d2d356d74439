/**
 * Tests `torc compact` and the release of disk space after deletes, on a standalone node and on a ring of processes.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { pollNumberUntil } from '@torc/testkit/until';

const MB = 1_000_000;

interface Output {
  readonly nodes: readonly { node: string; state: string; bytesBefore: number; bytes: number }[];
}

/** Connects without retries, so that the connection ends when the node stops. */
function connect(port: number): Redis {
  return new Redis(port, { retryStrategy: () => null });
}

/** Writes incompressible values of 100 kB. */
async function fill(client: Redis, count: number): Promise<void> {
  for (let n = 0; n < count; n += 1) await client.set(`key:${n}`, randomBytes(100_000));
}

/** Size of the tables and the commit log. */
function storedBytes(directory: string): number {
  const names = readdirSync(directory).filter((name) => /^(table|log)-/.test(name));
  return names.reduce((sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

test('torc compact shrinks a standalone node, and needs admin rights', { timeout: 240_000 }, async (t) => {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await place.node();
  const client = connect(port);
  await fill(client, 30);
  await client.del('key:0', 'key:1', 'key:2');

  const { code, text } = await place.sh('torc compact --json', port);
  const [result] = (JSON.parse(text) as Output).nodes;
  assert.deepEqual([code, result?.state], [0, 'done']);
  assert.ok(result !== undefined && result.bytesBefore > 3 * MB, text);
  assert.equal(await client.dbsize(), 27);
  const tables = readdirSync(join(place.folder, 'node-0')).filter((name) => name.startsWith('table-'));
  assert.ok(statSync(join(place.folder, 'node-0', tables.at(-1) as string)).size < 2.8 * MB);

  const named = await place.sh('torc compact --node n2', port);
  assert.deepEqual([named.code, /is a standalone node/.test(named.err)], [2, true]);
  await client.call('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all', '-@admin');
  const denied = await place.sh('torc compact --user app', port, { TORC_PASSWORD: 'secret' });
  assert.deepEqual([denied.code, /NOPERM.*torc\.compact/.test(denied.err)], [2, true], denied.err);
});

test("FLUSHALL frees a ring's disk space, and torc compact reports a killed member as unavailable", {
  timeout: 480_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--memtable', '8mb'] });
  const run = (line: string, code: number): Promise<string> =>
    ring.run(line, code, ring.node(1)).then(({ text, err }) => text + err);
  await run('torc converge --wait', 0);
  const client = connect(ring.node(1).port);
  const sizes = (): number[] => ring.nodes.map(({ folder }) => storedBytes(folder));
  await fill(client, 200);
  assert.ok(Math.max(...sizes()) > 20 * MB);
  await client.flushall();
  const largest = async (): Promise<number> => Math.max(...sizes());
  await pollNumberUntil('every member holds at most 2 MB', 60_000, largest, (bytes) => bytes <= 2 * MB);

  assert.match(await run('torc compact', 0), /^node +state +before +after\nn1 +done .*\nn2 +done .*\nn3 +done .*\n/);
  assert.match(await run('torc compact --node n9', 2), /n9 is not a member of the ring/);
  await ring.node(3).kill();
  assert.match(await run('torc compact', 1), /n2 +done .*\nn3 +unavailable .*\nn3: nothing is listening/);
  assert.match(await run('torc compact --node n2 --no-wait', 0), /^node .*\nn2 +running .*\n$/);
});
