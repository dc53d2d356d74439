/** Tests the ownership of data directories: bootstrap, restart, rejection, and crashes during initialization. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, printableText } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { DamageError } from '@torc/base/errors';
import { encodeTopology } from '@torc/cluster/topology/codec';
import { startMemberChange } from '@torc/cluster/moves/requests';
import {
  enrolDataDirectory,
  enrolAdmittedNode,
  MembershipError,
  requireStandaloneDirectory,
  requireUnusedDataDirectory,
  type EnrolOptions,
} from '@torc/ring/membership/enrol';
import { firstTopology, NEW_RING_NOTE } from '@torc/ring/membership/first-topology';
import { IDENTITY_FILE, readIdentity, writeIdentity } from '@torc/ring/membership/identity-file';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { readTopology, TOPOLOGY_FILE } from '@torc/ring/membership/topology-file';
import { SimClock } from '@torc/sim/clock';
import { SimulatedCrash } from '@torc/sim/crash';
import { SimDisk } from '@torc/sim/disk/disk';
import { CRASH_TIMINGS_IN_OPERATION, type CrashTimingInOperation } from '@torc/sim/disk/operations';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';

const MEMBERS = ['n1', 'n2', 'n3'].map((id) => ({ id, host: id, rack: 'r', dc: 'd', weight: 1 }));

function expected(node: string, change: Partial<EnrolOptions> = {}): EnrolOptions {
  return { node, members: MEMBERS, clusterId: 'ducks', mayFound: true, ...change };
}

function settle<T>(disk: SimDisk, work: Promise<T>): Promise<T> {
  return disk.clock.scheduler.settle(disk.alive(work));
}

function freshDisk(seed: number = 1): SimDisk {
  return new SimDisk({ clock: new SimClock(new Scheduler()), random: new SimRandom(seed) });
}

test('the same members listed in any order give a byte-identical first topology', () => {
  const bytes = encodeTopology(firstTopology('ducks', MEMBERS));
  for (const order of [
    [2, 0, 1],
    [1, 2, 0],
    [2, 1, 0],
  ]) {
    const members = order.map((at) => MEMBERS[at] as (typeof MEMBERS)[number]);
    assert.deepEqual(encodeTopology(firstTopology('ducks', members)), bytes);
  }
});

test('the initial topology of a 14-member ring encodes to the same bytes as in earlier versions', () => {
  const members = Array.from({ length: 14 }, (_, n) => ({
    id: `n${n}`,
    host: `h${n}`,
    rack: `r${n % 4}`,
    dc: 'd',
    weight: 100 + n,
  }));
  const bytes = encodeTopology(firstTopology('ducks', members));
  // The document ends with its own checksum.
  assert.equal(crc32c(bytes, 0, bytes.length - 4), 0x27ea358e);
});

test('in a new three-node ring, each partition has three replicas and preferred leaders are spread evenly', () => {
  const { classes, members, voters, buckets } = firstTopology('ducks', MEMBERS);
  const placements = classes[0]?.placements ?? [];
  assert.equal(placements.length, 256);
  assert.ok(
    placements.every(({ replicas }) => replicas.length === 3 && replicas.every(({ rebuilding }) => !rebuilding)),
  );
  for (const { actor } of members) {
    const first = placements.filter(({ replicas }) => replicas[0]?.actor === actor).length;
    assert.ok(first >= 84 && first <= 87, `actor ${actor} is first of ${first}`);
  }
  assert.deepEqual(voters, [1, 2, 3]);
  assert.equal(buckets.length, 16);
});

test('an enrolled directory keeps its identity at the next start, and its boot number increases', async () => {
  const disk = freshDisk();
  const first = await settle(disk, enrolDataDirectory(disk, expected('n2')));
  assert.deepEqual(first.identity, { clusterId: 'ducks', node: 'n2', actor: 2, boot: 1 });
  const second = await settle(
    disk,
    enrolDataDirectory(disk, expected('n2', { mayFound: false, clusterId: 'whatever the list says now' })),
  );
  assert.deepEqual(second.identity, { clusterId: 'ducks', node: 'n2', actor: 2, boot: 2 });
  assert.deepEqual(second.topology, first.topology);
  assert.deepEqual(readIdentity(disk), second.identity);
});

test('an invalid enrolment is rejected with its reason, and creates no files', async () => {
  const refused = async (disk: SimDisk, what: EnrolOptions, why: RegExp): Promise<void> => {
    const before = disk.list('');
    await assert.rejects(
      enrolDataDirectory(disk, what),
      (error: unknown) => error instanceof MembershipError && why.test(error.message),
    );
    assert.deepEqual(disk.list(''), before);
  };
  await refused(freshDisk(), expected('n1', { mayFound: false }), /--bootstrap/);
  await refused(freshDisk(), expected('n4'), /does not include this node, n4/);
  await refused(
    freshDisk(),
    expected('n1', { members: [...MEMBERS, MEMBERS[0] as (typeof MEMBERS)[number]] }),
    /cannot create the cluster/,
  );
  const standalone = freshDisk();
  standalone.create('log-0000000001').close();
  await refused(standalone, expected('n1'), /alone/);
  const taken = freshDisk();
  await settle(taken, enrolDataDirectory(taken, expected('n1')));
  await refused(taken, expected('n2'), /belongs to node n1/);
  await refused(
    taken,
    expected('n1', { members: MEMBERS.slice(0, 2) }),
    /n1, n2, but the members of the cluster are n1, n2, n3/,
  );
  assert.throws(() => requireStandaloneDirectory(taken), MembershipError);
  requireStandaloneDirectory(freshDisk());
});

test('a directory that a member has used is reported as damaged if its identity file is missing', async () => {
  const disk = freshDisk();
  await settle(disk, enrolDataDirectory(disk, expected('n1')));
  disk.remove(IDENTITY_FILE);
  requireStandaloneDirectory(disk);
  await settle(disk, replaceSmallFile(disk, 'cluster/starts', asciiBytes('a start')));
  for (const ask of [() => requireStandaloneDirectory(disk), () => requireUnusedDataDirectory(disk)]) {
    assert.throws(ask, { name: 'DamageError', path: IDENTITY_FILE });
  }
  await assert.rejects(enrolDataDirectory(disk, expected('n1')), { name: 'DamageError', path: IDENTITY_FILE });
});

test('a corrupt identity or topology file is reported as damage, not treated as an unused directory', async () => {
  const disk = freshDisk();
  await settle(disk, enrolDataDirectory(disk, expected('n1')));
  const sound = readSmallFile(disk, IDENTITY_FILE, 1000) as Uint8Array;
  for (let bit = 0; bit < sound.length * 8; bit += 1) {
    const flipped = sound.slice();
    flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
    await settle(disk, replaceSmallFile(disk, IDENTITY_FILE, flipped));
    assert.throws(() => readIdentity(disk), DamageError, `bit ${bit}`);
  }
  for (const bytes of [sound.slice(0, -1), Uint8Array.of(...sound, 0x0a), asciiBytes('\\x0a')]) {
    await settle(disk, replaceSmallFile(disk, IDENTITY_FILE, bytes));
    await assert.rejects(enrolDataDirectory(disk, expected('n1')), DamageError);
  }
  await settle(disk, replaceSmallFile(disk, IDENTITY_FILE, sound));
  await settle(disk, replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(firstTopology('geese', MEMBERS))));
  await assert.rejects(enrolDataDirectory(disk, expected('n1')), DamageError, 'of another cluster');
  await settle(disk, replaceSmallFile(disk, TOPOLOGY_FILE, Uint8Array.of(1, 2, 3)));
  assert.throws(() => readTopology(disk), DamageError);
  disk.remove(TOPOLOGY_FILE);
  await assert.rejects(enrolDataDirectory(disk, expected('n1')), DamageError);
});

test('a crash at any point of bootstrapping leaves a directory that can be started again', async () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    for (let seed = 1; seed <= 1; seed += 1) {
      let crashes = 0;
      for (let at = 1; ; at += 1) {
        const disk = freshDisk(seed);
        disk.armCrash({ operation: at, moment: CRASH_TIMINGS_IN_OPERATION[at % 3] as CrashTimingInOperation });
        try {
          await settle(disk, enrolDataDirectory(disk, expected('n3')));
          break;
        } catch (error) {
          assert.ok(error instanceof SimulatedCrash, String(error));
        }
        crashes += 1;
        const next = disk.restart(mode, { label: 'next', clock: new SimClock(new Scheduler()) });
        const { identity } = await settle(next, enrolDataDirectory(next, expected('n3')));
        assert.ok(identity.boot >= 1 && identity.boot <= 2 && identity.actor === 3);
        assert.deepEqual(readTopology(next), firstTopology('ducks', MEMBERS));
      }
      assert.ok(crashes > 8, `only ${crashes} places to crash at`);
    }
  }
});

test('a boot number is never reused after a crash at any point of startup', async () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    let disk = freshDisk(5);
    let highest = (await settle(disk, enrolDataDirectory(disk, expected('n1')))).identity.boot;
    for (let at = 1; at < 12; at += 1) {
      disk.armCrash({
        operation: disk.operations + 1 + (at % 6),
        moment: CRASH_TIMINGS_IN_OPERATION[at % 3] as CrashTimingInOperation,
      });
      try {
        highest = Math.max(highest, (await settle(disk, enrolDataDirectory(disk, expected('n1')))).identity.boot);
      } catch (error) {
        assert.ok(error instanceof SimulatedCrash, String(error));
      }
      disk = disk.restart(mode, { label: String(at), clock: new SimClock(new Scheduler()) });
      const { boot } = (await settle(disk, enrolDataDirectory(disk, expected('n1')))).identity;
      assert.ok(boot > highest, `${mode}, crash ${at}: ${boot} after ${highest}`);
      highest = boot;
    }
  }
});

test('the identity file is written exactly as in the documented example', async () => {
  const disk = freshDisk();
  await settle(disk, writeIdentity(disk, { clusterId: 'torc-174a4a737e60dc9a', node: 'n1', actor: 1, boot: 1 }));
  const text = printableText(readSmallFile(disk, IDENTITY_FILE, 1000) as Uint8Array).replaceAll('\\x0a', '\n');
  assert.equal(text, 'torc identity 1\ncluster torc-174a4a737e60dc9a\nnode n1\nactor 1\nboot 1\nsum 26a81d78\n');
  await settle(disk, replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(firstTopology('ducks', MEMBERS))));
  assert.deepEqual(
    [...disk.list('cluster').map((name) => `cluster/${name}`), ...disk.list('')],
    [TOPOLOGY_FILE, 'cluster', IDENTITY_FILE],
  );
});

test('a node that joined restarts without a member list, and is rejected after its removal', async () => {
  const disk = freshDisk();
  const first = firstTopology('ducks', MEMBERS, { partitionBits: 1 });
  const node = { id: 'n4', host: 'n4', rack: 'r', dc: 'd', weight: 1, address: 'n4:6379' };
  const grown = startMemberChange(first, { kind: 'add', node }, { by: 'n1', wallMs: 0, silent: [] });
  const admission = { actor: 4, topology: encodeTopology(grown) };
  await assert.rejects(settle(disk, enrolAdmittedNode(disk, 'n3', admission)), /the ring has not admitted n3/);
  await settle(disk, enrolAdmittedNode(disk, 'n4', admission));
  const again = expected('n4', { members: [], mayFound: false });
  assert.deepEqual((await settle(disk, enrolDataDirectory(disk, again))).identity, {
    clusterId: 'ducks',
    node: 'n4',
    actor: 4,
    boot: 2,
  });
  const without = startMemberChange(first, { kind: 'rebalance' }, { by: 'n1', wallMs: 0, silent: [] });
  await settle(disk, replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(without)));
  await assert.rejects(settle(disk, enrolDataDirectory(disk, again)), /n4 was removed from cluster ducks/);
});

test("the member list is still checked after a new ring's automatic rebalance", async () => {
  const disk = freshDisk();
  const { topology } = await settle(disk, enrolDataDirectory(disk, expected('n1')));
  const origin = { by: 'n1', wallMs: 0, silent: [], notes: [NEW_RING_NOTE] };
  const regrouped = startMemberChange(topology, { kind: 'rebalance' }, origin);
  await settle(disk, replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(regrouped)));
  const fewer = expected('n1', { members: MEMBERS.slice(0, 2) });
  await assert.rejects(settle(disk, enrolDataDirectory(disk, fewer)), /the given member list is n1, n2,/);
});
