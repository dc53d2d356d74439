/**
 * Compares a ring of three with redis-server. The same commands, spread over the ring's nodes, must get identical
 * replies.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '../../src/admin/server-commands.ts';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { Coverage } from './coverage.ts';
import { RespConnection } from './pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { isTorcOnly } from './rules.ts';
import { WATCHED_CHANGES_SCENARIO } from './scenarios/changes.ts';
import { ERROR_PRECEDENCE_SCENARIO } from './scenarios/error-precedence.ts';
import { CROSS_SLOT_SCENARIO, RING_SCRIPTS_SCENARIO } from './scenarios/ring.ts';
import { SCAN_SCENARIO } from './scenarios/scans.ts';
import { TRANSACTIONS_SCENARIO } from './scenarios/transactions.ts';
import { compareRandomCommands, compareUntilCovered, RANDOM_RUN_COMMANDS } from './random-commands.ts';
import { SEED } from './seed.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 1500);

/**
 * The commands that are sent between nodes, each of which must be compared. CLUSTER commands are left to a separate
 * scenario. ACL commands are omitted: they run on the receiving node, as in `rights.test.ts`, and reach its peers
 * as a users document.
 */
const CARRIED = COMMANDS.rows
  .flatMap((row) => row.subcommands ?? [row])
  .filter(({ keys, name, onRing }) => (keys[0] > 0 || onRing !== undefined) && !/^(cluster|acl)\|/.test(name))
  .filter(({ name }) => !isTorcOnly(name));

/** ROLE depends on which node is the Sentinel master; `sentinel/ring.test.ts` checks it. */
const RANDOM_COMMANDS = RANDOM_RUN_COMMANDS.filter(({ name }) => name !== 'role');

describe('a ring of three and redis-server give the same replies', {
  skip: skipUnlessTorc || redisServerMissing || redisCliMissing,
}, () => {
  const coverage = new Coverage();
  let ring: TorcRing;
  let redis: RedisProcess;
  before(async () => {
    [ring, redis] = await Promise.all([TorcRing.start({ layout: 'sharded' }), RedisProcess.start()]);
  });
  after(async () => {
    await Promise.all([ring[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]);
  });

  for (const script of [TRANSACTIONS_SCENARIO, ERROR_PRECEDENCE_SCENARIO, WATCHED_CHANGES_SCENARIO]) {
    test(script.name, async () => {
      const between = { torcPort: ring.node(2).port, redisPort: redis.port, protocol: 2 as const, coverage };
      await script.run({ ...between, isRing: true, isTagged: true });
    });
  }

  for (const protocol of [2, 3] as const) {
    for (const script of [SCAN_SCENARIO, CROSS_SLOT_SCENARIO, RING_SCRIPTS_SCENARIO]) {
      test(`RESP${protocol}, ${script.name}`, async () => {
        const torcPort = ring.node(protocol).port;
        await script.run({ torcPort, redisPort: redis.port, protocol, coverage });
      });
    }

    test(`RESP${protocol}, ${commands} random commands spread over the nodes, seed ${SEED}`, async () => {
      for (const port of [ring.node(1).port, redis.port]) {
        const line = await RespConnection.open(port);
        await line.send([['FLUSHALL']]);
        line.socket.destroy();
      }
      const between = { torcPorts: ring.ports, redisPort: redis.port, rows: RANDOM_COMMANDS, isTagged: true };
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

  test(`every command that a ring supports was compared, seed ${SEED}`, async (context) => {
    // No script runs long here, so there is none to kill.
    const uncovered = (): string[] =>
      coverage
        .missing(new Set(['script|kill', 'function|kill']))
        .filter((name) => CARRIED.some((row) => row.name === name));
    const between = { torcPorts: ring.ports, redisPort: redis.port, seed: SEED, coverage, isTagged: true };
    assert.deepEqual(await compareUntilCovered(between, uncovered), []);
    assert.deepEqual(uncovered(), []);
    context.diagnostic(`${CARRIED.length} carried, ${coverage.total} replies compared`);
  });
});
