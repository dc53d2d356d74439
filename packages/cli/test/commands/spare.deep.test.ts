/**
 * Tests spare nodes on a ring of four processes: a spare takes over the replicas of a killed node, a second node is
 * killed, and both return.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox, type TorcCliProcess } from '@torc/testkit/processes/running-torc';

interface RingJson {
  readonly classes: readonly { readonly seats: readonly (readonly number[])[] }[];
  readonly moves: { readonly underWay: number; readonly displaced: Readonly<Record<string, number>> };
}

const KEYS = 'a b c d e f';

test('other nodes take over the replicas of a killed node until it returns', { timeout: 480_000 }, async (t) => {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await freePortRange(4);
  const peers = [0, 1, 2, 3].map((n) => `n${n + 1}=127.0.0.1:${port + n + 10_000}/resp=${port + n}`).join();
  const start = (n: number): Promise<TorcCliProcess> => {
    const flags = `--bootstrap --node n${n} --peers ${peers} --port ${port + n - 1} --data n${n} --spare-after 2s --unsharded none`;
    return place.start(/^torc ready/m, 'start', ...flags.split(' '));
  };
  const run = async (line: string, wanted: number): Promise<string> => {
    const { code, text, err } = await place.sh(line, port);
    assert.equal(code, wanted, `${line}\n${text}${err}`);
    return text;
  };
  const ring = async (): Promise<RingJson> => (JSON.parse(await run('torc ring --json', 0)) as { ring: RingJson }).ring;
  const replicasOf = ({ classes }: RingJson): unknown => classes.map(({ seats }) => seats);
  const putAll = (value: string): Promise<string> =>
    run(`for key in ${KEYS}; do until torc put $key ${value} --level strict; do sleep 0.2; done; done`, 0);
  const [first, , third, fourth] = await Promise.all([start(1), start(2), start(3), start(4)]);
  await run('torc converge --wait', 0);
  await putAll('before');
  const home = replicasOf(await ring());

  fourth.child.kill('SIGKILL');
  for (let now = await ring(); now.moves.displaced['n4'] !== 192 || now.moves.underWay > 0; now = await ring())
    await sleep(1000);
  assert.match(
    await run('torc status', 1),
    /temporarily hold 192 replicas of n4: they move back when that node returns/,
  );
  await first.waitForOutput(/replicas-displaced.*n4/);

  // Kill a second node. Half of the partitions originally had replicas on both killed nodes.
  third.child.kill('SIGKILL');
  await putAll('after');
  await run('until torc del a --level strict; do sleep 0.2; done', 0);

  await Promise.all([start(3), start(4)]);
  await run('torc converge --wait --timeout 300', 0);
  assert.deepEqual(replicasOf(await ring()), home);
  assert.match(await run('torc verify', 0), /256 of 256 partitions are identical/);
  // Sums the key counts of all nodes. The sum falls to three per key once the spares have dropped their copies.
  const storedKeyCount = async (): Promise<number> => {
    const { text } = await place.sh('torc status', port);
    return [...text.matchAll(/^n\d +up(?: +\S+){5} +(\d+) /gm)].reduce((sum, [, keys]) => sum + Number(keys), 0);
  };
  while ((await storedKeyCount()) !== 15) await sleep(1000);
  await run(`torc get a --level one --port ${port + 3}`, 1);
  assert.match(await run(`torc get f --level one --port ${port + 3}`, 0), /^after/);
});
