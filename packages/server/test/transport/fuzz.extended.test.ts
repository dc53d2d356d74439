/**
 * Fuzzes a node's peer port with thousands of connections that send malformed data, while two nodes exchange messages
 * through that port. Each such connection must be closed or be harmless. No message between the two nodes may be lost,
 * altered or injected.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import { pseudoRandomBytes } from '@torc/testkit/conformance/suite';
import { SimRandom } from '@torc/sim/random';
import { SEED } from '@torc/testkit/seed';
import { FRAME_KIND_BYE, FRAME_KIND_MESSAGE, FRAME_KIND_LIVENESS_PROBE, type FrameKind } from '@torc/wire/frame/frame';
import { until } from '@torc/testkit/until';
import { identityOf } from './conformance-fixtures.ts';
import { openPort } from './peer-port.ts';
import { frameOf, helloFrame, RawPeer } from '@torc/testkit/clients/raw-peer';

const MALFORMED_CONNECTIONS = 4000;
const AT_ONCE = 25;
const LIMIT_MS = 60_000;

/** Generates the bytes that one fuzzing connection sends. */
function said(random: SimRandom): Uint8Array {
  const frames = [
    helloFrame(identityOf('stranger', 1 + random.below(9))),
    frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(random.below(3000), 1 + random.below(1000))),
    frameOf(FRAME_KIND_LIVENESS_PROBE, 2, new Uint8Array(0)),
    frameOf(FRAME_KIND_MESSAGE, 3, pseudoRandomBytes(random.below(60), 1 + random.below(1000))),
    frameOf(random.below(6) as FrameKind, 4, pseudoRandomBytes(random.below(100))),
    frameOf(FRAME_KIND_BYE, 5, Uint8Array.of(1 + random.below(8))),
  ];
  const bytes = Buffer.concat(frames.slice(0, 1 + random.below(frames.length)));
  for (let n = random.below(4); n > 0; n -= 1) {
    const at = random.below(bytes.length);
    bytes[at] = random.chance(0.5) ? random.below(256) : (bytes[at] as number) ^ (1 << random.below(8));
  }
  return bytes.subarray(0, random.chance(0.3) ? random.below(bytes.length) : bytes.length);
}

async function visit(port: number, random: SimRandom): Promise<number> {
  const raw = await RawPeer.connect(port);
  const bytes = said(random);
  const middle = random.below(bytes.length + 1);
  raw.socket.write(bytes.subarray(0, middle));
  raw.socket.write(bytes.subarray(middle));
  if (random.chance(0.3)) raw.socket.resetAndDestroy();
  else raw.socket.end();
  await raw.ended;
  return raw.heard.length;
}

/** Sends messages one at a time, and compares each echo with the message that was sent. */
function talk(connect: (received: (bytes: Uint8Array) => void, closed: () => void) => Connection): {
  readonly answers: () => number;
  readonly faults: string[];
  begin(): void;
} {
  let count = 0;
  const faults: string[] = [];
  const message = (at: number): Uint8Array => pseudoRandomBytes(1 + ((at * 37) % 900), at + 1);
  const say = (): void => void connection.send(message(count), 0, message(count).length);
  const connection: Connection = connect(
    (bytes) => {
      if (!Buffer.from(bytes).equals(message(count))) faults.push(`answer ${count} is not what was said`);
      count += 1;
      say();
    },
    () => void faults.push(`closed after ${count} answers`),
  );
  return { answers: () => count, faults, begin: say };
}

test(`${MALFORMED_CONNECTIONS} malformed connections do not affect a peer connection (TORC_SEED=${SEED})`, async () => {
  await using port = await openPort(identityOf('a'));
  await using other = await openPort(identityOf('b'), () => ({ host: '127.0.0.1', port: port.port, node: 'a' }));
  const talking = talk((received, closed) =>
    other.transport.connect('a', 'urgent', {
      opened: () => {},
      received: (bytes, start, end) => received(bytes.subarray(start, end)),
      drained: () => {},
      closed,
    }),
  );
  talking.begin();
  await until('the two talk', LIMIT_MS, () => talking.answers() > 0);
  const random = new SimRandom(SEED);
  let heardSomething = 0;
  for (let done = 0; done < MALFORMED_CONNECTIONS; done += AT_ONCE) {
    const before = talking.answers();
    const visits = await Promise.all(Array.from({ length: AT_ONCE }, () => visit(port.port, random)));
    heardSomething += visits.filter((bytes) => bytes > 0).length;
    await until('the two go on', LIMIT_MS, () => talking.answers() > before);
    assert.deepEqual(talking.faults, [], `after ${done} strangers`);
  }
  assert.ok(heardSomething > MALFORMED_CONNECTIONS / 20, `only ${heardSomething} got as far as an answer`);
  await until('all strangers are gone', LIMIT_MS, () => port.taken.length === 1);
  assert.deepEqual(talking.faults, []);
});
