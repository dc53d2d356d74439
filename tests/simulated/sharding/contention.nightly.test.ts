/** The warning about a key that commands across slots keep locked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import type { ClusterView } from '@torc/server/health/cluster-view';
import { ringWarnings } from '@torc/server/health/problems';
import { clusterActivityVisibleToUser, type HealthReportDetailsByNode } from '@torc/server/http/page/activity';
import type { NodeStatus } from '@torc/server/status';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';
import { runPipeline } from '../databases/two-layouts.ts';

const AS_RESTRICTED_USER = ['ACL SETUSER guest on nopass +@all ~public:*', 'AUTH guest x'];

test('the status and the page name a contended prefix and its remedies, while the contention lasts', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { world, keys } = ring;
  const hot = `\x1b[2J<b>:${keys.y}`;
  const statusOf = async (...before: string[]): Promise<NodeStatus> => {
    const replies = await runPipeline(world, ring.leaderOf(hot), 0, ...before, 'TORC.STATUS');
    return JSON.parse(replies.at(-1) as string) as NodeStatus;
  };
  const warningsOf = (status: NodeStatus): string =>
    ringWarnings({ ring: status.ring, answers: new Map([['n', status]]) } as unknown as ClusterView).join();
  const runSlowly = async (keyOf: (n: number) => string): Promise<void> => {
    for (let n = 0; n < 35; n += 1) {
      ring.hold('prepare', keys.y);
      await ring.begin(ring.bystander, ...incrementAll(`${keys.x}${n}`, keyOf(n)));
      await world.pass(450);
      await ring.release();
    }
  };
  await runSlowly((n) => hot + n);
  assert.equal(warningsOf(await statusOf()), '');

  await runSlowly(() => hot);
  const status = await statusOf();
  const [named, unnamed] = [warningsOf(status), warningsOf(await statusOf(...AS_RESTRICTED_USER))];
  assert.match(named, /a key of database 0 \(\\x1b\[2J<b>:\*\).*hash tag.*torc db unshard 0$/);
  assert.match(unnamed, /a key of database 0, and/);
  const details = new Map([['n', { status, unknownCommands: [] }]]) as unknown as HealthReportDetailsByNode;
  const onPage = [undefined, () => false].flatMap((filter) => {
    const rights = { allows: () => false, readable: () => filter } as unknown as CompiledAclRights;
    return clusterActivityVisibleToUser(rights, details).contention;
  });
  assert.deepEqual(onPage, [named, unnamed]);

  await world.pass(90_000);
  assert.equal(warningsOf(await statusOf()), '');
});
