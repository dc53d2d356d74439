/**
 * Faults that leave a link or a member half alive. While such a fault is the only one, the leaders are checked:
 *
 * 1. They do not flap: no partition changes its leader more than `MAX_LEADER_CHANGES` times.
 * 2. After `HAND_OVER_MS`, a starved member leads no partition whose other replicas form a majority.
 *
 * `FaultInjector.reachable` has the promise to clients about a broken link.
 */
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { Partitions } from '@torc/ring/replication/partitions';
import type { ClusterWorld } from '../cluster-world.ts';
import type { Fault } from '../fault-plan.ts';
import type { SimMember } from '../sim-member.ts';
import { type EpisodeHost, runClientsFor } from './episode-host.ts';

const HAND_OVER_MS = 10_000;
/** One change can be the return to a preferred leader after an earlier fault. */
const MAX_LEADER_CHANGES = 2;
const LOOK_EVERY_MS = 250;
const LOSS_SHARES = [0.05, 0.2, 0.5];
/** The times for which a starved process is stopped and then runs. */
const DUTY_CYCLES_MS = [
  [150, 30],
  [80, 20],
  [200, 10],
] as const;

export function impairLink(host: EpisodeHost, fault: Fault, one: SimMember, other: SimMember): void {
  if (one === other) return;
  const { network } = host.world;
  const [from, to] = [[one.host], [other.host]];
  const { heal } =
    fault.kind === 'link-lossy'
      ? network.slow(from, to, { lossShare: LOSS_SHARES[fault.lastsMs % LOSS_SHARES.length] ?? 0 })
      : fault.kind === 'link-one-way'
        ? network.cutOneWay(from, to, fault.ms > 0 ? 'refuse' : 'stall')
        : network.cut(from, to, fault.kind === 'link-refused' ? 'refuse' : 'stall');
  host.count(fault);
  host.hold(fault, heal);
  runClientsFor(host, [one, other], fault.lastsMs);
  void watchLeaders(host, fault);
}

export function starve(host: EpisodeHost, fault: Fault, member: SimMember): void {
  const [stoppedMs, runningMs] = DUTY_CYCLES_MS[fault.lastsMs % DUTY_CYCLES_MS.length] ?? DUTY_CYCLES_MS[0];
  const starvation = member.starve(stoppedMs, runningMs);
  host.count(fault);
  host.hold(fault, () => starvation.heal());
  runClientsFor(host, host.world.members, fault.lastsMs);
  void watchLeaders(host, fault, member);
}

async function watchLeaders(host: EpisodeHost, fault: Fault, starved?: SimMember): Promise<void> {
  const { world } = host;
  const { scheduler, topology } = world;
  const beganMs = scheduler.nowMs();
  if (unfinishedMemberChanges(topology).length > 0) return;
  const partitions = new Partitions(topology);
  const histories = new Map([...partitions.all()].map(({ partition }) => [partition, new Array<SimMember>()]));
  const report = (what: string): void => host.reportViolation(`${fault.kind} at ${beganMs.toFixed(0)} ms: ${what}`);
  for (; host.isAloneSince(fault, beganMs) && world.topology === topology; await world.sleep(LOOK_EVERY_MS)) {
    const isOverdue = starved !== undefined && scheduler.nowMs() >= beganMs + HAND_OVER_MS;
    for (const [partition, history] of histories) {
      const leader = leaderOf(world, partition);
      if (leader === undefined) continue;
      if (leader !== history.at(-1) && history.push(leader) > 1 + MAX_LEADER_CHANGES)
        return report(`the leader of partition ${partition} flaps [${history.map(({ id }) => id).join(' ')}]`);
      if (isOverdue && leader === starved && partitions.countedOf(partition).length > 2)
        return report(`${leader.id} still leads partition ${partition}`);
    }
  }
  if (scheduler.nowMs() >= beganMs + fault.lastsMs) world.probe.reached(`judged: leaders, ${fault.kind}`);
}

/** Returns undefined unless exactly one member believes that it leads the partition. */
function leaderOf({ members }: ClusterWorld, partition: number): SimMember | undefined {
  const leaders = members.filter(({ actor, member }) => member?.router.leaderOf(partition) === actor);
  return leaders.length === 1 ? leaders[0] : undefined;
}
