/** Tests the encoding of votes, agreement messages and agreed topologies. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CodecError } from '@torc/base/errors';
import {
  decodeReply,
  decodeRequest,
  decodeVote,
  encodeReply,
  encodeRequest,
  encodeVote,
} from '../../src/agreement/codec.ts';
import type { AgreementReply, AgreementRequest } from '../../src/agreement/messages.ts';
import { NO_VOTE } from '../../src/agreement/voter.ts';
import { decodeTopology, encodeTopology } from '../../src/topology/codec.ts';
import { EXAMPLE_TOPOLOGY, SUCCESSOR_TOPOLOGY, VOTE } from './examples.ts';

const term = VOTE.promised;

function fixture(name: string): Uint8Array {
  return Uint8Array.from(readFileSync(new URL(`../fixtures/${name}`, import.meta.url)));
}

function assertEveryCutRefused(bytes: Uint8Array, decode: (bytes: Uint8Array) => unknown): void {
  for (let length = 0; length < bytes.length; length += 1) {
    assert.throws(() => decode(bytes.subarray(0, length)), CodecError);
  }
  assert.throws(() => decode(Uint8Array.of(...bytes, 0)), CodecError);
}

test('the vote and topology fixtures decode to the examples, which encode to the same bytes', () => {
  assert.deepEqual(decodeVote(fixture('vote-1')), VOTE);
  assert.deepEqual(encodeVote(VOTE), fixture('vote-1'));
  assert.deepEqual(decodeTopology(fixture('topology-2')), EXAMPLE_TOPOLOGY);
  assert.deepEqual(encodeTopology(EXAMPLE_TOPOLOGY), fixture('topology-2'));
});

test('a topology that is changed by majority vote is encoded with version byte 2', () => {
  assert.equal(encodeTopology(EXAMPLE_TOPOLOGY)[8], 2);
});

test('an encoded vote with a flipped bit, missing bytes or an extra byte is rejected', () => {
  const bytes = encodeVote(VOTE);
  assertEveryCutRefused(bytes, decodeVote);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const flipped = bytes.with(bit >>> 3, (bytes[bit >>> 3] as number) ^ (1 << (bit & 7)));
    assert.throws(() => decodeVote(flipped), CodecError);
  }
});

test("the example in docs/internals/formats/vote.md matches the encoder's output", () => {
  const page = readFileSync(new URL('../../../../docs/internals/formats/vote.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^[\da-f]{4} {2}((?:[\da-f]{2} )*[\da-f]{2})/gm)];
  const bytes = rows.flatMap(([, row = '']) => row.split(' ').map((pair) => Number.parseInt(pair, 16)));
  assert.deepEqual(Uint8Array.from(bytes), encodeVote({ promised: term, accepted: undefined }));
});

test('requests and replies survive a round trip, and are rejected if truncated or extended', () => {
  const requests: AgreementRequest[] = [
    { type: 'ask', base: EXAMPLE_TOPOLOGY },
    { type: 'claim', base: EXAMPLE_TOPOLOGY, term },
    { type: 'propose', base: EXAMPLE_TOPOLOGY, term, document: SUCCESSOR_TOPOLOGY },
  ];
  for (const request of requests) {
    assert.deepEqual(decodeRequest(encodeRequest(request)), request);
    assertEveryCutRefused(encodeRequest(request), decodeRequest);
  }
  const replies: AgreementReply[] = [
    { type: 'newer', document: SUCCESSOR_TOPOLOGY },
    { type: 'vote', isGranted: true, isTrusted: false, ...VOTE },
    { type: 'vote', isGranted: false, isTrusted: true, ...NO_VOTE },
  ];
  for (const reply of replies) {
    assert.deepEqual(decodeReply(encodeReply(reply)), reply);
    assertEveryCutRefused(encodeReply(reply), decodeReply);
  }
});

test("decoding rejects a request whose term or proposed topology does not match its base topology's epoch", () => {
  assert.throws(
    () => decodeRequest(encodeRequest({ type: 'claim', base: SUCCESSOR_TOPOLOGY, term })),
    /does not match the epoch/,
  );
  const same = encodeRequest({ type: 'propose', base: EXAMPLE_TOPOLOGY, term, document: EXAMPLE_TOPOLOGY });
  assert.throws(() => decodeRequest(same), /not a successor/);
});
