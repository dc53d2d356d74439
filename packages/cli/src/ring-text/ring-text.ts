/**
 * Formats the output of `torc ring`: a drawing of the hash ring, then a table of the members, sorted by data centre and
 * rack. The table shows how each member's replica count compares with its fair share.
 */
import { UNSHARDED_PLACEMENT_CLASS } from '@torc/server/status';
import type { ReportedRingStatus } from '@torc/server/health/cluster-view';
import { numericCell, renderTable } from '../table.ts';
import { labelledLines } from '../terminal.ts';
import { replicaMovesText } from './moves-text.ts';
import { legendLettersByMemberId, drawRing } from './ring-picture.ts';

const BAR = 24;

export function ringText(ring: ReportedRingStatus): string {
  const letters = legendLettersByMemberId(ring);
  const balances = replicaBalanceOf(ring);
  const leads = ring.classes.flatMap(({ leaders }) => leaders);
  const members = [...ring.members].sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  const rows = members.map((member) => {
    const { actor, node, dc, rack, host, weight, seats, fillingSeats, isUp } = member;
    const balance = balances.get(actor) ?? 0;
    return {
      '': letters.get(actor),
      NODE: node,
      STATE: isUp ? member.state : 'down',
      DC: dc,
      RACK: rack,
      HOST: host,
      WEIGHT: weight,
      REPLICAS: seats,
      SHARE: numericCell(`${((seats / Math.max(1, allReplicas(ring))) * 100).toFixed(1)} %`),
      BALANCE: `${'#'.repeat(Math.min(BAR, Math.round((balance * BAR) / 2)))} ${(balance * 100).toFixed(0)} %`,
      LEADS: leads.filter((leader) => leader === actor).length,
      REBUILDING: fillingSeats,
    };
  });
  // The partitions of unsharded databases are not parts of the hash ring. `torc db` shows their leaders.
  const sharded = ring.classes.filter(({ name }) => name !== UNSHARDED_PLACEMENT_CLASS);
  const pictures = sharded.map(({ name, copies, leaders, seats }) => {
    const title = sharded.length > 1 ? [name] : [];
    const within = [...title, `${seats.length} partitions`, `${copies} copies`, `topology epoch ${ring.epoch}`];
    return `${drawRing(ring, leaders, within).join('\n')}\n\n`;
  });
  const hosts = new Set(ring.members.map(({ host }) => host)).size;
  const copies = Math.max(...ring.classes.map((placed) => placed.copies));
  const warnings =
    hosts < copies
      ? [
          `too few hosts for ${copies} copies: each key is stored on only ${hosts}, because each copy needs its own host`,
        ]
      : [];
  return [
    ...pictures,
    'Letters show the leader of each partition, clockwise from the top. Lower case: node down. Dot: no known leader.\n\n',
    renderTable(rows),
    `\nLEADS: partitions that the node leads. BALANCE: replicas held, as a percentage of its fair share by weight.\n`,
    labelledLines('note', warnings),
    replicaMovesText(ring),
  ].join('');
}

/**
 * Maps each member's numeric id to the ratio of the replicas that it holds to its share by weight. 1 is perfectly
 * balanced.
 */
export function replicaBalanceOf(ring: ReportedRingStatus): ReadonlyMap<number, number> {
  const weights = ring.members.reduce((sum, { weight }) => sum + weight, 0);
  const seats = allReplicas(ring);
  return new Map(
    ring.members.map(({ actor, weight, seats: held }) => {
      const fair = weights === 0 ? 0 : (seats * weight) / weights;
      return [actor, fair === 0 ? 0 : held / fair];
    }),
  );
}

function allReplicas({ members }: ReportedRingStatus): number {
  return members.reduce((sum, { seats }) => sum + seats, 0);
}

function placeOf({ dc, rack, node }: ReportedRingStatus['members'][number]): string {
  return `${dc}\0${rack}\0${node}`;
}
