/** Tests the conformance suite itself: each planted bug must fail some case, and a correct wrapper must fail none. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TransportFixture } from '@torc/testkit/conformance/transport-fixture';
import { SuiteFailure } from '@torc/testkit/conformance/suite';
import { TRANSPORT_CASES } from '@torc/testkit/conformance/transport';
import { createTransportFixture } from './fixtures.ts';
import { withBug, type TransportBug, TRANSPORT_BUGS } from './broken-transport.ts';

/** The names of the cases that fail. */
async function failures(make: () => TransportFixture): Promise<string[]> {
  const failed: string[] = [];
  for (const each of TRANSPORT_CASES) {
    try {
      await each.run(async () => make());
    } catch (error: unknown) {
      if (!(error instanceof SuiteFailure)) throw error;
      failed.push(each.name);
    }
  }
  return failed;
}

function planted(plant: () => TransportBug): () => TransportFixture {
  return () => createTransportFixture(1, { wrap: (sound) => withBug(sound, plant()) });
}

for (const [name, plant] of Object.entries(TRANSPORT_BUGS)) {
  test(`the conformance suite detects this bug: ${name}`, async () => {
    assert.notDeepEqual(await failures(planted(plant)), []);
  });
}

test('a transport wrapper without a bug passes the conformance suite', async () => {
  assert.deepEqual(await failures(planted(() => ({}))), []);
});

test('the conformance suite detects this bug: a peer of another cluster is accepted', async () => {
  const failed = await failures(() => {
    const bench = createTransportFixture(1);
    return { ...bench, open: (node, { clusterId: _, ...changes } = {}) => bench.open(node, changes) };
  });
  assert.deepEqual(failed, ['a peer of another cluster is refused, and hears nothing']);
});
