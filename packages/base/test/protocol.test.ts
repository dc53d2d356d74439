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

test('an announced number outranks the names by which earlier releases are recognised', () => {
  assert.equal(protocolOf(protocolFeatures(12)), 12);
  assert.equal(protocolOf(protocolFeatures().slice(1)), 5);
  assert.equal(protocolOf(['leaders', 'collections', 'eviction', 'transactions', 'protocol=x']), 4);
  assert.equal(protocolOf([]), 0);
});

test('a refusal names the releases through which the ring can be upgraded', () => {
  const textFor = (protocol: number): string =>
    incompatibilityText({ name: 'a', protocol }, { name: 'b', protocol: 6 });
  assert.match(textFor(0), /^release 0.0 on a is incompatible with release 0.6 on b: stop all nodes/);
  assert.match(textFor(2), /node by node through release 0.5, or stop all nodes and start them all with release 0.6$/);
  assert.match(textFor(9), /through each release from 0.7 to 0.8, or stop all nodes .* release 0.9$/);
});
