/** Tests the reply decoder with generated replies split at random, and with random garbage. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { CodecError } from '@torc/base/errors';
import { ReplyBuffer } from '../../src/resp/reply-buffer.ts';
import { ErrorReply, type Reply } from '../../src/resp/reply.ts';
import { DEFAULT_REPLY_LIMITS, ReplyDecoder } from '../../src/resp/reply-decoder.ts';

const word = fc.stringMatching(/^[A-Z]{1,8}( [a-z0-9]{0,8})?$/);
const leaf: fc.Arbitrary<Reply> = fc.oneof(
  fc.constant(null),
  word,
  word.map((text) => new ErrorReply(text)),
  fc.integer(),
  fc.uint8Array({ maxLength: 40 }),
);
const { tree } = fc.letrec<{ tree: Reply }>((tie) => ({
  tree: fc.oneof({ maxDepth: 4 }, leaf, fc.array(tie('tree'), { maxLength: 5 })),
}));

/** Encodes a reply with the server's own `ReplyBuffer`. */
function write(buffer: ReplyBuffer, reply: Reply): void {
  if (reply === null) buffer.null();
  else if (typeof reply === 'string') buffer.status(reply);
  else if (reply instanceof ErrorReply) buffer.error(reply.text);
  else if (typeof reply === 'number') buffer.integer(reply);
  else if (reply instanceof Uint8Array) buffer.bulk(reply, 0, reply.length);
  else if (Array.isArray(reply)) {
    buffer.array(reply.length);
    for (const item of reply as readonly Reply[]) write(buffer, item);
  } else assert.fail('not of this test');
}

it('replies from ReplyBuffer are decoded unchanged in RESP2 and RESP3, however they are split', async () => {
  await fc.assert(
    fc.property(
      fc.array(tree, { maxLength: 6 }),
      fc.array(fc.nat(60)),
      fc.constantFrom(2, 3),
      (replies, steps, version) => {
        const buffer = new ReplyBuffer();
        buffer.protocol = version;
        for (const reply of replies) write(buffer, reply);
        const decoder = new ReplyDecoder();
        const got: Reply[] = [];
        let at = 0;
        for (const step of [...steps, buffer.end]) {
          const to = Math.min(buffer.end, at + step);
          decoder.push(buffer.bytes, at, to);
          at = to;
          for (let reply = decoder.next(); reply !== undefined; reply = decoder.next()) got.push(reply);
        }
        assert.deepEqual(got, replies);
        assert.equal(decoder.unfinishedBytes, 0);
      },
    ),
    { numRuns: 300 },
  );
});

it('readFrom returns the raw bytes after each reply, and skips oversized strings, however the input is split', async () => {
  const oversizedBulk = Uint8Array.of(0xff);
  const limited = (reply: Reply): Reply =>
    Array.isArray(reply) ? reply.map(limited) : reply instanceof Uint8Array && reply.length > 4 ? oversizedBulk : reply;
  const message = fc.tuple(tree, fc.uint8Array(), fc.integer({ min: 1, max: 200 }));
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 4 }), (messages) => {
      const decoder = new ReplyDecoder({ ...DEFAULT_REPLY_LIMITS, bulkBytes: 4, oversizedBulk });
      for (const [reply, raw, step] of messages) {
        const buffer = new ReplyBuffer();
        write(buffer, reply);
        const input = Uint8Array.of(...buffer.bytes.subarray(0, buffer.end), ...raw);
        let [at, read] = [step, decoder.readFrom(input.slice(0, step))];
        for (; read === undefined && at < input.length; at += step) read = decoder.readFrom(input.slice(at, at + step));
        assert.deepEqual(read?.reply, limited(reply));
        assert.deepEqual(Uint8Array.of(...read.rest, ...input.subarray(at)), raw);
      }
    }),
  );
});

const garbage = fc.oneof(
  fc.uint8Array({ maxLength: 80 }),
  fc
    .stringMatching(/^([+\-:,#_($=!*~>%|]-?[0-9]{0,3}(\r\n)?[a-z]{0,3}(\r\n)?){0,12}$/)
    .map((text) => Buffer.from(text, 'latin1')),
);

it('arbitrary input gives the same replies or CodecError in one chunk and byte by byte', async () => {
  const run = (bytes: Uint8Array, step: number): string => {
    const decoder = new ReplyDecoder();
    const seen: string[] = [];
    try {
      for (let at = 0; at < bytes.length; at += step) {
        decoder.push(bytes, at, Math.min(bytes.length, at + step));
        for (let reply = decoder.next(); reply !== undefined; reply = decoder.next()) {
          seen.push(JSON.stringify(reply, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)));
        }
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      seen.push('broken');
    }
    return seen.join('\n');
  };
  await fc.assert(
    fc.property(garbage, (bytes) => {
      assert.equal(run(bytes, 1), run(bytes, Math.max(1, bytes.length)));
    }),
    { numRuns: 20_000 },
  );
});
