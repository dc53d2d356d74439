/** Tests the encoding of the handshake that identifies a peer, and that malformed handshakes are rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { CodecError } from '@torc/base/errors';
import { decodeBye, encodeBye } from '@torc/wire/frame/bye';
import { decodeHello, encodeHello, versionOfHello, type Hello } from '@torc/wire/frame/hello';
import { FRAME_LIMITS } from '@torc/wire/frame/limits';
import * as fc from 'fast-check';

const name = (maxLength: number): fc.Arbitrary<string> => fc.stringMatching(new RegExp(`^[!-~]{1,${maxLength}}$`));

const HELLOS: fc.Arbitrary<Hello> = fc
  .tuple(
    fc.constantFrom<Hello['kind']>('urgent', 'bulk'),
    name(FRAME_LIMITS.nameBytes),
    name(FRAME_LIMITS.nameBytes),
    fc.maxSafeNat(),
    fc.integer({ min: 0, max: 0xffffffff }),
    fc.array(name(FRAME_LIMITS.featureBytes), { maxLength: FRAME_LIMITS.features }),
  )
  .map(([kind, clusterId, node, boot, formatNumber, features]) => ({
    kind,
    identity: { clusterId, node, boot, formatNumber, features },
  }));

const PLAIN: Hello = {
  kind: 'bulk',
  identity: { clusterId: 'c', node: 'n', boot: 1, formatNumber: 1, features: ['x'] },
};

test('a handshake round-trips through its encoding', async () => {
  await fc.assert(
    fc.property(HELLOS, (hello) => {
      const bytes = encodeHello(hello);
      assert.ok(bytes.length <= FRAME_LIMITS.helloBytes);
      assert.deepEqual(decodeHello(bytes, 0, bytes.length), hello);
    }),
  );
});

test('a handshake that is truncated, has trailing bytes or has another version is rejected', () => {
  const bytes = encodeHello(PLAIN);
  for (let end = 0; end < bytes.length; end += 1) {
    assert.throws(() => decodeHello(bytes, 0, end), CodecError, `${end} bytes`);
  }
  assert.throws(() => decodeHello(Uint8Array.of(...bytes, 0), 0, bytes.length + 1), CodecError);
  const newer = bytes.slice();
  newer[8] = 2;
  assert.equal(versionOfHello(newer, 0, newer.length), 2);
  assert.throws(() => decodeHello(newer, 0, newer.length), CodecError);
  const other = bytes.slice();
  other[0] = 0x74;
  assert.equal(versionOfHello(other, 0, other.length), undefined);
});

test('a handshake name that is empty, too long or not printable ASCII is rejected', () => {
  const said = (change: Partial<Hello['identity']>): Hello => ({
    ...PLAIN,
    identity: { ...PLAIN.identity, ...change },
  });
  for (const bad of ['', 'a b', 'ä', 'x'.repeat(65), 'tab\t']) {
    assert.throws(() => encodeHello(said({ node: bad })), InvariantError, bad);
  }
  assert.throws(() => encodeHello(said({ features: Array.from({ length: 33 }, () => 'f') })), InvariantError);
  const bytes = encodeHello(PLAIN);
  const at = bytes.indexOf('n'.charCodeAt(0), 20);
  for (const byte of [0x20, 0x7f, 0x00, 0xff]) {
    const changed = bytes.slice();
    changed[at] = byte;
    assert.throws(() => decodeHello(changed, 0, changed.length), CodecError, String(byte));
  }
});

test('every BYE reason round-trips as one byte, and an unknown reason decodes to undefined', () => {
  for (const reason of [
    'closed',
    'refused',
    'another-cluster',
    'same-name',
    'another-node',
    'unknown-version',
    'unnumbered-release',
    'incompatible',
  ] as const) {
    assert.equal(decodeBye(encodeBye(reason), 0, 1), reason);
  }
  assert.equal(decodeBye(Uint8Array.of(0), 0, 1), undefined);
  assert.deepEqual(encodeBye('incompatible'), Uint8Array.of(8));
  assert.equal(decodeBye(Uint8Array.of(9), 0, 1), undefined);
  assert.equal(decodeBye(Uint8Array.of(1), 0, 0), undefined);
});
