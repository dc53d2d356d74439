/**
 * Compares a ring of three with redis-server. The same commands, spread over the ring's nodes, must get identical
 * replies.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '../../src/admin/server-commands.ts';
import { torcOnly } from '@torc/testkit/processes/launch';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { Coverage } from './coverage.ts';
import { Line } from './pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { isOnlyTorc } from './rules.ts';
import { CHANGES } from './scripts/changes.ts';
import { COMPLAINTS } from './scripts/complaints.ts';
import { RING, RING_SCRIPTS } from './scripts/ring.ts';
import { SCANS } from './scripts/scans.ts';
import { TRANSACTIONS } from './scripts/transactions.ts';
import { runStream, STREAMED } from './stream.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 1500);
const seed = Number(process.env['TORC_SEED'] ?? Math.floor(Math.random() * 1e9));

/**
 * The commands that are sent between nodes, each of which must be compared. CLUSTER commands are left to a separate
 * scenario. ACL commands are omitted: they run on the receiving node, as in `rights.test.ts`, and reach its peers
 * as a users document.
 */
const CARRIED = COMMANDS.rows
  .flatMap((row) => row.subcommands ?? [row])
  .filter(({ keys, name, onRing }) => (keys[0] > 0 || onRing !== undefined) && !/^(cluster|acl)\|/.test(name))
  .filter(({ name }) => !isOnlyTorc(name));

describe('a ring of three and redis-server give the same replies', {
  skip: torcOnly || redisServerMissing || redisCliMissing,
}, () => {
  const coverage = new Coverage();
  let ring: TorcRing;
  let redis: RedisProcess;
  before(async () => {
    [ring, redis] = await Promise.all([TorcRing.start(3), RedisProcess.start()]);
  });
  after(async () => {
    await Promise.all([ring[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]);
  });

  for (const script of [TRANSACTIONS, COMPLAINTS, CHANGES]) {
    test(script.name, async () => {
      const between = { torcPort: ring.node(2).port, redisPort: redis.port, protocol: 2 as const, coverage };
      await script.run({ ...between, isRing: true, isTagged: true });
    });
  }

  for (const protocol of [2, 3] as const) {
    for (const script of [SCANS, RING, RING_SCRIPTS]) {
      test(`RESP${protocol}, ${script.name}`, async () => {
        const torcPort = ring.node(protocol).port;
        await script.run({ torcPort, redisPort: redis.port, protocol, coverage });
      });
    }

    test(`RESP${protocol}, ${commands} random commands spread over the nodes, seed ${seed}`, async () => {
      for (const port of [ring.node(1).port, redis.port]) {
        const line = await Line.open(port);
        await line.send([['FLUSHALL']]);
        line.socket.destroy();
      }
      const between = { torcPorts: ring.ports, redisPort: redis.port, rows: STREAMED, isTagged: true };
      const problems = await runStream({ ...between, seed, commands, protocol, coverage, goesOn: false });
      assert.deepEqual(problems, [], `TORC_SEED=${seed} repeats it\n${problems.join('\n')}`);
    });
  }

  test('every command that a ring supports was compared', (context) => {
    context.diagnostic(`${CARRIED.length} carried, ${coverage.total} replies compared, seed ${seed}`);
    // No script runs long here, so there is none to kill.
    const missing = new Set(coverage.missing(new Set(['script|kill', 'function|kill'])));
    assert.deepEqual(
      CARRIED.filter(({ name }) => missing.has(name)).map(({ name }) => name),
      [],
    );
  });
});
