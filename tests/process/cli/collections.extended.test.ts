/** Runs the commands on keys and on data directories against a node that has collections. */
import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { FsDisk } from '@torc/server/ports/disk-fs';
import { SystemRandom } from '@torc/server/ports/random-system';
import { StartupDamagePolicy } from '@torc/storage/commit-log/salvage';
import { Manifest } from '@torc/storage/manifest/manifest';
import type { ShellResult, TorcCliProcess } from '@torc/testkit/processes/running-torc';
import { sendCommandToNode } from '@torc/cli/ask-node';
import { replicaComparisonText } from '@torc/cli/convergence/comparison-text';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const READY = /^torc ready resp=\S+:(\d+)/m;
const NUMBERS = Array.from({ length: 2100 }, (_, n) => String(n));
const MAX_ID = '18446744073709551615-18446744073709551615';

/** Makes the manifest hide the tables' records whose keys start with this byte: 0 for keys, and 0x40 for pages. */
async function hideInTables(folder: string, byte: number): Promise<void> {
  const ports = { disk: new FsDisk(folder), random: new SystemRandom(), probe: NO_OP_PROBE };
  const manifest = Manifest.open(ports, new StartupDamagePolicy(false));
  const holes = [{ from: Uint8Array.of(byte), to: Uint8Array.of(byte + 1) }];
  await manifest.append({ put: [...manifest.contents.tables.values()].map((table) => ({ ...table, holes })) });
  await manifest.settle();
  manifest.close();
}

describe('CLI commands on collections', { timeout: 240_000 }, () => {
  const place = new InProcessCliSandbox();
  let node: TorcCliProcess;
  let port = 0;
  const sh = (line: string): Promise<ShellResult> => place.sh(line, port);
  const send = (...words: readonly string[]): Promise<unknown> =>
    sendCommandToNode(
      { host: '127.0.0.1', port, credentials: {} },
      words.map((word) => Buffer.from(word)),
    );

  before(async () => {
    node = await place.start(READY, 'start', '--port', '0', '--data', 'data');
    port = Number(READY.exec(node.output)?.[1]);
    await send('HSET', 'h*', 'grüße', 'a\tb', '', '\x1b[31m');
    await send('RPUSH', 'list', ...NUMBERS);
    await send('SADD', 'set', ...NUMBERS);
    assert.equal((await sh('torc compact')).code, 0);
    await send('ZADD', 'zset', '2', 'b', '-inf', 'a', '3', 'c');
    await send('HSET', 'h2', 'a', 'b');
    await send('EVAL', "for n = 1, 1023 do redis.call('XADD', 'stream', n, 'n', n) end", '1', 'stream');
    await send('XADD', 'stream', MAX_ID, 'a', '1', 'a', '2');
  });
  after(() => place.remove());

  test('get prints every element once, with control characters escaped', async () => {
    assert.equal((await sh("torc get 'h*'")).text, 'grüße\t"a\\tb"\n""\t"\\x1b[31m"\n');
    assert.equal((await sh('torc get list')).text, `${NUMBERS.join('\n')}\n`);
    assert.equal((await sh('torc get zset --limit 2')).text, 'a\t-inf\nb\t2\n');
    const json = async (key: string): Promise<{ type: string; length: number; elements: unknown[] }> =>
      JSON.parse((await sh(`torc get ${key} --json`)).text) as never;
    assert.deepEqual(
      (await json('set')).elements.toSorted((a, b) => Number(a) - Number(b)),
      NUMBERS,
    );
    const { type, length, elements } = await json('stream');
    const fields = ['1', '2'].map((value) => ({ field: 'a', value }));
    assert.deepEqual([type, length, elements.length, elements.at(-1)], ['stream', 1024, 1024, { id: MAX_ID, fields }]);
  });

  test('scan --type lists only keys of that type, and explain shows the type of a key', async () => {
    assert.equal((await sh("torc scan --type hash --prefix 'h*'")).text, 'h*\n');
    assert.equal((await sh('torc scan --type list')).text, 'list\n');
    assert.match((await sh('torc explain list')).text, /winner: .* list with a head of \d+ bytes/);
  });

  test('fsck reports orphaned and missing pages of a collection, and inspect labels its records', async () => {
    await node.stop();
    const sound = await sh('torc fsck data');
    assert.match(sound.text, /6 collections, \d+ pages.*no errors, no warnings/s);
    const table = (await readdir(join(place.folder, 'data'))).find((name) => name.startsWith('table-')) ?? '';
    const entries = (await sh(`torc inspect data --table ${Number(table.slice('table-'.length))} --entries 999`)).text;
    assert.match(entries, /0:"list" .* head of a list\n/);
    assert.match(entries, /0:page 1 of collection \d+:\d+ .* page\n/);

    await hideInTables(join(place.folder, 'data'), 0x00);
    const headless = await sh('torc fsck data');
    assert.equal(headless.code, 0);
    assert.match(headless.text, /note .*\n +collection \d+:\d+ .*: \d+ pages/);
    await hideInTables(join(place.folder, 'data'), 0x40);
    const broken = await sh('torc fsck data');
    assert.equal(broken.code, 1);
    assert.match(broken.text, /key "list" in database 0: .*page \d+ is missing/);
  });

  test('torc verify reports which page of a large collection is missing on which replica', () => {
    const pages = [{ db: 1, collection: '7:99', page: 3, lacking: 'follower' } as const];
    const differences = [{ leader: 'n1', node: 'n2', verdict: 'differs', leaves: 1, keys: [], pages } as const];
    const text = replicaComparisonText([
      { placementClass: 'default', partition: 0, verdict: 'differs', differences, skipped: [] },
    ]);
    assert.match(text, /db 1 page 3 of collection 7:99: missing on n2/);
  });
});
