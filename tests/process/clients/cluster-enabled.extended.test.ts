/** The differences between an explicit `--cluster-enabled yes` and the default. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { redisCliOutput } from '@torc/testkit/clients/redis-cli';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { Cluster } from 'ioredis';

const place = new TorcShellSandbox();
after(() => place.remove());

test("ioredis's Cluster works on a standalone node with --cluster-enabled yes", async (context) => {
  const port = await place.node('--cluster-enabled', 'yes');
  const client = new Cluster([{ host: '127.0.0.1', port }], { clusterRetryStrategy: () => null });
  context.after(() => client.disconnect());
  assert.match(await redisCliOutput(port, 'cluster', 'info'), /^cluster_state:ok/m);
  assert.equal(await client.set('greeting', 'hello'), 'OK');
  assert.equal(await client.get('greeting'), 'hello');
});

for (const [command, expected] of [
  ['start', ['rueidis']],
  ['dev --nodes 1', ['StackExchange.Redis', 'rueidis']],
  ['start --cluster-enabled no', []],
] as const) {
  test(`torc ${command} logs the remedy once for each library that would switch to cluster mode`, async () => {
    const port = await freePortRange(1);
    const node = await place.start(/^torc ready/m, ...command.split(' '), '--port', `${port}`, '--data', command);
    await redisCliOutput(port, 'client', 'setname', 'web1(SE.Redis-v2.6.66)');
    for (const name of ['ioredis', 'rueidis', 'SE.Redis', 'rueidis'])
      await redisCliOutput(port, 'client', 'setinfo', 'lib-name', name);
    await node.stop();
    const lines = [...node.output.matchAll(/"library":"([\w.]+)".*--cluster-enabled no/g)];
    assert.deepEqual(
      lines.map(([, library]) => library),
      expected,
    );
  });
}
