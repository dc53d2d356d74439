/** Follows a standalone node through changes of every type, compactions, flushes and restarts of the follower. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ListedPoint, pointFileName } from '@torc/cli/backup/points/point-file';
import { timeText } from '@torc/cli/backup/times';
import { SimRandom } from '@torc/sim/random';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import { STATE_LAST_RECOVERY_POINT_MS } from '@torc/storage/state-variable-ids';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import {
  arrayOf,
  assertSameContents,
  type CommandArguments,
  commandsForEveryType,
  readAllKeys,
  sendCommands,
} from '@torc/testkit/clients/store-contents';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { open } from 'torc';
import { FollowedLocation } from '../../support/followed-location.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

function randomChange(random: SimRandom): CommandArguments {
  const [n, text] = [String(random.below(400)), String(random.uint32()).repeat(1 + random.below(4) ** 5)];
  return random.pick([
    ['RPUSH', 'list', ...arrayOf(40, (index) => `${index}${text}`)],
    ['LSET', 'list', n, text],
    ['LTRIM', 'list', n, '-1'],
    ['HSET', 'hash', `f${n}`, text],
    ['HDEL', 'hash', ...arrayOf(30, (index) => `f${Number(n) + index}`)],
    ['ZADD', 'zset', n, text],
    ['ZREMRANGEBYRANK', 'zset', '0', '30'],
    ['XADD', 'stream', '*', 'field', text],
    ['JSON.SET', 'json', `$[${n}]`, `"${text}"`],
    ['SETBIT', 'bits', String(random.below(1_000_000)), '1'],
    ['APPEND', 'bits', text],
    ['PEXPIREAT', random.pick(['bits', 'hash']), String(4_102_444_800_000 + Number(n))],
    ['COPY', random.pick(['list', 'bits', 'string:1']), 'copy', 'REPLACE'],
    ['RENAME', 'copy', 'renamed'],
    ['DEL', `string:${n}`, 'renamed'],
  ]);
}

describe('torc backup follow on a standalone node', { timeout: 600_000 }, () => {
  const place = new TorcShellSandbox();
  let target: StandaloneNode;
  before(async () => (target = await StandaloneNode.start()));
  after(() => Promise.all([target[Symbol.asyncDispose](), place.remove()]));

  async function torc(line: string, port: number, code = 0): Promise<string> {
    const ran = await place.sh(`torc backup ${line}`, port);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran.text + ran.err;
  }

  test('every point restores exactly, across compactions, a restart of the follower and a lost feed', async () => {
    await using node = await StandaloneNode.start();
    await using location = new FollowedLocation(join(place.folder, 'random'));
    using client = await RawRespClient.connect(node.port);
    await sendCommands(node.port, ...commandsForEveryType(1000), ['SETBIT', 'bits', '500000', '1']);
    await location.follow(node.port);
    const [random, states] = [new SimRandom(1), new Map<number, Map<string, string>>()];
    for (let round = 0; round < 24; round += 1) {
      if (round % 10 === 9) await location[Symbol.asyncDispose]();
      for (let count = 0; count < 25; count += 1) await client.command(...randomChange(random));
      if (round % 3 === 1) await node.evict();
      if (round % 6 === 4) await node.compact();
      if (round === 19) await sendCommands(node.port, ['TORC.FEED', 'STOP']);
      if (round % 10 === 9) await location.follow(node.port);
      states.set((await location.nextPoint(node.port)).timeMs, await readAllKeys(node.port));
    }
    assert.equal(location.lines.filter((line) => line.startsWith('comparing all keys')).length, 1);
    for (const [timeMs, expected] of states) {
      await location.restore(timeMs, target.port);
      assertSameContents(await readAllKeys(target.port), expected);
    }
  });

  test('an idle store writes nothing, and a small change of a large value reads and stores little', async (context) => {
    await using node = await StandaloneNode.start();
    await using location = new FollowedLocation(join(place.folder, 'large'));
    const random = new SimRandom(2);
    const noise = (): string => arrayOf(100, () => random.uint32().toString(36)).join('');
    await sendCommands(node.port, ...arrayOf(30, () => ['RPUSH', 'list', ...arrayOf(1000, noise)]));
    await sendCommands(node.port, ['SET', 'text', arrayOf(2000, noise).join('')], ['APPEND', 'text', 'x']);
    await node.evict();
    await location.follow(node.port);
    await sleep(1000);
    assert.equal((await location.history()).points.length, 1);
    const reads = context.mock.method(ScanBlockSource.prototype, 'peek');
    await sendCommands(
      node.port,
      ['RPUSH', 'list', 'x'],
      ['LSET', 'list', '15000', 'x'],
      ['SETRANGE', 'text', '9', 'x'],
    );
    const { timeMs } = await location.nextPoint(node.port);
    const sizeBytes = (await location.history()).ranges[0]?.sizeBytes ?? Infinity;
    assert.ok(
      sizeBytes < 40_000 && reads.mock.callCount() < 100,
      `${sizeBytes} bytes, ${reads.mock.callCount()} blocks`,
    );
    reads.mock.restore();
    await location.restore(timeMs, target.port);
    assertSameContents(await readAllKeys(target.port), await readAllKeys(node.port));
  });

  test('the follower takes new backups, and prunes what is older than --keep', async () => {
    await using node = await StandaloneNode.start();
    await using location = new FollowedLocation(join(place.folder, 'short'));
    await location.follow(node.port, { keepMs: 1500 });
    const beganMs = Date.now();
    await until('the first points are pruned', 60_000, async () => {
      await location.nextPoint(node.port);
      return ((await location.history()).points[0]?.timeMs ?? 0) > beganMs + 2000;
    });
    await location[Symbol.asyncDispose]();
    const { backups, ranges } = await location.history();
    assert.ok(backups.length <= 5 && ranges.length === 1, JSON.stringify([backups, ranges]));
    assert.match(await torc('verify short', 1), /recovery points are intact/);
  });

  test('verify, list and restore report a deleted newest point, until a follower has added another', async () => {
    await using node = await StandaloneNode.start();
    await using location = new FollowedLocation(join(place.folder, 'truncated'));
    await location.follow(node.port);
    await location.nextPoint(node.port);
    await location[Symbol.asyncDispose]();
    const { points } = await location.history();
    const [previous, newest] = points.slice(-2) as [ListedPoint, ListedPoint];
    assert.match(await torc('verify truncated', 1), new RegExp(`^verified up to ${timeText(newest.timeMs)} `, 'm'));
    await location.archive.target.delete(pointFileName(newest));
    const report = JSON.parse(await torc('verify truncated --json', 1, 1)) as Record<string, unknown>;
    const problem = `the recovery point ${timeText(newest.timeMs)} is missing`;
    const advice = "to accept the loss, delete the location's folder point-receipts";
    assert.deepEqual([report['verifiedUntilMs'], report['problems']], [previous.timeMs, [`${problem}: ${advice}`]]);
    const listed = JSON.parse(await torc('list truncated --json', 1, 1)) as Record<string, unknown>;
    assert.equal(listed['missingNewestMs'], newest.timeMs);
    assert.match(
      await torc('list truncated', 1, 1),
      /^not covered: the newest recovery points are missing.*\n.* point-receipts$/m,
    );
    assert.match(await torc('restore truncated', target.port, 1), /no recovery point covers/);
    await location.follow(node.port);
    await location.nextPoint(node.port);
    await location[Symbol.asyncDispose]();
    assert.ok(location.lines.includes(problem));
    assert.equal((await location.history()).ranges.length, 2);
    await torc('verify truncated', 1);
    await assert.rejects(location.restore(newest.timeMs, target.port), /no recovery point covers/);
  });

  test('unfollow stops only the feeds that are confirmed, and a later follower misses nothing', async () => {
    await using node = await StandaloneNode.start();
    await using location = new FollowedLocation(join(place.folder, 'unfollowed'));
    const { engine } = node.server.node;
    await sendCommands(node.port, ['SELECT', '1'], ['TORC.FEED', 'START', 'KEEP', '86401'], ['TORC.FEED', 'START']);
    await location.follow(node.port);
    const [, cursor] = await sendCommands(node.port, ['SELECT', '2'], ['TORC.FEED', 'CURSOR']);
    await until('a point is reported', 60_000, async () => engine.state(STATE_LAST_RECOVERY_POINT_MS) > 0);
    await location[Symbol.asyncDispose]();
    assert.match(await torc('unfollow', node.port, 1), /feed of database 0-15,.*\n.*nothing was changed/);
    assert.ok(engine.state(STATE_LAST_RECOVERY_POINT_MS) > 0);
    assert.match(
      await torc('unfollow --databases 0,3-15 --yes', node.port),
      /stopped .* database 0,3-15;.*\nkept .* database 1[,-]2\n/,
    );
    assert.deepEqual(JSON.parse(await torc('unfollow --databases 0 --json', node.port)), {
      stopped: [],
      kept: [1, 2],
      unreached: [],
    });
    assert.equal(engine.state(STATE_LAST_RECOVERY_POINT_MS), 0);
    const [, page] = await sendCommands(node.port, ['SELECT', '2'], ['TORC.FEED', 'READ', replyToText(cursor)]);
    assert.ok(Array.isArray(page));
    assert.match(replyToText((await sendCommands(node.port, ['SELECT', '1'], ['TORC.FEED', 'INFO']))[1]), /86401/);

    await sendCommands(node.port, ['SET', 'unseen', '1']);
    await location.follow(node.port);
    await location.restore((await location.nextPoint(node.port)).timeMs, target.port);
    assert.equal(replyToText((await sendCommands(target.port, ['GET', 'unseen']))[0]), '1');
    assert.match(await torc('unfollow backups', node.port, 2), /takes no location/);
    assert.match(await torc('list', node.port, 2), /missing required argument 'location'/);
  });

  test('unfollow names a member that is down, and fails', async () => {
    await using ring = await TorcRing.start();
    await ring.nodes[2]?.stop();
    assert.match(await torc('unfollow', ring.ports[0] as number, 1), /cannot reach n3,/);
  });

  test('an embedded store is followed', async () => {
    await using store = await open();
    const { port } = await store.listen({ port: 0 });
    await using location = new FollowedLocation(join(place.folder, 'embedded'));
    await location.follow(port);
    await store.put('order', 'paid');
    await location.restore((await location.nextPoint(port)).timeMs, target.port);
    assert.equal(replyToText((await sendCommands(target.port, ['GET', 'order']))[0]), 'paid');
  });

  test("the manual's user follows a database with siblings", async () => {
    await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '16', '--bucket', 'db2:siblings'] });
    const { port: source } = ring.node(1);
    const page = readFileSync(new URL('../../../docs/operating/backup.md', import.meta.url), 'utf8');
    await sendCommands(source, ['ACL', 'SETUSER', ...(/^user (.*)$/m.exec(page)?.[1] ?? '').split(' ')]);
    await place.sh('echo password > password');
    const login = ['--port', String(source), '--user', 'backup', '--password-file', 'password'];
    const follower = await place.start(/created/, 'backup', 'follow', 'siblings', '--every', '100ms', ...login);
    await sendCommands(
      source,
      ['SELECT', '2'],
      ...['old', 'new'].map((one) => ['TORC.PUT', 'cart', one, 'CONTEXT', '01']),
    );
    await new FollowedLocation(join(place.folder, 'siblings')).nextPoint(source);
    assert.equal(await follower.stop(), 0, follower.output);
    await sendCommands(source, ['FLUSHALL']);
    await torc('restore siblings --replace', source);
    assert.match(
      replyToText((await sendCommands(source, ['SELECT', '2'], ['TORC.GET', 'cart']))[1]),
      /\bnew\b.*\bold\b/s,
    );
  });

  test('the command survives being killed, encrypts, reports its point, and refuses another store', async () => {
    const [metricsPort = 0] = await freePorts(1);
    const port = await place.node('--metrics-port', String(metricsPort));
    await place.sh(`echo ${'7'.repeat(64)} > key`);
    const follow = (wanted: RegExp) =>
      place.start(wanted, 'backup', 'follow', 'cli', '--every', '100ms', '--key-file', 'key', '--port', String(port));
    const untilSaved = async (): Promise<string> => {
      const nowMs = Date.now();
      await until('the metric has passed the present', 60_000, async () => {
        const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
        return Number(/^torc_last_recovery_point_timestamp_seconds (.*)/m.exec(metrics)?.[1]) * 1000 > nowMs;
      });
      return timeText(Date.now());
    };
    await sendCommands(port, ['SET', 'order', 'old'], ['ACL', 'SETUSER', 'former', 'on']);
    const first = await follow(/created the backup/);
    const early = await untilSaved();
    first.child.kill('SIGKILL');
    await sendCommands(port, ['SET', 'order', 'new']);
    const second = await follow(/continuing from the recovery point/);
    await untilSaved();
    await sendCommands(port, ['ACL', 'DELUSER', 'former']);
    await untilSaved();
    assert.equal(await second.stop(), 0, second.output);
    const restored = async (options: string): Promise<string> => {
      await sendCommands(target.port, ['FLUSHALL']);
      assert.match(await torc(`restore cli --key-file key ${options}`, target.port), /restored the recovery point 2/);
      return (await sendCommands(target.port, ['GET', 'order'], ['ACL', 'USERS'])).flat().map(replyToText).join(' ');
    };
    assert.equal(await restored(''), 'new default');
    assert.equal(await restored(`--at ${early}`), 'old default former');
    assert.match(await torc('list cli --key-file key', 1), /^covered +2/m);
    assert.match(await torc('follow cli', port, 1), /is encrypted/);
    assert.match(await torc('follow cli --key-file key', target.port, 1), /is of another store/);
    assert.match(replyToText((await sendCommands(target.port, ['TORC.FEED', 'INFO']))[0]), /off/);
  });
});
