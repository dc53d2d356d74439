/**
 * Cuts the power of a whole ring at the moment of the reply to a hinted write, and checks that the write survives. The
 * write has not left its node, or for `local_quorum` its data centre. Its node returns only after the others have
 * elected a leader, so a log entry that it has appended as the leader is undone.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { buildInitialTopology, ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { replyText, sendPipeline } from './list-client.ts';

export interface HintPowerCut {
  readonly level: 'one' | 'local_one' | 'local_quorum';
  readonly coordinator: 'leader' | 'follower';
}

const FAILOVER_MS = 3000;

/** A sync takes this long, so that a reply which does not wait for it arrives first. */
const SYNC_MS = 10;

export async function runHintPowerCut(
  { level, coordinator }: HintPowerCut,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const violations: string[] = [];
  const world = twoDataCentres(seed, planted, violations);
  const ask = async (at: SimMember, ...lines: string[]): Promise<string> =>
    (await sendPipeline(world, at, ...lines)).slice(1).join(' ');
  const leads = ({ actor, running }: SimMember): boolean => running.router.leaderOf(0) === actor;
  await world.start();
  await world.pass(FAILOVER_MS);
  const holder = world.members.find((one) => leads(one) === (coordinator === 'leader')) as SimMember;
  const near = world.members.filter(({ id }) => id[0] === holder.id[0]);
  await ask(holder, 'TORC.LEVEL WRITE all', 'SET set old', 'SET deleted old');

  const cut = world.network.isolate((level === 'local_quorum' ? near : [holder]).map(({ host }) => host));
  const replies = await sendAndCutPower(world, holder, [`TORC.LEVEL WRITE ${level}`, 'SET set new', 'DEL deleted']);
  if (replies !== 'OK 1') violations.push(`the writes at ${level} answered ${replies}`);
  cut.heal();

  const others = world.members.filter((one) => one !== holder);
  await world.settle(Promise.all(others.map((one) => one.start())));
  await world.pass(FAILOVER_MS);
  const reader = others[0] as SimMember;
  const expectWrites = async (when: string): Promise<void> => {
    const values = await ask(reader, 'TORC.LEVEL READ strict', 'GET set', 'GET deleted');
    if (values !== 'new null') violations.push(`${when}, the keys that were written at ${level} read as ${values}`);
  };
  if (level === 'local_quorum') await expectWrites('without the coordinator');
  await ask(reader, 'TORC.LEVEL WRITE strict', 'SET other later');
  await world.settle(holder.start());
  await world.pass(FAILOVER_MS);
  await expectWrites('after the power cut');
  return violations;
}

/** Returns the replies after the first. The power fails as soon as the last has arrived. */
async function sendAndCutPower(world: ClusterWorld, member: SimMember, lines: readonly string[]): Promise<string> {
  const replies: string[] = [];
  const replied = new Promise<void>((resolve) => {
    const connection = member.connectRaw((reply) => {
      if (replies.push(replyText(reply)) === lines.length) resolve();
    });
    for (const line of lines) connection.send(encodeRespCommand(line.split(' ')));
  });
  await world.settle(replied);
  for (const one of world.members) one.crash('dropped');
  return replies.slice(1).join(' ');
}

/** Two members in each data centre, all of them replicas. The names begin with that of the data centre. */
function twoDataCentres(seed: number, planted: readonly PlantedBug[], violations: string[]): ClusterWorld {
  const random = new SimRandom(seed).fork('hint power cut');
  const always = ['sync-on-the-pool'];
  return new ClusterWorld({
    random,
    probe: new SimCoverageAndFaultProbe({ cruelty: 0, planted, always, random: random.fork('probe') }),
    roomyShare: 1,
    overrides: { diskFaults: { laterMs: [SYNC_MS, SYNC_MS] } },
    topology: buildInitialTopology({
      members: ['a1', 'a2', 'b1', 'b2'].map((id) => ({ id, host: id, rack: id, dc: id.slice(0, 1), weight: 100 })),
      partitionBits: 0,
      classes: [{ name: 'main', replicaCount: 4, replicaCountByDc: [] }],
      buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
    }),
    reportViolation: (what) => void violations.push(what),
  });
}
