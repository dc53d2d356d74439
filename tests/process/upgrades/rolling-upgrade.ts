/**
 * Upgrades a ring of the previous release node by node, under the workloads of the fault-injection tests. They cover
 * writes, deletes, counters, contexts, expiry, MULTI, lists, blocking commands and scripts. No acknowledged write may
 * be lost, and the histories of ordered commands must be linearizable. Upgraded nodes also get the level `sloppy`, and
 * the clients of `new-defaults-load.ts`. TORC_SEED=N repeats the commands.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import { SimRandom } from '@torc/sim/random';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import { NemesisClient } from '@torc/testkit/nemesis/client';
import { countUndeletedExpiredKeys, checkAllKeys } from '@torc/testkit/nemesis/final-check';
import { isForbiddenAnomaly } from '@torc/testkit/nemesis/key-history';
import { NemesisLoad, SIBLING_VALUES_DB_NUMBER } from '@torc/testkit/nemesis/load';
import { leaderExecutedCommandMix, strictConsistencyCommandMix } from '@torc/testkit/nemesis/command-mixes';
import { checkLinearizability, LinearizabilityLoad } from '@torc/testkit/nemesis/linearizability-load';
import { JobQueueLoad } from '@torc/testkit/nemesis/queue-load';
import { REPOSITORY_ROOT, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { waitUntilJoined, fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { SEED } from '@torc/testkit/seed';
import { until } from '@torc/testkit/until';
import { NewDefaultsLoad } from './new-defaults-load.ts';

export interface RollingUpgrade {
  /** The previous release, such as `0.6`. */
  readonly name: string;
  readonly commit: string;
  /** Flags for the founders. Database 0 must be sharded, because the checks need a leader on each member. */
  readonly flags: readonly string[];
}

const { version } = JSON.parse(readFileSync(join(REPOSITORY_ROOT, 'package.json'), 'utf8')) as { version: string };

const CLIENTS = 6;
const THINK_MS = 10;
/** The number of acknowledged writes that each workload must reach at each stage of the upgrade. */
const WRITES_PER_STAGE = 400;
/** The same for each kind of call on the upgraded nodes. */
const CALLS_PER_STAGE = 20;
const TIMEOUT_MS = 120_000;
const NO_LEADER = 0;

/** A small memtable, so that the old release leaves tables and a log. */
export const UPGRADE_FLAGS = ['--bucket', `db${SIBLING_VALUES_DB_NUMBER}:siblings`, '--memtable', '1mb'];

