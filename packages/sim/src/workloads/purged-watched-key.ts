/** Between WATCH and EXEC, an absent key is created and deleted again, and every replica purges its tombstone. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const GRACE_MS = 1000;
const REPLY_MS = 3000;
const PURGE_MS = 15_000;

interface Case {
  readonly name: string;
  readonly isChanged: boolean;
  /** The key that the transaction writes. Without it, that is the watched key. */
  readonly written?: string;
  readonly failsOver?: boolean;
}

const CASES: readonly Case[] = [
  { name: 'an untouched key', isChanged: false },
  { name: 'a changed key', isChanged: true },
  { name: 'an untouched key, across slots', isChanged: false, written: 'other' },
  { name: 'a changed key, across slots', isChanged: true, written: 'other' },
  { name: 'a changed key, after a failover', isChanged: true, failsOver: true },
];

export async function runPurgedWatchedKeyScenario(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const { violations, world } = createSmallRingFixture(seed, 'purged watched key', {
    planted,
    racks: ['r', 'r', 'r'],
    partitionBits: 1,
    cruelty: 0,
    hintPolicy: { tombstoneGraceMs: GRACE_MS },
  });
  await world.start();
  await world.pass(PURGE_MS);
  for (const [n, one] of CASES.entries()) {
    const reply = await execAfterPurge(world, `watched:${n}`, one);
    if (one.isChanged ? reply !== null : !Array.isArray(reply))
      violations.push(`EXEC replied ${JSON.stringify(reply)} after WATCH of ${one.name}`);
  }
  return violations;
}

async function execAfterPurge(world: ClusterWorld, key: string, one: Case): Promise<Reply | undefined> {
  const [leader, , follower] = world.replicasOf({ db: 0, key }) as [SimMember, SimMember, SimMember];
  const [watcher, writer] = [connect(world, follower), connect(world, leader)];
  await watcher(`WATCH ${key}`);
  if (one.isChanged) await writer(`SET ${key} 1`, `DEL ${key}`);
  await world.pass(PURGE_MS);
  for (const { running } of world.members) running.node.engine.manualCompaction.start();
  await world.pass(REPLY_MS);
  if (one.failsOver === true) {
    await world.settle(leader.stop());
    await world.pass(REPLY_MS);
  }
  return watcher('MULTI', `INCR ${one.written ?? key}`, 'EXEC');
}

/** Returns a function that sends a pipeline on one connection, and resolves to its last reply. */
function connect(world: ClusterWorld, member: SimMember): (...commands: string[]) => Promise<Reply | undefined> {
  const replies: Reply[] = [];
  const connection = member.connectRaw((reply) => void replies.push(reply));
  return async (...commands) => {
    for (const command of commands) connection.send(encodeRespCommand(command.split(' ')));
    await world.pass(REPLY_MS);
    return replies.splice(0)[commands.length - 1];
  };
}
