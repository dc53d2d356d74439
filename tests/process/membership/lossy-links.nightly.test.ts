/** A leader whose links lose packets, with the kernel's TCP in place of the simulator's model. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeStatus } from '@torc/server/status';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { type NetNamespaceHost, NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';
import { until } from '@torc/testkit/until';

const skip = netNamespacesUnavailable || redisCliMissing;

/** The usual 10 s, with a margin for a busy machine. */
const HAND_OVER_MS = 45_000;

async function ringOf(host: NetNamespaceHost): Promise<NodeStatus['ring']> {
  return (JSON.parse(await host.sh('redis-cli -p 7379 torc.status')) as NodeStatus).ring;
}

test('a leader that loses 30 % of its packets is found slow, and leads nothing', { skip }, async () => {
  const names = ['n1', 'n2', 'n3'];
  await using network = await NetNamespaceNetwork.of(names);
  const [lossy, healthy, third] = [network.host('n1'), network.host('n2'), network.host('n3')];
  const flags = `--peers ${names.map((name) => `${name}=${name}:17379`).join()} --bootstrap --bind 0.0.0.0 --insecure`;
  const start = (host: NetNamespaceHost) => host.begin(`torc start --node ${host.name} --partitions 4 ${flags}`);
  const [, observer] = [start(lossy), start(healthy), start(third)];
  await healthy.retry('torc status', /all is well/);
  await until('n1 leads', HAND_OVER_MS, async () => (await ringOf(lossy))?.leaders?.leads !== 0);
  healthy.begin('exec redis-cli -p 7379 -r -1 -i 0.02 incr counter > /dev/null');

  await lossy.losePacketsFrom([healthy, third], 30);
  for (const host of [healthy, third]) await host.losePacketsFrom([lossy], 30);
  await until('n1 is slow', HAND_OVER_MS, () => /member-slow.*n1.*(loss|network)/.test(observer.output));
  await until('n1 leads nothing', HAND_OVER_MS, async () => (await ringOf(lossy))?.leaders?.leads === 0);
  await healthy.retry("torc status | tr -s ' \n' ' '", /n1 is slow, .* most of its links lose packets/);
  assert.doesNotMatch(observer.output, /member-slow.*n[23].*loss/);
});
