/** Four nodes in the zones a, a, b and c lose zone a, which has half of the members and most of the first voters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { agreedMaster } from '../clients/agreed-master.ts';
import { installPrograms } from '../clients/installed.ts';
import { LineProgram } from '../clients/line-program.ts';

const LIMIT_MS = 60_000;
/** How CLIENT LIST shows the connections through which the probes write. */
const WRITERS = [/cmd=get .*lib-name=ioredis/, /cmd=incrby .*lib-name=redis-py/];
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

const [node, python] = [installPrograms('node'), installPrograms('python')];
const skip = skipUnlessTorc || node.missing || python.missing;

/** Waits until each probe has written through a connection to the current master. */
async function writeAtMaster(ring: TorcRing, probes: readonly LineProgram[]): Promise<void> {
  await until('the clients write at the master', LIMIT_MS, async () => {
    const counts = await Promise.all(probes.map((probe) => probe.ask('counter')));
    const [list = null] = await sendCommands((await agreedMaster(ring)).port, ['CLIENT', 'LIST', 'SCOPE', 'NODE']);
    return counts.every((count) => Number(count) > 0) && WRITERS.every((writer) => writer.test(replyToText(list)));
  });
}

test('clients leave a quiesced master, and the ring works without its largest zone', {
  skip,
  timeout: 600_000,
}, async () => {
  await using ring = await TorcRing.start({
    nodes: 4,
    flags: FEW_PARTITIONS,
    attributesOf: ({ number }) => `/rack=${'aabc'.charAt(number - 1)}`,
  });
  await until('torc replicas has no warning', LIMIT_MS, async () =>
    /"anyRack": ?true[^]*"warnings": ?\[\]/.test((await ring.run('torc replicas --json')).text),
  );
  const ports = ring.ports.map(String);
  using ioredis = new LineProgram(node.folder, [process.execPath, 'sentinel-probe.mjs', 'ioredis', ...ports]);
  using redisPy = new LineProgram(python.folder, ['venv/bin/python', 'sentinel-probe.py', ...ports]);
  const probes = [ioredis, redisPy];
  await writeAtMaster(ring, probes);

  const first = await agreedMaster(ring);
  await ring.run(`torc quiesce ${first.name} --timeout 2m`, 0, first);
  await until('the master is replaced', LIMIT_MS, async () => (await agreedMaster(ring)) !== first);
  await writeAtMaster(ring, probes);
  await ring.run(`torc quiesce ${first.name} --end`);

  await Promise.all([ring.node(1).kill(), ring.node(2).kill()]);
  await ring.waitForFailover();
  await writeAtMaster(ring, probes);
  const [, ...replies] = await sendCommands(
    ring.node(3).port,
    ['TORC.LEVEL', 'READ', 'strict', 'WRITE', 'strict'],
    ['MSETNX', 'a', '1', 'b', '2'],
    ['INCR', 'b'],
    ['FUNCTION', 'LOAD', LIBRARY],
  );
  assert.deepEqual(
    replies.map((reply) => replyToText(reply)),
    ['1', '3', 'lib'],
  );
  await ring.run('torc backup create backups && torc backup verify backups');
  await ring.run('torc remove n1 --yes --no-wait && torc remove n2 --yes --fewer-copies && torc moves --wait');
  await writeAtMaster(ring, probes);
});
