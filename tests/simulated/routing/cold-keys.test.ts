/**
 * Tests forwarded commands whose keys are on the leader's disk. The keys are loaded asynchronously, and a command has
 * no effect until all of its keys are loaded.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { argsFromValues } from '@torc/commands/args';
import {
  encodeForwardedCommand,
  replyBytesOfLeaderResult,
  encodeTransaction,
} from '@torc/commands/routing/wire-format';
import type { CommandResult } from '@torc/ring/request';
import { WaitingCommand } from '@torc/node/scheduling/waiting-command';
import { coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const KEYS = 40;

/** Starts a server whose keys `k0`, `k1`, … are in one SSTable and not in memory. Each disk read takes 50 ms. */
async function coldWorld(): Promise<RespWorld> {
  const world = await RespWorld.open({
    cruelty: 1,
    engine: { blockBytes: 256 },
    disk: { faults: { laterMs: [50, 50] } },
  });
  const client = new PlainClient(world);
  client.send(...Array.from({ length: KEYS }, (_, n) => `SET k${n} ${coldValueOf(n)}`));
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === KEYS, 60_000));
  await world.scheduler.settle(world.node.flush());
  assert.equal(world.node.engine.isInMemory, false);
  return world;
}

function words(text: string): ReturnType<typeof argsFromValues> {
  return argsFromValues(text.split(' '));
}

/** Runs a forwarded command. Returns its reply, and the number of times that it had to wait for a disk load. */
async function carry(world: RespWorld, body: Uint8Array): Promise<{ readonly reply: string; readonly loads: number }> {
  let waiting: WaitingCommand | undefined;
  for (let loads = 0; ; loads += 1) {
    const result = world.server.runner.run(body, 0, 0, undefined, waiting) as CommandResult | WaitingCommand;
    if (!(result instanceof WaitingCommand))
      return { reply: Buffer.from(replyBytesOfLeaderResult(result.reply).view()).toString(), loads };
    waiting = result;
    await world.scheduler.settle(result.repeat(() => true));
  }
}

test('a forwarded command or transaction loads its keys from disk once, and then runs', async () => {
  const world = await coldWorld();
  const value = coldValueOf(7);
  const got = await carry(world, encodeForwardedCommand(words('GET k7'), 0, 2));
  assert.deepEqual(got, { reply: `$${value.length}\r\n${value}\r\n`, loads: 1 });
  const appended = await carry(world, encodeForwardedCommand(words('APPEND k8 x'), 0, 2));
  assert.deepEqual(appended, { reply: `:${coldValueOf(8).length + 1}\r\n`, loads: 1 });
  const watched = await carry(world, encodeForwardedCommand(words('WATCH k9 none'), 0, 2));
  assert.match(watched.reply, /^\*2\r\n:\d+\r\n:-\d+\r\n$/);
  const commands = ['APPEND k10 x', 'STRLEN k11'].map((text) => ({ args: words(text), db: 0 }));
  const done = await carry(world, encodeTransaction([], commands, 2));
  assert.deepEqual(done, { reply: `*2\r\n:${coldValueOf(10).length + 1}\r\n:${coldValueOf(11).length}\r\n`, loads: 1 });
});

test('a forwarded command that is truncated or has an unknown version gets an error, and has no effect', async () => {
  const world = await coldWorld();
  const sound = encodeForwardedCommand(words('SET k1 changed'), 0, 2);
  const strange = [
    new Uint8Array(0),
    Uint8Array.from([9, ...sound.slice(1)]),
    Uint8Array.from([1, 7, ...sound.slice(2)]),
  ];
  for (const body of [...strange, ...Array.from({ length: sound.length - 1 }, (_, end) => sound.slice(0, end))]) {
    assert.match((await carry(world, body)).reply, /^-ERR malformed forwarded command: /);
  }
  assert.match(
    (await carry(world, encodeForwardedCommand(words('STRLEN k1'), 0, 2))).reply,
    new RegExp(`^:${coldValueOf(1).length}\r`),
  );
});

test("a second, identical forwarded FLUSHDB runs again instead of returning the first one's result", async () => {
  const world = await coldWorld();
  const flush = encodeForwardedCommand(words('FLUSHDB'), 0, 2);
  await carry(world, flush);
  await carry(world, encodeForwardedCommand(words('SET restored v'), 0, 2));
  assert.equal((await carry(world, flush)).reply, '+OK\r\n');
  assert.equal(world.node.engine.valueCount(0), 0);
});
