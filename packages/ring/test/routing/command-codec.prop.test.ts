/** Tests that commands and results survive encoding and decoding, and that malformed bytes are rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { ByteWriter } from '@torc/base/byte-writer';
import { CodecError } from '@torc/base/errors';
import * as fc from 'fast-check';
import {
  RESULT_KINDS,
  type CommandsMessage,
  decodeCommandMessage,
  type ResultsMessage,
  writeCommand,
  writeCommandsHeader,
  writeResult,
  writeResultsHeader,
} from '../../src/routing/command-codec.ts';

const number = fc.maxSafeNat();
const bytes = fc.uint8Array({ maxLength: 40 });

const commands = fc
  .array(
    fc.record({
      count: number,
      rangeId: number,
      firstSentStamp: number,
      attempt: number,
      withinMs: number,
      gap: number,
      level: fc.constantFrom(...(['one', 'each_quorum', 1, 16] as const)),
      writes: fc.boolean(),
      isFetch: fc.boolean(),
      isRetry: fc.boolean(),
      body: bytes,
      role: fc.constantFrom('command', 'cross-slot', 'transaction-step'),
      hintedSlots: fc.array(fc.tuple(fc.nat(16_383), fc.nat(16_383)), { maxLength: 3 }),
    }),
    { maxLength: 5 },
  )
  .map((list) =>
    list.map((command, index) => ({
      ...command,
      gap: command.gap % (index + 1),
      hintedSlots: command.role === 'cross-slot' ? command.hintedSlots : undefined,
    })),
  );

const results = fc.array(
  fc.record({
    count: number,
    attempt: number,
    kind: fc.constantFrom(...RESULT_KINDS),
    leader: number,
    reply: bytes.map((reply) => ByteRange.of(reply)),
  }),
  { maxLength: 5 },
);

function encodeCommands({ bootId, sentMs, commands: list }: CommandsMessage): Uint8Array {
  const writer = new ByteWriter(1);
  writeCommandsHeader(writer, bootId, sentMs, list.length);
  for (const command of list) writeCommand(writer, command);
  return writer.written;
}

function encodeResults({ nowMs, results: list }: ResultsMessage): Uint8Array {
  const writer = new ByteWriter(1);
  writeResultsHeader(writer, nowMs, list.length);
  for (const end of list) writeResult(writer, end);
  return writer.written;
}

/** Normalizes byte fields, so that equal contents compare equal regardless of their buffers. */
function plain(message: object): unknown {
  return JSON.parse(
    JSON.stringify(message, (_, value: unknown) => {
      const field = value instanceof ByteRange ? value.view() : value;
      return field instanceof Uint8Array ? [...field] : field;
    }),
  );
}

test('forwarded commands and results survive an encoding round trip', async () => {
  await fc.assert(
    fc.property(number, number, commands, (bootId, sentMs, list) => {
      const message = { type: 'commands', bootId, sentMs, commands: list } as const;
      assert.deepEqual(plain(decodeCommandMessage(encodeCommands(message))), plain(message));
    }),
    { seed: 1, numRuns: 300 },
  );
  await fc.assert(
    fc.property(number, results, (nowMs, list) => {
      const message = { type: 'results', nowMs, results: list } as const;
      assert.deepEqual(plain(decodeCommandMessage(encodeResults(message))), plain(message));
    }),
    { seed: 2, numRuns: 300 },
  );
});

test('decoding rejects a pipelined command whose predecessor is not in the same message', async () => {
  const [first] = (await fc.sample(commands, { seed: 3, numRuns: 4 })).flat();
  const list = [{ ...(first ?? assert.fail()), gap: 1 }];
  const encoded = encodeCommands({ type: 'commands', bootId: 3, sentMs: 4, commands: list });
  assert.throws(() => decodeCommandMessage(encoded), /not in the message/);
});

test('decoding rejects truncated input, trailing bytes, an unknown version and an impossible count', async () => {
  const some = (await fc.sample(commands, { seed: 3, numRuns: 4 })).flat();
  const whole = encodeCommands({ type: 'commands', bootId: 3, sentMs: 4, commands: some });
  for (let length = 0; length < whole.length; length += 1) {
    assert.throws(() => decodeCommandMessage(whole.slice(0, length)), CodecError, `${length} bytes`);
  }
  assert.throws(() => decodeCommandMessage(Uint8Array.of(...whole, 0)), CodecError);
  assert.throws(() => decodeCommandMessage(Uint8Array.of(2, 0, 0, 0)), /version 2/);
  // A list of 2^34 commands in four bytes.
  assert.throws(() => decodeCommandMessage(Uint8Array.of(1, 1, 0, 0xff, 0xff, 0xff, 0xff, 0x3f)), CodecError);
});
