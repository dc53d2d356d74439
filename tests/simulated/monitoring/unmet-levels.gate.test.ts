/** A member reports a default level as unmet exactly if its commands fail at that level. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '@torc/base/consistency-level';
import { ringStatus } from '@torc/control/status/ring-status';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const LEVELS: readonly Level[] = [
  'one',
  2,
  'three',
  'sloppy',
  'quorum',
  'strict',
  'all',
  'local_quorum',
  'each_quorum',
];

const TWO_DCS = ['a', 'a', 'b'].map((dc, at) => ({ id: `n${at + 1}`, host: `n${at + 1}`, rack: 'r', dc, weight: 100 }));

const CASES: Readonly<Record<string, readonly [SimRingOptions, string[]]>> = {
  'N = 3, one down': [{}, ['n3']],
  'N = 3, two down': [{}, ['n2', 'n3']],
  'N = 2, none down': [{ nodes: 2, replicaCount: 2 }, []],
  'N = 2, one down': [{ nodes: 2, replicaCount: 2 }, ['n2']],
  'the other data centre is down': [{ members: TWO_DCS }, ['n3']],
  'a local replica is down': [{ members: TWO_DCS }, ['n2']],
};

for (const [title, [options, down]] of Object.entries(CASES)) {
  test(`the unmet levels are those that fail: ${title}`, async () => {
    const ring = await SimRing.start({ ...options, partitionBits: 0, partitionsPerMember: 0 });
    for (const node of down) await ring.stopNode(node);
    await ring.world.pass(5000);
    const member = ring.node('n1');
    for (const level of LEVELS) {
      const changed = member.node.levels.change([0], { read: level, write: level });
      await ring.world.pass(100);
      await changed;
      const unmet = ringStatus(member).unmetLevels?.filter(({ databases }) => databases.includes(0)) ?? [];
      for (const [access, command] of Object.entries({ write: 'SET k v', read: 'GET k' })) {
        const [reply] = await ring.pipeline('n1')(command);
        const isReported = unmet.some((one) => one.access === access);
        assert.equal(isReported, String(reply).startsWith('-'), `${command} at ${level}: ${String(reply)}`);
      }
    }
  });
}
