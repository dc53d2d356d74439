/**
 * The scenario of `round-trips.*.test.ts`: values and elements of the largest size pass through everything that carries
 * data, with default limits. The tests share one ring, and run in order.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { Redis } from 'ioredis';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { httpPortOf } from '@torc/testkit/clients/http-client';

export const VALUE: Buffer = randomBytes(16 * 1024 * 1024);

type Words = [string, ...(string | Buffer)[]];

/**
 * For each type except the sorted set, whose members have a lower limit on a ring: a command that stores `VALUE` under
 * a key of that name, and one whose reply contains it.
 */
export const COMMANDS_BY_TYPE: Record<string, { readonly write: Words; readonly read: Words }> = {
  string: { write: ['SET', 'string', VALUE], read: ['GET', 'string'] },
  hash: { write: ['HSET', 'hash', 'field', VALUE], read: ['HGETALL', 'hash'] },
  list: { write: ['RPUSH', 'list', 'small', VALUE], read: ['LRANGE', 'list', '0', '-1'] },
  set: { write: ['SADD', 'set', VALUE], read: ['SMEMBERS', 'set'] },
  stream: { write: ['XADD', 'stream', '1', 'field', VALUE], read: ['XRANGE', 'stream', '-', '+'] },
};

export class LargeValueScenario {
  readonly #types: readonly string[];
  #ring: TorcRing | undefined;

  /** Registers the hooks that start and stop the ring. */
  constructor(types: readonly string[]) {
    this.#types = types;
    before(async () => {
      const flags = ['--bucket', 'db2:siblings', '--http-port', '0'];
      this.#ring = await TorcRing.start({ flags });
    });
    after(() => this.#ring?.[Symbol.asyncDispose]());
  }

  get ring(): TorcRing {
    return this.#ring ?? assert.fail('the ring has not started');
  }

  async writeAll(): Promise<void> {
    for (const type of this.#types) await run(this.ring.node(1), COMMANDS_BY_TYPE[type]?.write as Words);
  }

  /** Reads every type, after the `setup` commands. */
  async assertStored(node: TorcProcess, ...setup: Words[]): Promise<void> {
    for (const type of this.#types)
      assertHasValue(await run(node, ...setup, COMMANDS_BY_TYPE[type]?.read as Words), type);
  }

  /** Runs a command line against a new standalone node, which must then have every type. */
  async assertLoads(line: string): Promise<void> {
    await using target = await TorcProcess.start();
    await this.ring.run(line, 0, target);
    await this.assertStored(target);
  }
}

export const OWN_COPY: Words = ['TORC.LEVEL', 'READ', 'one'];

export function defineRoundTripTests(world: LargeValueScenario): void {
  test('a replica that was away catches up', async () => {
    const away = world.ring.node(3);
    await away.stop();
    await world.ring.waitForFailover();
    await world.writeAll();
    await away.restart();
    await waitUntilReplicasCaughtUp(world.ring.nodes);
    await world.assertStored(away, OWN_COPY);
  });

  test('a backup is restored', async () => {
    await world.ring.run('torc backup create backups');
    await world.assertLoads('torc backup restore backups');
  });

  test('an RDB export is imported', async () => {
    await world.ring.run('torc export keys.rdb');
    await world.assertLoads('torc import keys.rdb');
  });

  test('scripts, DUMP and RESTORE, pub/sub and HTTP carry the value through a follower', async () => {
    const follower = world.ring.node(1);
    await run(follower, ['TORC.QUIESCE', 'n1', '3600000']);
    const script = 'redis.call("SET", KEYS[1], ARGV[1]) return redis.call("GET", KEYS[1])';
    assertHasValue(await run(follower, ['EVAL', script, '1', 'copy', VALUE]), 'script');
    const dump = (await run(follower, ['DUMP', 'hash'])) as Buffer;
    assertHasValue(await run(follower, ['RESTORE', 'copy', '0', dump, 'REPLACE'], ['HVALS', 'copy']), 'restored');
    const url = `http://127.0.0.1:${httpPortOf(follower)}/v1/keys/copy`;
    assert.equal((await fetch(url, { method: 'PUT', body: VALUE as Uint8Array<ArrayBuffer> })).status, 204);
    assertHasValue(Buffer.from(await (await fetch(url)).arrayBuffer()), 'HTTP');
    await run(follower, ['DEL', 'copy']);
    assertHasValue(await publishAndReceive(follower, world.ring.node(2)), 'message');
  });

  test('the error for a larger value names the setting', async () => {
    const node = world.ring.node(1);
    const larger = Buffer.alloc(VALUE.length + 1);
    await assert.rejects(run(node, ['SET', 'larger', larger]), /ERR value too long .*16777216.*--max-value-bytes/);
    await assert.rejects(run(node, ['RPUSH', 'larger', larger]), /ERR value too long .*--max-value-bytes/);
    await assert.rejects(run(node, ['SET', 'larger', Buffer.alloc(20_000_000)]), /Protocol error.*--max-value-bytes/);
  });

  test('a write without a majority is kept as a hint, and delivered', async () => {
    const [alone, ...others] = world.ring.nodes as [TorcProcess, ...TorcProcess[]];
    await Promise.all(others.map((node) => node.kill()));
    await world.ring.waitForNodesUp(1, 1);
    await run(alone, ['TORC.LEVEL', 'WRITE', 'sloppy'], ['SET', 'hinted', VALUE]);
    await Promise.all(others.map((node) => node.restart()));
    await waitUntilReplicasCaughtUp(world.ring.nodes);
    assertHasValue(await run(alone, ['TORC.LEVEL', 'READ', 'strict'], ['GET', 'hinted']), 'hint');
  });
}

/** Runs commands on a new connection, and returns the last reply. */
export async function run({ port }: TorcProcess, ...commands: Words[]): Promise<unknown> {
  const client = new Redis(port, { retryStrategy: () => null }).on('error', () => {});
  try {
    let reply: unknown;
    for (const [name, ...args] of commands) reply = await client.callBuffer(name, ...args);
    return reply;
  } finally {
    client.disconnect();
  }
}

export function assertHasValue(reply: unknown, what: string): void {
  const isFound = [reply].flat(4).some((item) => item instanceof Uint8Array && VALUE.equals(item));
  assert.ok(isFound, `the reply lacks the value: ${what}`);
}

async function publishAndReceive(from: TorcProcess, to: TorcProcess): Promise<unknown> {
  const subscriber = new Redis(to.port, { retryStrategy: () => null });
  try {
    await subscriber.subscribe('channel');
    const received = once(subscriber, 'messageBuffer', { signal: AbortSignal.timeout(60_000) });
    return (await Promise.all([received, run(from, ['PUBLISH', 'channel', VALUE])]))[0];
  } finally {
    subscriber.disconnect();
  }
}
