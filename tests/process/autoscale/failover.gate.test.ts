/**
 * Tests autoscaler failover on a ring of processes: the member that runs it is killed, and another member takes over
 * and adds a node.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ScalingDecisionRecord } from '@torc/server/autoscale/autoscale-settings';
import { stopNode } from '@torc/server/autoscale/local-process-node-provider';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const LIMIT_MS = 120_000;

test("when the autoscaler's member is killed, another takes over, adds a node and logs the reason", async (t) => {
  const place = new TorcShellSandbox();
  t.after(async () => {
    await stopNode(join(place.folder, 'auto-1'));
    await place.remove();
  });
  const policy = join(place.folder, 'policy.toml');
  const grow = '[grow]\ncommands = 5\nevent-loop = "off"\ndisk = "off"\nfor = "1s"\npause = "1s"';
  const provider = `[provider]\nkind = "process"\ndirectory = "."\nfirst-port = ${await freePortRange(1)}`;
  writeFileSync(policy, `max-nodes = 4\nevery = "500ms"\n${grow}\n${provider}\n`);
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--autoscale', policy, '--log-level', 'info'] });
  const runnerAt = (port: number, before: string | null): Promise<string> =>
    until('a member runs it', LIMIT_MS, async () => {
      const { code, text } = await place.sh('torc autoscale --json', port);
      const { runner } = code === 0 ? (JSON.parse(text) as { runner: string | null }) : { runner: before };
      return runner === before ? undefined : (runner ?? undefined);
    });
  const first = await runnerAt(ring.node(1).port, null);
  const killed = ring.node(Number(first.slice(1)));
  const { port } = ring.nodes.find((node) => node !== killed) ?? assert.fail();
  await killed.kill();
  const second = ring.node(Number((await runnerAt(port, first)).slice(1)));
  await second.waitForOutput(new RegExp(`"event":"autoscale-taken-over","from":"${first}"`));

  const advice = await place.sh('torc autoscale --advise --policy policy.toml --count 2 --json', port);
  const inputs = advice.text
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as ScalingDecisionRecord).inputs);
  assert.deepEqual(
    inputs.map(({ nodes, silent, isReplicated }) => [nodes, silent, isReplicated].join()),
    ['3,1,false', '3,1,false'],
  );

  using client = await RawRespClient.connect(port);
  await until('a fourth member', LIMIT_MS, async () => {
    await Promise.all([sleep(100), ...Array.from({ length: 50 }, (_, n) => client.command('SET', `key-${n}`, 'v'))]);
    return (await fetchTorcProcessStatus(second)).ring?.members.find(({ node }) => node === 'auto-1');
  });
  await second.waitForOutput(
    /"action":"add","reason":"high",.*"member":"auto-1","nodes":3,"silent":1,.*"commands":\d+/,
  );
  assert.match((await place.sh('torc autoscale', port)).text, /add auto-1: commands \d+\/s is above 5\/s/);
});
