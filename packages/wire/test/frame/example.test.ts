/** The example in `docs/internals/protocols/peer-wire.md` is what the code writes and reads, byte for byte. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeBye, encodeBye } from '@torc/wire/frame/bye';
import {
  FRAME_KIND_BYE,
  FRAME_KIND_HELLO,
  FRAME_KIND_MESSAGE,
  FRAME_KIND_LIVENESS_PROBE,
} from '@torc/wire/frame/frame';
import { FRAME_READY, FrameReader, NEED_MORE } from '@torc/wire/frame/frame-reader';
import { decodeHello, encodeHello, type Hello } from '@torc/wire/frame/hello';
import { decodeMessage } from '@torc/wire/peer/codec';
import type { PeerMessage } from '@torc/wire/peer/messages';
import { encodeMessage } from '../peer/encode.ts';
import { documentedBytes } from '../support/documented-bytes.ts';
import { frameOf } from './frame-of.ts';

const PAGE = readFileSync(new URL('../../../../docs/internals/protocols/peer-wire.md', import.meta.url), 'utf8');

const HELLO_SAID: Hello = {
  kind: 'urgent',
  identity: { clusterId: 'ducks', node: 'n1', boot: 3, formatNumber: 1, features: ['lz4'] },
};
const MESSAGE_SAID: PeerMessage = { kind: 'want-topology', stamp: 0x75cd78800000, epoch: 5 };

test('the encoder produces the example frames in peer-wire.md', () => {
  const wanted = new Map([
    ['hello', frameOf(FRAME_KIND_HELLO, 0, encodeHello(HELLO_SAID))],
    ['message', frameOf(FRAME_KIND_MESSAGE, 1, encodeMessage(MESSAGE_SAID))],
    ['probe', frameOf(FRAME_KIND_LIVENESS_PROBE, 2, new Uint8Array(0))],
    ['bye', frameOf(FRAME_KIND_BYE, 3, encodeBye('closed'))],
  ]);
  assert.deepEqual(documentedBytes(PAGE), wanted);
});

test('the reader decodes the example frames in peer-wire.md', () => {
  const reader = new FrameReader();
  const read: unknown[] = [];
  for (const bytes of documentedBytes(PAGE).values()) {
    reader.feed(bytes);
    assert.equal(reader.next(), FRAME_READY, reader.problem);
    const { kind, bytes: payload, start, end } = reader;
    if (kind === FRAME_KIND_HELLO) read.push(decodeHello(payload, start, end));
    if (kind === FRAME_KIND_MESSAGE) read.push(decodeMessage(payload, start, end));
    if (kind === FRAME_KIND_LIVENESS_PROBE) read.push(end - start);
    if (kind === FRAME_KIND_BYE) read.push(decodeBye(payload, start, end));
    if (kind === FRAME_KIND_HELLO) reader.allowMessages(1000);
    assert.equal(reader.next(), NEED_MORE);
  }
  assert.deepEqual(read, [HELLO_SAID, MESSAGE_SAID, 0, 'closed']);
});
