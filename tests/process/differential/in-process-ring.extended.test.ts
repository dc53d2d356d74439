/**
 * Compares an in-process ring with the local redis-server, using the same scenarios as for a standalone
 * node. All commands take the ring's code path, and their keys are in any slots and databases. Each layout gets one
 * protocol version here, and the other in `ring.gate.test.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { InProcessMember } from '../../support/in-process-member.ts';
import { Coverage } from './coverage.ts';
import { flushAll } from '../../support/differential/pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { RING_LAYOUTS, type RingLayout } from '@torc/testkit/processes/torc-ring';
import { SEED } from '@torc/testkit/seed';
import { WATCHED_CHANGES_SCENARIO } from './scenarios/changes.ts';
import { CLIENTS_SCENARIO } from './scenarios/clients.ts';
import { ERROR_PRECEDENCE_SCENARIO } from './scenarios/error-precedence.ts';
import { CONNECTION_SCENARIO } from './scenarios/connection.ts';
import { LUA_COMMANDS_SCENARIO } from './scenarios/lua-commands.ts';
import { PUBSUB_SCENARIO } from './scenarios/pubsub.ts';
import { SCAN_SCENARIO } from './scenarios/scans.ts';
import { SERVER_SCENARIO } from './scenarios/server.ts';
import { TOOL_COMMANDS_SCENARIO } from './scenarios/tools.ts';
import { TRANSACTIONS_SCENARIO } from './scenarios/transactions.ts';
import { ACL_SCENARIO } from './scenarios/users.ts';
import { compareRandomCommands, RANDOM_RUN_COMMANDS } from './random-commands.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 3000);

const SCRIPTS = [
  CONNECTION_SCENARIO,
  CLIENTS_SCENARIO,
  SCAN_SCENARIO,
  SERVER_SCENARIO,
  TOOL_COMMANDS_SCENARIO,
  ACL_SCENARIO,
  PUBSUB_SCENARIO,
  LUA_COMMANDS_SCENARIO,
  TRANSACTIONS_SCENARIO,
  ERROR_PRECEDENCE_SCENARIO,
  WATCHED_CHANGES_SCENARIO,
];

describe('an in-process ring and redis-server give the same replies', {
  skip: skipUnlessTorc || redisServerMissing,
}, () => {
  const coverage = new Coverage();
  let folder: string;
  let nodes: Record<RingLayout, InProcessMember>;
  let redis: RedisProcess;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const start = (layout: RingLayout): Promise<InProcessMember> =>
      InProcessMember.start({ dataDirectory: join(folder, layout), layout, partitions: 16 });
    nodes = { default: await start('default'), sharded: await start('sharded') };
    redis = await RedisProcess.start();
  });
  after(async () => {
    await Promise.all([...Object.values(nodes), redis].map((server) => server[Symbol.asyncDispose]()));
    await rm(folder, { recursive: true, force: true });
  });

  for (const layout of RING_LAYOUTS) {
    const isSharded = layout === 'sharded';
    const protocol = isSharded ? 3 : 2;

    for (const script of SCRIPTS) {
      // `ring.gate.test.ts` runs this long scenario in the default layout.
      if (script === WATCHED_CHANGES_SCENARIO && !isSharded) continue;
      test(`${layout} layout, RESP${protocol}, ${script.name}`, async () => {
        await flushAll(nodes[layout].port, redis.port);
        await script.run({ torcPort: nodes[layout].port, redisPort: redis.port, protocol, coverage, layout });
      });
    }

    test(`${layout} layout, RESP${protocol}, ${commands} random commands, seed ${SEED}`, async () => {
      await flushAll(nodes[layout].port, redis.port);
      const between = { torcPorts: [nodes[layout].port], redisPort: redis.port, rows: RANDOM_RUN_COMMANDS, layout };
      const problems = await compareRandomCommands({
        ...between,
        seed: SEED,
        commands,
        protocol,
        coverage,
        goesOn: false,
      });
      assert.deepEqual(problems, [], `TORC_SEED=${SEED} repeats it\n${problems.join('\n')}`);
    });
  }
});
