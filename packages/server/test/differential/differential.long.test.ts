/**
 * Sends every command of the command table to Torc and to the local redis-server, and expects identical replies.
 *
 * `TORC_SEED` repeats a run. `TORC_DIFFERENTIAL_SEEDS` and `TORC_DIFFERENTIAL_COMMANDS` make it longer. The only
 * permitted differences are listed, with reasons, in `rules.ts` and `scenarios/differences.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '../../src/admin/server-commands.ts';
import { againstRedis } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { Coverage } from './coverage.ts';
import { Line } from './pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { CHANGES } from './scripts/changes.ts';
import { CLUSTER } from './scripts/cluster.ts';
import { CLIENTS } from './scripts/clients.ts';
import { COMPLAINTS } from './scripts/complaints.ts';
import { CONNECTION } from './scripts/connection.ts';
import { DIFFERENCES } from './scripts/differences.ts';
import { LUA_COMMANDS } from './scripts/lua-commands.ts';
import { KEYSPACE_EVENTS, PUBSUB } from './scripts/pubsub.ts';
import { SCANS } from './scripts/scans.ts';
import { SCRIPT_FLAGS } from './scripts/script-flags.ts';
import { SERVER } from './scripts/server.ts';
import { TABLE } from './scripts/table.ts';
import { TOOLS } from './scripts/tools.ts';
import { TRANSACTIONS } from './scripts/transactions.ts';
import { WHOLE_DATABASE } from './scripts/whole-database.ts';
import { USERS } from './scripts/users.ts';
import { runStream, STREAMED } from './stream.ts';

const seeds = Number(process.env['TORC_DIFFERENTIAL_SEEDS'] ?? 2);
const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 4000);
const firstSeed = Number(process.env['TORC_SEED'] ?? Math.floor(Math.random() * 1e9));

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
  // Neither server has an ACL file. `rights.test.ts` compares these two commands.
  'acl|load',
  'acl|save',
  // No script runs long here. `scripts/standalone.test.ts` kills scripts.
  'script|kill',
  'function|kill',
]);

/** The scripted comparisons. The last one checks the intended differences. */
const SCRIPTS = [
  CONNECTION,
  CLIENTS,
  TRANSACTIONS,
  WHOLE_DATABASE,
  SCANS,
  COMPLAINTS,
  CHANGES,
  SERVER,
  TABLE,
  TOOLS,
  USERS,
  PUBSUB,
  KEYSPACE_EVENTS,
  LUA_COMMANDS,
  SCRIPT_FLAGS,
  DIFFERENCES,
];

const skip = againstRedis ? 'Torc is what is compared' : redisServerMissing;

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
    const line = await Line.open(cluster.port);
    await line.send([['CLUSTER', 'ADDSLOTSRANGE', '0', '16383']]);
    line.socket.destroy();
  });
  after(async () => {
    await Promise.all([torc.remove(), redis[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]);
  });

  for (const protocol of [2, 3] as const) {
    for (const script of SCRIPTS) {
      // Neither events nor the effects of flags depend on the protocol version.
      if ((script === KEYSPACE_EVENTS || script === SCRIPT_FLAGS) && protocol === 3) continue;
      test(`RESP${protocol}, ${script.name}`, async () => {
        await script.run({ torcPort: torc.port, redisPort: redis.port, protocol, coverage });
      });
    }

    for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
      test(`RESP${protocol}, ${commands} random commands, seed ${seed}`, async () => {
        const lines = [await Line.open(torc.port), await Line.open(redis.port)];
        for (const one of lines) {
          await one.send([['FLUSHALL']]);
          one.socket.destroy();
        }
        const between = { torcPorts: [torc.port], redisPort: redis.port, rows: STREAMED };
        const problems = await runStream({ ...between, seed, commands, protocol, coverage, goesOn: false });
        assert.deepEqual(problems, [], `TORC_SEED=${seed} repeats it\n${problems.join('\n')}`);
      });
    }

    test(`RESP${protocol}, ${CLUSTER.name}`, async () => {
      const line = await Line.open(cluster.port);
      while (!(await line.send([['CLUSTER', 'INFO']]))[0]?.text?.includes('cluster_state:ok')) {
        await new Promise((resolve) => void setTimeout(resolve, 50));
      }
      line.socket.destroy();
      await CLUSTER.run({ torcPort: torc.port, redisPort: cluster.port, protocol, coverage });
    });
  }

  test('every command of the command table was compared', (context) => {
    const rows = Coverage.rows();
    context.diagnostic(`${rows.length} rows, ${coverage.total} replies compared, first seed ${firstSeed}`);
    assert.deepEqual(coverage.missing(ONLY_ERRORS), []);
  });
});
