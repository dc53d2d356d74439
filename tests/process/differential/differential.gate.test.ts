/**
 * Sends every command of the command table to Torc and to the local redis-server, and expects identical replies.
 *
 * `TORC_SEED` repeats a run. `TORC_DIFFERENTIAL_SEEDS` and `TORC_DIFFERENTIAL_COMMANDS` make it longer. The only
 * permitted differences are listed, with reasons, in `rules.ts` and `scenarios/differences.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { isTestingRedis } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { Coverage } from './coverage.ts';
import { RespConnection } from '../../support/differential/pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { SEED } from '@torc/testkit/seed';
import { WATCHED_CHANGES_SCENARIO } from './scenarios/changes.ts';
import { CLUSTER_SCENARIO } from './scenarios/cluster.ts';
import { CLIENTS_SCENARIO } from './scenarios/clients.ts';
import { ERROR_PRECEDENCE_SCENARIO } from './scenarios/error-precedence.ts';
import { CONNECTION_SCENARIO } from './scenarios/connection.ts';
import { INTENDED_DIFFERENCES_SCENARIO } from './scenarios/differences.ts';
import { LUA_COMMANDS_SCENARIO } from './scenarios/lua-commands.ts';
import { KEYSPACE_EVENTS_SCENARIO, PUBSUB_SCENARIO } from './scenarios/pubsub.ts';
import { SCAN_SCENARIO } from './scenarios/scans.ts';
import { SCRIPT_FLAGS_SCENARIO } from './scenarios/script-flags.ts';
import { SERVER_SCENARIO } from './scenarios/server.ts';
import { COMMAND_INFO_SCENARIO } from './scenarios/command-info.ts';
import { TOOL_COMMANDS_SCENARIO } from './scenarios/tools.ts';
import { TRANSACTIONS_SCENARIO } from './scenarios/transactions.ts';
import { WHOLE_DATABASE_SCENARIO } from './scenarios/whole-database.ts';
import { ACL_SCENARIO } from './scenarios/users.ts';
import { compareRandomCommands, compareUntilCovered, RANDOM_RUN_COMMANDS } from './random-commands.ts';

const seeds = Number(process.env['TORC_DIFFERENTIAL_SEEDS'] ?? 2);
const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 4000);

/** Commands that are expected to return only errors. These include container commands called without a subcommand. */
const ONLY_ERRORS: ReadonlySet<string> = new Set([
  ...COMMANDS.rows
    .filter(({ name, subcommands }) => subcommands !== undefined && name !== 'command')
    .map(({ name }) => name),
  // A standalone node has no cluster information. DEBUG is disabled on both servers. Neither server may be shut down
  // here, and neither has a configuration file to rewrite.
  'cluster|info',
  'debug',
  'shutdown',
  'config|rewrite',
  // Neither server has an ACL file. `rights.extended.test.ts` compares these two commands.
  'acl|load',
  'acl|save',
  // No script runs long here. `scripts/standalone.gate.test.ts` kills scripts.
  'script|kill',
  'function|kill',
]);

/** The scripted comparisons. The last one checks the intended differences. */
const SCRIPTS = [
  CONNECTION_SCENARIO,
  CLIENTS_SCENARIO,
  TRANSACTIONS_SCENARIO,
  WHOLE_DATABASE_SCENARIO,
  SCAN_SCENARIO,
  ERROR_PRECEDENCE_SCENARIO,
  WATCHED_CHANGES_SCENARIO,
  SERVER_SCENARIO,
  COMMAND_INFO_SCENARIO,
  TOOL_COMMANDS_SCENARIO,
  ACL_SCENARIO,
  PUBSUB_SCENARIO,
  KEYSPACE_EVENTS_SCENARIO,
  LUA_COMMANDS_SCENARIO,
  SCRIPT_FLAGS_SCENARIO,
  INTENDED_DIFFERENCES_SCENARIO,
];

const skip = isTestingRedis ? 'Torc is what is compared' : redisServerMissing;

describe('Torc and redis-server give the same replies', { skip }, () => {
  const coverage = new Coverage();
  let torc: TorcProcess;
  let redis: RedisProcess;
  let cluster: RedisProcess;
  before(async () => {
    [torc, redis, cluster] = await Promise.all([
      TorcProcess.start(),
      RedisProcess.start(),
      RedisProcess.start('--cluster-enabled', 'yes'),
    ]);
    // The cluster takes a moment to become healthy after it gets its slots. Other tests run in the meantime.
    const line = await RespConnection.open(cluster.port);
    await line.send([['CLUSTER', 'ADDSLOTSRANGE', '0', '16383']]);
    line.socket.destroy();
  });
  after(async () => {
    await Promise.all([torc.remove(), redis[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]);
  });

  for (const protocol of [2, 3] as const) {
    for (const script of SCRIPTS) {
      // Neither events nor the effects of flags depend on the protocol version.
      if ((script === KEYSPACE_EVENTS_SCENARIO || script === SCRIPT_FLAGS_SCENARIO) && protocol === 3) continue;
      test(`RESP${protocol}, ${script.name}`, async () => {
        await script.run({ torcPort: torc.port, redisPort: redis.port, protocol, coverage });
      });
    }

    for (let seed = SEED; seed < SEED + seeds; seed += 1) {
      test(`RESP${protocol}, ${commands} random commands, seed ${seed}`, async () => {
        const lines = [await RespConnection.open(torc.port), await RespConnection.open(redis.port)];
        for (const one of lines) {
          await one.send([['FLUSHALL']]);
          one.socket.destroy();
        }
        const between = { torcPorts: [torc.port], redisPort: redis.port, rows: RANDOM_RUN_COMMANDS };
        const problems = await compareRandomCommands({ ...between, seed, commands, protocol, coverage, goesOn: false });
        assert.deepEqual(problems, [], `TORC_SEED=${seed} repeats it\n${problems.join('\n')}`);
      });
    }

    test(`RESP${protocol}, ${CLUSTER_SCENARIO.name}`, async () => {
      const line = await RespConnection.open(cluster.port);
      while (!(await line.send([['CLUSTER', 'INFO']]))[0]?.text?.includes('cluster_state:ok')) {
        await new Promise((resolve) => void setTimeout(resolve, 50));
      }
      line.socket.destroy();
      await CLUSTER_SCENARIO.run({ torcPort: torc.port, redisPort: cluster.port, protocol, coverage });
    });
  }

  test(`every command of the command table was compared, seed ${SEED}`, async (context) => {
    const uncovered = (): string[] => coverage.missing(ONLY_ERRORS);
    const between = { torcPorts: [torc.port], redisPort: redis.port, seed: SEED, coverage };
    assert.deepEqual(await compareUntilCovered(between, uncovered), []);
    assert.deepEqual(uncovered(), []);
    context.diagnostic(`${Coverage.rows().length} rows, ${coverage.total} replies compared`);
  });
});
