import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { areCompatible, incompatibilityText, PROTOCOL, protocolFeatures, protocolOf } from '../src/protocol.ts';

test('the protocol number is that of the release', () => {
  assert.match(
    readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
    RegExp(`"version": "0.${PROTOCOL}\\.`),
  );
});

test('a node accepts only the previous, its own and the next protocol', () => {
  assert.deepEqual(
    [4, 5, 6, 7, 8].filter((peer) => areCompatible(peer, 6)),
    [5, 6, 7],
  );
});

test('a node that announces no number runs release 0.5 or an older one', () => {
  assert.equal(protocolOf(protocolFeatures(12)), 12);
  assert.equal(protocolOf(['leaders', 'protocol=x']), 5);
});

test('a refusal names both releases, and how to upgrade', () => {
  const textFor = (protocol: number): string =>
    incompatibilityText({ name: 'a', protocol }, { name: 'b', protocol: 7 });
  assert.match(textFor(5), /^release 0.5 or older on a is incompatible with release 0.7 on b: .* release 0.7$/);
  assert.match(textFor(6), /the ring uses a newer format: upgrade the older node$/);
  assert.match(textFor(9), /one release at a time, or stop all nodes and start them all with release 0.9$/);
});
