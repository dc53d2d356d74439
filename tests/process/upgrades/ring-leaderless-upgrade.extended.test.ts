/**
 * Tests starting the current release on the data of a leaderless ring from release ec3adf9. The replicas differ: n2 and
 * n3 each missed writes and deletes, and all nodes were stopped before they compared their data. `keys.json` lists the
 * writes that two nodes acknowledged.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { planRing, type RingPlan, waitUntilJoined, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const RING = fileURLToPath(new URL('ring-ec3adf9/', import.meta.url));
/** The expected keys and values. A deleted key has the text `null` as its value. */
const KEYS: readonly (readonly [string, string])[] = Object.entries(
  JSON.parse(readFileSync(`${RING}keys.json`, 'utf8')) as Record<string, string | null>,
).map(([key, value]) => [key, String(value)]);
const ELECTION_TIMEOUT_MS = 60_000;

/** Reads all keys through the node, retrying until no read fails. */
function found({ port }: TorcProcess): Promise<[string, string | undefined][]> {
  return until('every key has an answer', ELECTION_TIMEOUT_MS, async () => {
    using client = await RawRespClient.connect(port);
    // Read at `strict`. At `quorum`, a node that has not contacted its peers yet answers from its own replica.
    await client.command('TORC.LEVEL', 'READ', 'strict');
    const replies = await Promise.all(KEYS.map(([key]) => client.command('GET', key)));
    if (replies.some((reply) => reply instanceof ErrorReply)) return undefined;
    const texts = replies.map(String);
    return KEYS.map(([key], at) => [key, texts[at]]);
  });
}

describe('data from a release without leaders', { skip: skipUnlessTorc }, () => {
  const nodes: TorcProcess[] = [];
  let founders: RingPlan['founders'] = [];

  const start = async (number: number): Promise<TorcProcess> => {
    const node = await TorcProcess.beginOn(`${RING}n${number}`, ...(founders[number - 1]?.flags ?? []));
    nodes.push(node);
    await node.listening();
    return node;
  };

  before(async () => {
    ({ founders } = await planRing({}));
  });
  after(async () => {
    await Promise.all(nodes.map((node) => node.remove()));
  });

  test('after the upgrade, any two nodes serve all keys, even the two that had each missed writes', async () => {
    const [second, third] = await Promise.all([start(2), start(3)]);
    await Promise.all([second.ready(), third.ready()]);
    assert.deepEqual(await found(second), KEYS);
    const first = await start(1);
    await waitUntilJoined(first);
    await waitUntilReplicasCaughtUp([first, second, third]);
    assert.deepEqual(await found(first), KEYS);
    await second.kill();
    assert.deepEqual(await found(third), KEYS);
    // The merged data is now on every disk, so a different pair of nodes gives the same result.
    await second.restart();
    await third.kill();
    assert.deepEqual(await found(second), KEYS);
  });
});
