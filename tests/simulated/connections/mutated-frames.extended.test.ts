/**
 * Sends 100,000 mutated frames through an in-process server. Any exception, invariant violation or node shutdown fails
 * the test. Every client must get complete replies, and a well-behaved client must get correct replies promptly
 * throughout.
 *
 * `TORC_SEED=N` repeats the frames.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { randomMutatedRespFrame } from '@torc/testkit/clients/garbage';
import { SEED } from '@torc/testkit/seed';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

const FRAMES = 100_000;
const SHARE = 20;
/**
 * The time within which the well-behaved client must be answered. It is simulated time, which advances only during
 * waits.
 */
const SOON_MS = 100;

test(`${FRAMES} mutated frames affect neither the node nor a well-behaved client`, async () => {
  const random = new SimRandom(SEED).fork('garbage');
  const world = await RespWorld.open({ seed: SEED });
  const other = new PlainClient(world);
  let last = 'nothing';
  let broken = 0;
  for (let sent = 0; sent < FRAMES;) {
    const at = `TORC_SEED=${SEED}, behind ${sent} frames`;
    const clients = Array.from({ length: SHARE }, () => new PlainClient(world));
    for (const { socket } of clients) {
      const count = 1 + random.below(2 * SHARE);
      const bytes = Buffer.concat(Array.from({ length: count }, () => randomMutatedRespFrame(random)));
      sent += count;
      // Deliver the bytes in two fragments, as a network might.
      const cut = random.below(bytes.length + 1);
      socket.push(bytes.subarray(0, cut));
      socket.push(bytes.subarray(cut));
    }
    const value = `behind-${sent}`;
    other.replies.length = 0;
    other.send('GET kept', `SET kept ${value}`, 'GET kept');
    await world.scheduler.runUntil(() => other.replies.length === 3, SOON_MS);
    assert.deepEqual(other.replies, [last, 'OK', value], at);
    last = value;
    await world.scheduler.runFor(1);
    for (const client of clients) {
      assert.equal(client.unreadBytes, 0, `${at}: half a reply`);
      if (client.replies.some((reply) => reply.startsWith('ERR Protocol error'))) broken += 1;
      client.socket.destroy();
    }
    await world.scheduler.runFor(1);
    assert.equal(world.stopped, undefined, at);
    assert.equal(world.server.info.connections(), 1, at);
  }
  assert.ok(broken > FRAMES / 100, `only ${broken} connections were broken: the frames are too tame`);
  assert.equal(world.server.info.protocolErrors, broken);
  assert.equal(
    world.server.info.inputMemory.bytes + world.server.info.outputMemory.bytes,
    0,
    'nothing is left of them',
  );
});
