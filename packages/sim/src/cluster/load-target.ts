/** Connects loads to a simulated ring, and counts the work in its members. */
import { memberOf } from '@torc/cluster/topology/topology';
import type { RingMember } from '@torc/control/member';
import type { RecoveryObservation } from '../checkers/liveness.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { SimSocket } from './member-resp-server.ts';
import type { SimMember } from './sim-member.ts';
import type { LoadTarget } from '../load/load-connection.ts';

export function loadTargetOf(world: ClusterWorld): LoadTarget {
  return {
    nodeCount: world.members.length,
    nowMs: () => world.scheduler.nowMs(),
    sleep: (ms) => world.sleep(ms),
    dial(node, events) {
      const { clock, server } = world.members[node % world.members.length] as SimMember;
      const onDestroy = (): void => void world.clock.setTimer(0, () => events.closed('the connection was closed'));
      const socket = new SimSocket(clock, (bytes) => events.data(bytes), onDestroy);
      if (server === undefined) socket.destroy();
      else {
        server.accept(socket);
        world.clock.setTimer(0, () => events.opened());
      }
      return { write: (bytes) => socket.receive(bytes), destroy: () => socket.closeByClient() };
    },
  };
}

/** Independent of the partition count, so that results from before and after a split can be compared. */
const SAMPLED_POSITIONS = 256;

/** Returns the leader's data centre at evenly spaced ring positions of database 0, which the loads use. */
export function leaderDcsOf({ members, topology }: ClusterWorld): (string | undefined)[] {
  return Array.from({ length: SAMPLED_POSITIONS }, (_, index) => {
    const leader = members.find(({ actor, member }) => {
      const partition = member?.leaders.partitions.at(0, (index * 2 ** 32) / SAMPLED_POSITIONS);
      return partition !== undefined && member?.router.leaderOf(partition) === actor;
    });
    return leader && memberOf(topology, leader.actor)?.dc;
  });
}

export function leftoversOf({ members }: ClusterWorld): RecoveryObservation['leftovers'] {
  const total = (countOf: (member: RingMember) => number): number =>
    members.reduce((sum, { member }) => sum + (member === undefined ? 0 : countOf(member)), 0);
  return {
    hints: total(({ leaders }) => leaders.hintCount),
    locks: total(({ transactions }) => transactions.state.node.recordStore.slotLocks.table.all.size),
    'commands across slots': total(({ transactions }) => transactions.state.commandCount),
    'routed commands': total(({ router }) => router.open),
    'waiting commands': members
      .flatMap(({ server }) => Object.values(server?.resp.info.waitingCommands() ?? {}))
      .reduce((sum, count) => sum + count, 0),
  };
}