export class UpgradeLoads implements AsyncDisposable {
  readonly #ports: readonly number[];
  readonly #random = new SimRandom(SEED);
  readonly #plain: NemesisLoad;
  readonly #ordered = new LinearizabilityLoad();
  readonly #queues = new JobQueueLoad();
  readonly #newDefaults = new NewDefaultsLoad();
  readonly #callers: NemesisClient[] = [];

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    const random = this.#random.fork('plain');
    this.#plain = new NemesisLoad({ ports, random, clients: CLIENTS, thinkMs: THINK_MS, stampDisorder: 'none' });
    this.#plain.begin();
    for (let n = 0; n < CLIENTS; n += 1) {
      const caller = this.#caller(n % 2 === 0);
      this.#ordered.add(
        caller,
        caller.isStrict ? strictConsistencyCommandMix : leaderExecutedCommandMix,
        this.#random.fork(`calls ${n}`),
        THINK_MS,
      );
    }
    for (let n = 0; n < CLIENTS / 2; n += 1) {
      this.#queues.add(this.#caller(n % 2 === 0), this.#random.fork(`jobs ${n}`), THINK_MS);
    }
  }

  async runStage(): Promise<void> {
    const counts = (): number[] => [
      this.#plain.count('write strict answered'),
      this.#plain.count('write sloppy answered'),
      this.#ordered.acknowledgedWrites,
      this.#queues.totals.pushed + this.#queues.totals.taken,
    ];
    const wanted = counts().map((count) => count + WRITES_PER_STAGE);
    const isEnough = (): boolean => counts().every((count, at) => count >= (wanted[at] ?? 0));
    await until('enough writes are acknowledged', TIMEOUT_MS, isEnough);
  }

  /**
   * Adds clients to a node that has been upgraded, and waits until the upgraded nodes have served each kind of call.
   */
  async runOnUpgraded(port: number): Promise<void> {
    const counts = (): number[] => Object.values(this.#newDefaults.counts);
    const wanted = counts().map((count) => count + CALLS_PER_STAGE);
    this.#newDefaults.add(port);
    await until('the upgraded nodes serve calls on several keys', TIMEOUT_MS, () => {
      assert.deepEqual(this.#newDefaults.violations.slice(0, 10), []);
      return counts().every((count, at) => count >= (wanted[at] ?? 0));
    });
  }

  async stop(): Promise<void> {
    await Promise.all([
      this.#plain.finish(),
      this.#ordered.finish(),
      this.#queues.finish(),
      this.#newDefaults.finish(),
    ]);
  }

  /** Reads every key, and checks all results that the clients have observed. */
  async assertNothingLost(): Promise<void> {
    const [plain, ordered] = [this.#plain, this.#ordered];
    await checkAllKeys(this.#ports, plain);
    const disorders = await checkLinearizability(ordered.histories, this.#caller(true));
    const jobs = await this.#queues.judge(this.#caller(true));
    const wrong = [
      ...plain.violations.filter(isForbiddenAnomaly),
      ...plain.complaints,
      ...disorders,
      ...jobs,
      ...this.#newDefaults.violations,
    ];
    assert.deepEqual(wrong.slice(0, 10), [], `TORC_SEED=${SEED}`);
    for (const name of ['INCR', 'GETDEL', 'MULTI']) assert.ok((ordered.answered.get(name) ?? 0) >= 50, name);
    assert.ok(plain.expiring >= 50, `only ${plain.expiring} values with an expiry were written`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    for (const caller of this.#callers) caller.close();
  }

  #caller(isStrict: boolean): NemesisClient {
    const caller = new NemesisClient(this.#ports, this.#random.fork(`ports ${this.#callers.length}`), isStrict);
    this.#callers.push(caller);
    return caller;
  }
}

async function isUpgraded({ port }: TorcProcess): Promise<boolean> {
  using client = await RawRespClient.connect(port);
  return replyToText(await client.command('INFO', 'server')).includes(`torc_version:${version}\r\n`);
}

/** A hash tag for each member, of a partition that it leads. A restarted member leads again after ten seconds. */
function tagsOfLeaders(ring: TorcRing): Promise<string[]> {
  const tags = Array.from({ length: 100 }, (_, n) => `tag${n}`);
  return until('every member leads a partition', TIMEOUT_MS, async () => {
    const leaders = (await fetchTorcProcessStatus(ring.node(1))).ring?.classes[0]?.leaders ?? [];
    const leaderOf = (tag: string): number =>
      leaders[partitionOf(ringPositionOf(Buffer.from(tag), 0, tag.length), Math.log2(leaders.length))] ?? NO_LEADER;
    const byLeader = new Map(tags.map((tag) => [leaderOf(tag), tag]));
    byLeader.delete(NO_LEADER);
    return byLeader.size === ring.nodes.length ? [...byLeader.values()] : undefined;
  });
}

/** Runs a check for all nodes and items at once, because the loads keep the machine busy for as long as it takes. */
async function checkAtEveryNode<T>(
  { ports }: TorcRing,
  items: readonly T[],
  check: (port: number, item: T) => Promise<unknown>,
): Promise<void> {
  await Promise.all(ports.flatMap((port) => items.map((item) => check(port, item))));
}

/** The loads tolerate refusals, so they would not notice if one release could not forward to the other. */
async function assertEveryNodeReachesEveryLeader(ring: TorcRing): Promise<void> {
  await checkAtEveryNode(ring, await tagsOfLeaders(ring), async (port, tag) => {
    await until(`the node on port ${port} reaches the leader of ${tag}`, TIMEOUT_MS, async () => {
      const key = `{${tag}}${randomInt(2 ** 32)}`;
      using client = await RawRespClient.connect(port);
      const lines = [
        `INCR ${key}`,
        'MULTI',
        `INCRBY ${key} 2`,
        `EXPIRE ${key} 9999`,
        'EXEC',
        `PERSIST ${key}`,
        `DEL ${key}`,
      ];
      const replies = await Promise.all(lines.map((line) => client.command(...line.split(' '))));
      // A busy machine can cause an election. A wrong reply is never retried.
      if (replies.some((reply) => reply instanceof ErrorReply && /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /.test(reply.message)))
        return undefined;
      assert.deepEqual(replies, [1, 'OK', 'QUEUED', 'QUEUED', [3, 1], 1, 1]);
      return true;
    });
  });
}

/** Commands with messages or forwarded forms of their own, which the loads do not send. */
async function assertOtherCommands(ring: TorcRing): Promise<void> {
  await checkAtEveryNode(ring, ['a', 'b', 'c', 'd'], async (port, tag) => {
    await until(`the node on port ${port} answers`, TIMEOUT_MS, async () => {
      using client = await RawRespClient.connect(port);
      const [key, other] = [`{${tag}}${randomInt(2 ** 32)}`, `{other}${randomInt(2 ** 32)}`];
      const lines = [
        `SETNX ${key} a; MULTI; SET ${key} b IFEQ a; EXEC; RENAME ${key} ${other}; GETDEL ${other}`,
        `ZADD ${key} 1 m; MULTI; ZRANK ${key} m WITHSCORE; EVAL return(7) 1 ${key}; EXEC; DEL ${key}`,
        'PUBLISH news hello; CLIENT TRACKING ON; SELECT 15; MULTI; DBSIZE; EXEC',
      ].flatMap((group) => group.split('; '));
      const texts: string[] = [];
      for (const line of lines) texts.push(replyToText(await client.command(...line.split(' '))));
      if (texts.some((text) => /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /.test(text))) return undefined;
      const results = texts.filter((text) => text !== 'OK' && text !== 'QUEUED');
      assert.deepEqual(results, ['1', '[OK]', 'b', '1', '[[0, 1], 7]', '1', '0', '[0]']);
      return true;
    });
  });
}

/** An upgraded node forwards the level `sloppy` to leaders of either release, and lists the clients of all members. */
async function assertNewCommands(ring: TorcRing, { port }: TorcProcess): Promise<void> {
  await until(`the node on port ${port} serves the new defaults`, TIMEOUT_MS, async () => {
    using client = await RawRespClient.connect(port);
    const keys = Array.from({ length: 12 }, () => `sloppy${randomInt(2 ** 32)}`);
    const lines = ['CLIENT LIST', 'TORC.LEVEL READ sloppy WRITE sloppy', ...keys.map((key) => `INCR ${key}`)];
    const texts: string[] = [];
    for (const line of lines) texts.push(replyToText(await client.command(...line.split(' '))));
    if (texts.some((text) => /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /.test(text))) return undefined;
    const [clients = '', levels, ...counts] = texts;
    assert.deepEqual([levels, counts], ['[read, sloppy, write, sloppy]', keys.map(() => '1')]);
    return new Set(clients.match(/ node=\S+/g)).size === ring.nodes.length || undefined;
  });
}

/** Loads a library through each node. All nodes must be able to call these, and those of the earlier stages. */
async function assertFunctions(ring: TorcRing, loaded: string[]): Promise<void> {
  const untilReply = async (port: number, expected: string, ...command: string[]): Promise<void> => {
    using client = await RawRespClient.connect(port);
    await until(`${command[0]} on port ${port} returns ${expected}`, TIMEOUT_MS, async () => {
      const text = replyToText(await client.command(...command));
      if (/^(UNAVAILABLE|UNKNOWN|TIMEOUT|ERR Function not found)/.test(text)) return undefined;
      assert.equal(text, expected);
      return true;
    });
  };
  for (const port of ring.ports) {
    const name = `library${loaded.length}`;
    const source = `#!lua name=${name}\nredis.register_function('${name}', function() return '${name}' end)`;
    await untilReply(port, name, 'FUNCTION', 'LOAD', 'REPLACE', source);
    loaded.push(name);
  }
  await checkAtEveryNode(ring, loaded, (port, name) => untilReply(port, name, 'FCALL', name, '1', name));
}

export function testRollingUpgrade(upgrade: RollingUpgrade): void {
  const { name, commit, flags } = upgrade;
  const release = installEarlierRelease(commit);

  test(`a ring of release ${name} is upgraded node by node under load, and loses nothing`, {
    skip: skipUnlessTorc || release.missing,
    timeout: 900_000,
  }, async () => {
    await using ring = await TorcRing.start({ checkout: release.checkout, flags: [...UPGRADE_FLAGS, ...flags] });
    await using loads = new UpgradeLoads(ring.ports);
    const libraries: string[] = [];
    await Promise.all([loads.runStage(), assertFunctions(ring, libraries)]);

    for (const node of ring.nodes) {
      assert.equal(await isUpgraded(node), false);
      assert.equal(await node.stop(), 0, node.output);
      await node.upgrade();
      await waitUntilJoined(node);
      assert.equal(await isUpgraded(node), true);
      if (node !== ring.nodes.at(-1)) await assertEveryNodeReachesEveryLeader(ring);
      await Promise.all([
        loads.runStage(),
        loads.runOnUpgraded(node.port),
        assertNewCommands(ring, node),
        assertOtherCommands(ring),
        assertFunctions(ring, libraries),
      ]);
    }

    await loads.stop();
    await ring.run('torc converge --wait');
    await loads.assertNothingLost();
    assert.equal(await countUndeletedExpiredKeys(ring.ports), 0, 'expired values are deleted');
    await ring.run('torc verify');
  });
}
