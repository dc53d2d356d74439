/**
 * The voters that a ring should have after a change of members. Any set may follow any other in one epoch, since the old
 * voters alone decide the document that names the new ones.
 */
import { votersAmong } from '../topology/edits.ts';
import { membersInService } from '../topology/out-of-service.ts';
import type { Member, Topology } from '../topology/topology.ts';

/**
 * Members that stay, spread over data centres and racks. Only one that is `up` gets a vote, and one that is down keeps
 * its vote only for want of another. The present voters stay if the new ones would have no majority that is up.
 */
export function votersFor(topology: Topology, up: ReadonlySet<number>): readonly number[] {
  const { voters } = topology;
  const left = membersInService(topology).filter(
    ({ actor, state }) => state === 'active' && (up.has(actor) || voters.includes(actor)),
  );
  const count = votersAmong(left.map(({ actor }) => actor)).length;
  const chosen: Member[] = [];
  const inDc = ({ dc }: Member): number => chosen.filter((one) => one.dc === dc).length;
  const inRack = ({ dc, rack }: Member): number => chosen.filter((one) => one.dc === dc && one.rack === rack).length;
  while (chosen.length < count) {
    left.sort(
      (a, b) =>
        Number(up.has(b.actor)) - Number(up.has(a.actor)) ||
        inDc(a) - inDc(b) ||
        inRack(a) - inRack(b) ||
        Number(voters.includes(b.actor)) - Number(voters.includes(a.actor)) ||
        a.actor - b.actor,
    );
    chosen.push(left.shift() as Member);
  }
  const actors = chosen.map(({ actor }) => actor).sort((a, b) => a - b);
  return 2 * actors.filter((actor) => up.has(actor)).length > count ? actors : voters;
}
