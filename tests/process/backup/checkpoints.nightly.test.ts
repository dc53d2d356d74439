/** Runs the commands of `docs/operating/checkpoints.md` and `upgrade.md`, with the test's paths and ports. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const pages = ['checkpoints.md', 'upgrade.md']
  .map((name) => readFileSync(new URL(`../../../docs/operating/${name}`, import.meta.url), 'utf8'))
  .join('');
const [backUp = '', restore = '', backUpMember = '', restoreMember = '', waitForAll = ''] = [
  ...pages.matchAll(/^```sh\n(.*?)^```$/gms),
].map(([, lines = '']) => lines);

describe("the manual's commands for checkpoints and upgrades", { timeout: 600_000 }, () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());

  /** Runs shell commands from a documentation page, and asserts that each succeeds. */
  async function run(lines: string, port: number, member: string = 'n1'): Promise<string> {
    assert.notEqual(lines, '');
    const here = lines
      .replaceAll('/var/lib/torc', join(place.folder, 'data'))
      .replaceAll('/backup', join(place.folder, 'backup'))
      .replaceAll('/n1', `/${member}`)
      .replaceAll('7379', String(port));
    const { code, text, err } = await place.sh(`set -e\n${here}`);
    assert.equal(code, 0, `${here}\n${text}${err}`);
    return text;
  }

  test("restore a standalone node's keys and users to their state when the checkpoint was taken", async () => {
    const port = await freePortRange(1);
    const start = ['start', '--port', String(port), '--data', join(place.folder, 'data')];
    const node = await place.start(/^torc ready/m, ...start);
    await place.sh('torc put changed "a week before"', port);
    await run(backUp, port);
    await place.sh('torc put kept before; torc put changed before', port);
    await place.sh('redis-cli -p $TORC_PORT acl setuser alice on ">secret" "~*" +get', port);
    await run(backUp, port);
    await place.sh('torc put changed after; torc put new after', port);
    assert.equal(await node.stop(), 0);
    for (const _ of [1, 2, 3]) assert.match(await run(restore, port), /^no errors/m);
    const again = await place.start(/^torc ready/m, ...start);
    const { text } = await place.sh('redis-cli -p $TORC_PORT mget kept changed new', port);
    assert.equal(text, 'before\nbefore\n\n');
    const login = await place.sh('redis-cli -p $TORC_PORT auth alice secret', port);
    assert.equal(login.text, 'OK\n');
    assert.equal(await again.stop(), 0);
    await place.sh('rm -r data data-before.* backup');
  });

  test('a node refuses to start on a directory with a nested checkpoint, and names the checkpoint', async () => {
    const port = await place.node();
    await place.sh('mkdir empty; redis-cli -p $TORC_PORT save; cp -R node-*/checkpoints/save-* older', port);
    await place.sh(
      'redis-cli -p $TORC_PORT save; for to in older empty; do cp -R node-*/checkpoints/save-* $to; done',
      port,
    );
    for (const directory of ['older', 'empty']) {
      const refused = place.start(/^torc ready/m, 'start', '--port', '0', '--data', directory);
      await assert.rejects(refused, /the directory contains another backup, save-\d+,/);
    }
  });

  test("restore a ring from its members' checkpoints, and restart one member while the others run", async () => {
    const port = await freePortRange(3);
    const members = ['n1', 'n2', 'n3'];
    const start = ['dev', '--partitions', '64', '--port', String(port), '--data', join(place.folder, 'data')];
    const ring = await place.start(/^torc cluster ready/m, ...start);
    await place.sh('for i in $(seq 20); do echo "set k$i before"; done | redis-cli -p $TORC_PORT', port);
    for (const [at, member] of members.entries()) await run(backUpMember, port + at, member);
    // A second backup of each member replaces the first. Only the backup of n3 has the last value of x, and the flush.
    await place.sh('redis-cli -p $TORC_PORT -n 1 mset $(seq 6000)', port);
    await place.sh('torc put x old --level all', port);
    for (const [at, member] of members.entries()) {
      if (member === 'n3') {
        await place.sh('redis-cli -p $TORC_PORT -n 1 flushdb; sleep 2; torc put x new --level all', port);
      }
      await run(backUpMember, port + at, member);
    }
    await place.sh('for i in $(seq 20); do echo "set k$i after"; done | redis-cli -p $TORC_PORT', port);
    assert.equal(await ring.stop(), 0);
    for (const member of members) await run(restoreMember, port, member);
    await place.start(/^torc cluster ready/m, ...start);
    await run(waitForAll, port);
    const { text } = await place.sh('for i in $(seq 20); do echo "get k$i"; done | redis-cli -p $TORC_PORT', port + 1);
    assert.equal(text, 'before\n'.repeat(20));
    await run('torc verify --port 7379', port);
    assert.equal(await run('redis-cli -p 7379 get x', port), 'new\n');
    assert.equal(await run('redis-cli -p 7379 -n 1 keys \\*', port), '\n');

    // This "upgrade" restarts the same release. The format tests cover opening the data of earlier releases.
    await place.sh('redis-cli -p $TORC_PORT shutdown', port + 2);
    // The connection closes before the node has transferred leadership and unlocked its directory.
    await place.sh('while [ -e data/n3/LOCK ]; do sleep 0.1; done');
    await place.start(/^torc ready/m, ...start);
    await run(waitForAll, port);
  });
});
