/** `torc ring` for people: the circle, and below it each member's replicas beside its fair share, by data centre and rack. */
import { renderTable } from '../table.ts';
import { paint } from '../terminal.ts';
import type { Ring } from './cluster-view.ts';
import { lettersOf, ringPicture } from './ring-picture.ts';

const BAR = 24;
const COLUMNS = [
  { title: '' },
  { title: 'NODE' },
  { title: 'STATE' },
  { title: 'DC' },
  { title: 'RACK' },
  { title: 'HOST' },
  { title: 'WEIGHT', right: true },
  { title: 'REPLICAS', right: true },
  { title: 'SHARE', right: true },
  { title: 'BALANCE' },
  { title: 'FIRST', right: true },
  { title: 'LEADS', right: true },
  { title: 'REBUILDING', right: true },
] as const;

export function ringText(ring: Ring): string {
  const letters = lettersOf(ring);
  const balances = balanceOf(ring);
  const hasLeaders = ring.classes.some(({ leaders }) => leaders !== undefined);
  const leads = leadsOf(ring);
  const members = [...ring.members].sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  const rows = members.map((member) => {
    const { actor, node, dc, rack, host, weight, seats, firstSeats, fillingSeats, isUp } = member;
    const balance = balances.get(actor) ?? 0;
    return [
      letters.get(actor) ?? '?',
      node,
      isUp ? member.state : 'down',
      dc,
      rack,
      host,
      String(weight),
      String(seats),
      `${((seats / Math.max(1, allReplicas(ring))) * 100).toFixed(1)} %`,
      `${'#'.repeat(Math.min(BAR, Math.round((balance * BAR) / 2)))} ${(balance * 100).toFixed(0)} %`,
      String(firstSeats),
      leads.get(actor) ?? (hasLeaders ? '0' : '-'),
      String(fillingSeats),
    ];
  });
  const pictures = ring.classes.map(({ name, copies, leaders, seats }) => {
    const within = [name, `${seats.length} partitions`, `${copies} copies`, `topology ${ring.epoch}`];
    const shown = leaders?.map((actor) => (actor === 0 ? [] : [actor])) ?? seats;
    return `${ringPicture(ring, shown, within).join('\n')}\n\n`;
  });
  const hosts = new Set(ring.members.map(({ host }) => host)).size;
  const copies = Math.max(...ring.classes.map((placed) => placed.copies));
  const warnings =
    hosts < copies ? [`${hosts} hosts for ${copies} copies: a key has a copy on each host, and no more`] : [];
  return [
    ...pictures,
    hasLeaders
      ? 'Clockwise from the top, the leader of each partition; a small letter: down; a point: none is known.\n\n'
      : `Clockwise from the top, the first replica of each partition; a small letter: down, or rebuilding.\n\n`,
    renderTable(COLUMNS, rows),
    `\nBALANCE: replicas held beside those that the weight asks for.\n`,
    ...warnings.map((text) => `${paint('yellow', 'note:')} ${text}\n`),
  ].join('');
}

/** Of how many partitions a member is the leader, by its actor. */
function leadsOf({ classes }: Ring): ReadonlyMap<number, string> {
  const counts = new Map<number, number>();
  for (const actor of classes.flatMap(({ leaders }) => leaders ?? [])) counts.set(actor, (counts.get(actor) ?? 0) + 1);
  return new Map([...counts].map(([actor, count]) => [actor, String(count)]));
}

/** Replicas held over the replicas that the weight asks for; 1 is even. By actor. */
export function balanceOf(ring: Ring): ReadonlyMap<number, number> {
  const weights = ring.members.reduce((sum, { weight }) => sum + weight, 0);
  const seats = allReplicas(ring);
  return new Map(
    ring.members.map(({ actor, weight, seats: held }) => {
      const fair = weights === 0 ? 0 : (seats * weight) / weights;
      return [actor, fair === 0 ? 0 : held / fair];
    }),
  );
}

function allReplicas({ members }: Ring): number {
  return members.reduce((sum, { seats }) => sum + seats, 0);
}

function placeOf({ dc, rack, node }: Ring['members'][number]): string {
  return `${dc}\0${rack}\0${node}`;
}
