/**
 * Tests spare nodes on a ring of four processes: a spare takes over the replicas of a killed node, a second node is
 * killed, and both return.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { pollNumberUntil, until } from '@torc/testkit/until';

interface RingJson {
  readonly classes: readonly { readonly seats: readonly (readonly number[])[] }[];
  readonly moves: { readonly underWay: number; readonly displaced: Readonly<Record<string, number>> };
}

const TIMEOUT_MS = 480_000;
const KEYS = 'a b c d e f';

test('other nodes take over the replicas of a killed node until it returns', { timeout: TIMEOUT_MS }, async () => {
  await using ring = await TorcRing.start({ nodes: 4, layout: 'sharded', flags: ['--spare-after', '2s'] });
  const run = async (line: string, code: number): Promise<string> => (await ring.run(line, code)).text;
  const topology = async (): Promise<RingJson> =>
    (JSON.parse(await run('torc ring --json', 0)) as { ring: RingJson }).ring;
  const replicasOf = ({ classes }: RingJson): unknown => classes.map(({ seats }) => seats);
  const putAll = (value: string): Promise<string> =>
    run(`for key in ${KEYS}; do until torc put $key ${value} --level strict; do sleep 0.2; done; done`, 0);
  const [first, third, fourth] = [ring.node(1), ring.node(3), ring.node(4)];
  await run('torc converge --wait', 0);
  await putAll('before');
  const home = replicasOf(await topology());

  await fourth.kill();
  await until('other nodes hold the replicas of n4', TIMEOUT_MS, async () => {
    const { moves } = await topology();
    return moves.displaced['n4'] === 192 && moves.underWay === 0;
  });
  assert.match(
    await run('torc status', 1),
    /temporarily hold 192 replicas of n4: they move back when that node returns/,
  );
  await first.waitForOutput(/replicas-displaced.*n4/);

  // Kill a second node. Half of the partitions originally had replicas on both killed nodes.
  await third.kill();
  await putAll('after');
  await run('until torc del a --level strict; do sleep 0.2; done', 0);

  await Promise.all([third.restart(), fourth.restart()]);
  await run('torc converge --wait --timeout 300', 0);
  assert.deepEqual(replicasOf(await topology()), home);
  assert.match(await run('torc verify', 0), /256 of 256 partitions are identical/);
  // Sums the key counts of all nodes. The sum falls to three per key once the spares have dropped their copies.
  const storedKeyCount = async (): Promise<number> => {
    const { text } = await ring.place.sh('torc status', first.port);
    return [...text.matchAll(/^n\d +up(?: +\S+){5} +(\d+) /gm)].reduce((sum, [, keys]) => sum + Number(keys), 0);
  };
  await pollNumberUntil('the spares drop their copies', TIMEOUT_MS, storedKeyCount, (keys) => keys === 15);
  await run(`torc get a --level one --port ${fourth.port}`, 1);
  assert.match(await run(`torc get f --level one --port ${fourth.port}`, 0), /^after/);
});
