/** Three processes that are a ring whose partitions have leaders, beside the redis-server of the machine: what a node that is alone answers, asked of any of them. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { torcOnly } from '../support/launch.ts';
import { TorcRing } from '../support/torc-ring.ts';
import { until } from '../support/until.ts';
import { Coverage } from './coverage.ts';
import { Line } from './pair.ts';
import { RedisProcess, redisServerMissing } from './redis-process.ts';
import { line as textOf, type ReplyTree } from './reply-tree.ts';
import { CHANGES } from './scripts/changes.ts';
import { COMPLAINTS } from './scripts/complaints.ts';
import { TRANSACTIONS } from './scripts/transactions.ts';
import { runStream, STREAMED } from './stream.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 1500);
const seed = Number(process.env['TORC_SEED'] ?? Math.floor(Math.random() * 1e9));

const ELECTED_MS = 60_000;

describe('a ring of three with leaders and redis-server answer alike', { skip: torcOnly || redisServerMissing }, () => {
  const coverage = new Coverage();
  let ring: TorcRing;
  let redis: RedisProcess;
  before(async () => {
    [ring, redis] = await Promise.all([TorcRing.start(3), RedisProcess.start()]);
    await Promise.all(ring.ports.map(emptied));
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

  test('WAIT tells of a majority, whichever node leads the key', async () => {
    for (const port of ring.ports) {
      const line = await Line.open(port);
      const replies = await line.send([
        ['SET', 'waited', '1'],
        ['WAIT', '1', '100'],
      ]);
      line.socket.destroy();
      assert.deepEqual(
        replies.map((reply) => textOf(reply)),
        ['+"OK"', ':"1"'],
      );
    }
  });

  test(`${commands} made-up commands over the nodes, seed ${seed}`, async () => {
    for (const port of [ring.node(1).port, redis.port]) await emptied(port);
    const between = { torcPorts: ring.ports, redisPort: redis.port, rows: STREAMED, isTagged: true };
    const problems = await runStream({ ...between, seed, commands, protocol: 3, coverage, goesOn: false });
    assert.deepEqual(problems, [], `TORC_SEED=${seed} repeats it\n${problems.join('\n')}`);
  });
});

/** Empty, and so with a leader for every key that a test may use. */
async function emptied(port: number): Promise<void> {
  const line = await Line.open(port);
  const keys = Array.from({ length: 200 }, (_, n) => [`{${n}}`, '1']).flat();
  for (const command of [['MSET', ...keys], ['FLUSHALL']]) {
    await until(`${command[0]} is done`, ELECTED_MS, async () => {
      const [reply] = await line.send([command]);
      return textOf(reply as ReplyTree) === '+"OK"' ? true : undefined;
    });
  }
  line.socket.destroy();
}
