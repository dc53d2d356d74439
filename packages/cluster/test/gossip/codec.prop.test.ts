/** Tests the gossip encoding: the documented example, round trips and malformed input. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CodecError } from '@torc/base/errors';
import * as fc from 'fast-check';
import { decodeGossip, encodeGossip } from '../../src/gossip/codec.ts';
import {
  GOSSIP_TYPES,
  type GossipMessage,
  HEALTH_STATES,
  EMPTY_GOSSIPED_MEMBER_STATUS,
} from '../../src/gossip/messages.ts';

const PAGE = readFileSync(new URL('../../../../docs/internals/protocols/gossip-messages.md', import.meta.url), 'utf8');
const FACTS = {
  ...EMPTY_GOSSIPED_MEMBER_STATUS,
  epoch: 5,
  formatNumber: 1,
  release: '0.1.0',
  commandsPerSecond: 300,
  freeMiB: 100,
};
const EXAMPLE: GossipMessage = {
  type: 'ping',
  third: 0,
  entries: [
    { actor: 1, incarnation: 65_536, counter: 40, health: 'alive', accusers: [], facts: FACTS },
    {
      actor: 2,
      incarnation: 65_537,
      counter: 12,
      health: 'down',
      accusers: [1, 3],
      facts: EMPTY_GOSSIPED_MEMBER_STATUS,
    },
  ],
};

const number = fc.oneof(fc.nat(200), fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 1 }));
const plain = { noNullPrototype: true };
const numbers = { epoch: number, formatNumber: number, commandsPerSecond: number, freeMiB: number, hints: number };
const facts = fc.record(
  {
    ...numbers,
    oldestStamp: number,
    horizon: number,
    throttlePercent: fc.nat(100),
    release: fc.string({ maxLength: 32 }),
  },
  plain,
);
const state = { health: fc.constantFrom(...HEALTH_STATES), accusers: fc.array(number, { maxLength: 2 }) };
const entry = fc.record({ actor: number, incarnation: number, counter: number, ...state, facts }, plain);
const entries = fc.array(entry, { minLength: 1, maxLength: 16 });
const message = fc.record({ type: fc.constantFrom(...GOSSIP_TYPES), third: number, entries }, plain);

test('the example bytes in the docs match the encoder and the decoder', () => {
  const pairs = [...PAGE.matchAll(/^[\da-f]{4} {2}((?:[\da-f]{2} )*[\da-f]{2}) {2}/gm)].flatMap(([, hex = '']) =>
    hex.split(' '),
  );
  const bytes = Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16));
  assert.deepEqual(encodeGossip(EXAMPLE), bytes);
  assert.deepEqual(decodeGossip(bytes), EXAMPLE);
});

test('every gossip message survives an encoding round trip', async () => {
  await fc.assert(
    fc.property(message, (sent) => assert.deepEqual(decodeGossip(encodeGossip(sent)), sent)),
    { seed: 1 },
  );
});

test('decoding a truncated or corrupted gossip message throws no error other than CodecError', async () => {
  const property = fc.property(message, fc.nat(), fc.nat(255), (sent, at, byte) => {
    const bytes = encodeGossip(sent);
    assert.throws(() => decodeGossip(bytes.subarray(0, at % bytes.length)), CodecError);
    bytes[at % bytes.length] = byte;
    try {
      encodeGossip(decodeGossip(bytes));
    } catch (error) {
      assert.ok(error instanceof CodecError, String(error));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test('the decoder skips status fields added by a later release', () => {
  const bytes = Uint8Array.of(...encodeGossip(EXAMPLE), 0, 0, 0xbb);
  const lengthAt = bytes.length - 3 - 8 - 1;
  assert.equal(bytes[lengthAt], 8);
  bytes[lengthAt] = 11;
  assert.deepEqual(decodeGossip(bytes), EXAMPLE);
});
