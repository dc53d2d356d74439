/**
 * Compares a ring of three with redis-server. The same commands, spread over the ring's nodes, must get identical
 * replies. Each layout gets one protocol version here, and the other in `in-process-ring.extended.test.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { RING_LAYOUTS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { Coverage } from './coverage.ts';
import { flushAll } from '../../support/differential/pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { SEED } from '@torc/testkit/seed';
import { isTorcOnly } from './rules.ts';
import { WATCHED_CHANGES_SCENARIO } from './scenarios/changes.ts';
import { ERROR_PRECEDENCE_SCENARIO } from './scenarios/error-precedence.ts';
import { CROSS_SLOT_SCENARIO, RING_SCRIPTS_SCENARIO } from './scenarios/ring.ts';
import { SCAN_SCENARIO } from './scenarios/scans.ts';
import { TRANSACTIONS_SCENARIO } from './scenarios/transactions.ts';
import { compareRandomCommands, compareUntilCovered, RANDOM_RUN_COMMANDS } from './random-commands.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 1500);

/**
 * The commands that are sent between nodes, each of which must be compared. CLUSTER commands are left to a separate
 * scenario. ACL commands are omitted: they run on the receiving node, as in `rights.extended.test.ts`, and reach its
 * peers as a users document.
 */
const CARRIED = COMMANDS.rows
  .flatMap((row) => row.subcommands ?? [row])
  .filter(({ keys, name, onRing }) => (keys[0] > 0 || onRing !== undefined) && !/^(cluster|acl)\|/.test(name))
  .filter(({ name }) => !isTorcOnly(name));

/** ROLE depends on which node is the Sentinel master; `sentinel/ring.gate.test.ts` checks it. */
const RANDOM_COMMANDS = RANDOM_RUN_COMMANDS.filter(({ name }) => name !== 'role');

const SCENARIOS = [
  TRANSACTIONS_SCENARIO,
  ERROR_PRECEDENCE_SCENARIO,
  WATCHED_CHANGES_SCENARIO,
  SCAN_SCENARIO,
  CROSS_SLOT_SCENARIO,
  RING_SCRIPTS_SCENARIO,
];

describe('a ring of three and redis-server give the same replies', {
  skip: skipUnlessTorc || redisServerMissing || redisCliMissing,
}, () => {
  const coverage = new Coverage();
  let redis: RedisProcess;
  before(async () => (redis = await RedisProcess.start()));
  after(() => redis[Symbol.asyncDispose]());

  for (const layout of RING_LAYOUTS) {
    const protocol = layout === 'sharded' ? 2 : 3;

    describe(`${layout} layout, RESP${protocol}`, () => {
      let ring: TorcRing;
      before(async () => (ring = await TorcRing.start({ layout })));
      after(() => ring[Symbol.asyncDispose]());
      beforeEach(() => flushAll(ring.node(1).port, redis.port));

      for (const [at, script] of SCENARIOS.entries()) {
        // `in-process-ring.extended.test.ts` runs this long scenario in the sharded layout.
        if (script === WATCHED_CHANGES_SCENARIO && layout === 'sharded') continue;
        test(script.name, async () => {
          const between = {
            torcPort: ring.node((at % 3) + 1).port,
            redisPort: redis.port,
            protocol,
            coverage,
          } as const;
          await script.run({ ...between, layout });
        });
      }

      test(`${commands} random commands spread over the nodes, seed ${SEED}`, async () => {
        const between = { torcPorts: ring.ports, redisPort: redis.port, rows: RANDOM_COMMANDS, layout };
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

      // The sharded layout runs last, and supports all commands.
      if (layout !== 'sharded') return;
      test(`every command that a ring supports was compared, seed ${SEED}`, async (context) => {
        // No script runs long here, so there is none to kill.
        const uncovered = (): string[] =>
          coverage
            .missing(new Set(['script|kill', 'function|kill']))
            .filter((name) => CARRIED.some((row) => row.name === name));
        const between = { torcPorts: ring.ports, redisPort: redis.port, seed: SEED, coverage, layout };
        assert.deepEqual(await compareUntilCovered(between, uncovered), []);
        assert.deepEqual(uncovered(), []);
        context.diagnostic(`${CARRIED.length} carried, ${coverage.total} replies compared`);
      });
    });
  }
});
