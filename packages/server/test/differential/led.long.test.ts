/**
 * Compares an in-process ring with the local redis-server, using the same scenarios as for a standalone
 * node. All commands take the ring's code path. Keys are put into one slot, except in commands that Redis's own clients
 * would split across nodes.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { COMMANDS } from '../../src/admin/server-commands.ts';
import { torcOnly } from '@torc/testkit/processes/launch';
import { LedNode } from '../support/led-node.ts';
import { Coverage } from './coverage.ts';
import { Line } from './pair.ts';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { isOnlyTorc } from './rules.ts';
import { CHANGES } from './scripts/changes.ts';
import { CLIENTS } from './scripts/clients.ts';
import { COMPLAINTS } from './scripts/complaints.ts';
import { CONNECTION } from './scripts/connection.ts';
import { LUA_COMMANDS } from './scripts/lua-commands.ts';
import { PUBSUB } from './scripts/pubsub.ts';
import { SCANS } from './scripts/scans.ts';
import { SERVER } from './scripts/server.ts';
import { TOOLS } from './scripts/tools.ts';
import { TRANSACTIONS } from './scripts/transactions.ts';
import { USERS } from './scripts/users.ts';
import { runStream, STREAMED } from './stream.ts';

const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? 1500);
const seed = Number(process.env['TORC_SEED'] ?? Math.floor(Math.random() * 1e9));

const SCRIPTS = [CONNECTION, CLIENTS, SCANS, SERVER, TOOLS, USERS, PUBSUB, LUA_COMMANDS];
/** Scenarios that run with all keys in one slot. */
const TAGGED = [TRANSACTIONS, COMPLAINTS, CHANGES];

/** Transaction commands and multi-key commands that need a single slot. They are compared with all keys in one slot. */
const TOGETHER: ReadonlySet<string> = new Set(
  'multi exec discard watch copy rename renamenx msetnx bitop lcs'.split(' '),
);

describe('an in-process ring and redis-server give the same replies', { skip: torcOnly || redisServerMissing }, () => {
  const coverage = new Coverage();
  let folder: string;
  let node: LedNode;
  let redis: RedisProcess;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    [node, redis] = await Promise.all([LedNode.start({ dataDirectory: join(folder, 'data') }), RedisProcess.start()]);
  });
  after(async () => {
    await Promise.all([node[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]);
    await rm(folder, { recursive: true, force: true });
  });

  for (const protocol of [2, 3] as const) {
    for (const script of [...SCRIPTS, ...TAGGED]) {
      // This scenario does not depend on the protocol version, so it runs only with RESP2.
      if (script === CHANGES && protocol === 3) continue;
      test(`RESP${protocol}, ${script.name}`, async () => {
        const ring = { isRing: true, isTagged: TAGGED.includes(script) };
        await script.run({ torcPort: node.port, redisPort: redis.port, protocol, coverage, ...ring });
      });
    }

    for (const isTagged of [true, false]) {
      const where = isTagged ? 'in one slot' : 'across slots';
      test(`RESP${protocol}, ${commands} random commands ${where}, seed ${seed}`, async () => {
        for (const port of [node.port, redis.port]) {
          const line = await Line.open(port);
          await line.send([['FLUSHALL']]);
          line.socket.destroy();
        }
        const rows = isTagged ? STREAMED : STREAMED.filter(({ name }) => !TOGETHER.has(name));
        const between = { torcPorts: [node.port], redisPort: redis.port, rows, isTagged };
        const problems = await runStream({ ...between, seed, commands, protocol, coverage, goesOn: false });
        assert.deepEqual(problems, [], `TORC_SEED=${seed} repeats it\n${problems.join('\n')}`);
      });
    }
  }

  test('every command that has keys was compared', () => {
    const missing = new Set(coverage.missing(new Set()));
    const keyed = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).filter(({ keys }) => keys[0] > 0);
    assert.deepEqual(
      keyed.filter(({ name }) => missing.has(name) && !isOnlyTorc(name)).map(({ name }) => name),
      [],
    );
  });
});
