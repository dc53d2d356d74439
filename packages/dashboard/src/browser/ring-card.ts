/** The ring: its picture, a table of its nodes, and the lookup of a key's replicas. */
import { partitionsText } from '@torc/base/quantity-text';
import type { DatabaseAndKey, KeyReplicas, NodeState, NodeSummary, Replica, DashboardSnapshot } from '../model.ts';
import {
  bidiIsolatedText,
  card,
  type Column,
  htmlElement,
  errorNote,
  keysDeniedNote,
  scrollableRegion,
  select,
  table,
  textField,
  type View,
} from './elements.ts';
import { latencyText, optionalSizeText, percentText, rateText, UNKNOWN_VALUE_TEXT } from './formatting.ts';
import type { NodeClient } from './node-client.ts';
import { nodeColourClass, ringPicture } from './ring-picture.ts';
import { type QueryResult, queryStatus, useQuery } from './use-query.ts';

const LOOKUP_EVERY_MS = 2000;

/** An answer of this age has missed its renewal, and is shown in grey. */
const STALE_LOOKUP_MS = 2 * LOOKUP_EVERY_MS;

const LOOKUP_HELP = 'Type a key, and the nodes that store it light up with the version that each holds.';

const TONES: Readonly<Record<NodeState, string>> = {
  up: 'ok',
  down: 'critical',
  'not responding': 'warning',
  starting: 'busy',
  'catching up': 'busy',
  rebuilding: 'busy',
  leaving: 'busy',
  'out of service': 'warning',
  quiesced: 'busy',
};

export interface RingCardProps {
  readonly client: NodeClient;
  readonly snapshot: DashboardSnapshot;
  readonly databases: readonly number[];
  readonly mayExplain: boolean;
  readonly lookup: DatabaseAndKey;
  readonly onLookup: (name: DatabaseAndKey) => void;
}

export function RingCard({ client, snapshot, databases, mayExplain, lookup: wanted, onLookup }: RingCardProps): View {
  const { nodes, partitions, timeMs } = snapshot;
  const round = Math.floor(timeMs / LOOKUP_EVERY_MS);
  const lookup = databases.includes(wanted.db) ? wanted : { ...wanted, db: databases[0] ?? 0 };
  const mayLookUp = mayExplain && databases.length > 0;
  const result = useQuery(client, 'replicas', mayLookUp && lookup.key !== '' ? lookup : null, round);
  const form = htmlElement(
    'div',
    'fields',
    textField('Find a key’s replicas', {
      id: 'lookup',
      type: 'search',
      value: lookup.key,
      onInput: ({ currentTarget }) => onLookup({ ...lookup, key: currentTarget.value }),
    }),
    select('Database', databases, lookup.db, (db) => onLookup({ ...lookup, db })),
  );
  const legend = 'Outside: each node’s share of the replicas, and its CPU load. Inside: the leader of each partition.';
  return card(
    'ring',
    partitions === 0 ? 'Node' : 'Ring',
    partitions === 0 ? 'One copy of each key' : `${partitionsText(snapshot)}, ${snapshot.replication}`,
    htmlElement(
      'div',
      'ring',
      htmlElement(
        'figure',
        '',
        ringPicture(snapshot, result.reply),
        partitions > 0 && htmlElement('figcaption', 'muted', legend),
      ),
      htmlElement(
        'div',
        'ring-side',
        scrollableRegion('Nodes', table(nodeColumns(snapshot), nodes)),
        mayLookUp ? [form, lookupResult(lookup, result, snapshot)] : keysDeniedNote('TORC.EXPLAIN', mayExplain),
      ),
    ),
  );
}

function nodeColumns({ partitions }: DashboardSnapshot): Column<NodeSummary>[] {
  const placement: Column<NodeSummary>[] = [
    { title: 'Keys', class: 'number wide', cell: ({ keys }) => keys?.toLocaleString('en') ?? UNKNOWN_VALUE_TEXT },
    { title: 'Leads', class: 'number', cell: (node) => node.leads },
  ];
  return [
    {
      title: 'Node',
      cell: ({ name, location }, index) => [nodeName(name, index), htmlElement('small', 'muted', location)],
    },
    { title: 'State', cell: ({ state }) => htmlElement('span', `state ${TONES[state]}`, state) },
    ...(partitions === 0 ? [] : placement),
    {
      title: 'Commands/s',
      class: 'number',
      cell: ({ load }) => (load ? rateText(load.commandsPerSecond) : UNKNOWN_VALUE_TEXT),
    },
    { title: 'CPU', class: 'number', cell: ({ load }) => (load ? percentText(load.cores) : UNKNOWN_VALUE_TEXT) },
    { title: 'p99', class: 'number wide', cell: ({ load }) => latencyText(load?.p99Ms ?? null) },
    { title: 'Disk', class: 'number wide', cell: ({ load }) => optionalSizeText(load?.diskBytes ?? null) },
    { title: 'Free', class: 'number wide', cell: ({ freeDiskBytes }) => optionalSizeText(freeDiskBytes) },
    { title: 'Memory', class: 'number wide', cell: ({ load }) => optionalSizeText(load?.memoryBytes ?? null) },
  ];
}

function nodeName(name: string, index: number): View {
  return htmlElement('span', `node-name ${nodeColourClass(index)}`, name);
}

function lookupResult(
  { db, key }: DatabaseAndKey,
  result: QueryResult<KeyReplicas>,
  snapshot: DashboardSnapshot,
): View {
  if (key === '') return htmlElement('p', 'lookup-help muted', LOOKUP_HELP);
  const { reply, ageMs } = result;
  const isStale = ageMs > STALE_LOOKUP_MS;
  const place = `${reply?.isMissing ? ' does not exist' : ''} in database ${db}.`;
  return htmlElement(
    'div',
    isStale ? 'replicas stale' : 'replicas',
    reply && [htmlElement('h3', '', bidiIsolatedText(key), place), replicaList(reply, snapshot)],
    // The routine renewal of a recent answer is not worth a note that blinks.
    (isStale || (reply === undefined && result.error === undefined)) && queryStatus(result),
    !isStale && result.error !== undefined && errorNote(result.error),
  );
}

function replicaList({ slot, partition, replicas, isMissing }: KeyReplicas, { nodes, self }: DashboardSnapshot): View {
  const items = replicas.map((replica) => {
    const name = replica.node ?? self;
    return htmlElement(
      'li',
      '',
      nodeName(
        name,
        nodes.findIndex((node) => node.name === name),
      ),
      replica.node !== null && roleOf(replica, isMissing),
      htmlElement('code', '', replica.held),
    );
  });
  const place = partition === null ? `Slot ${slot}` : `Slot ${slot}, in partition ${partition}`;
  return [
    htmlElement('ul', { 'aria-label': 'Replicas' }, ...items),
    htmlElement('p', 'muted', `${place}. A version is shown as its writer, its stamp and its size.`),
  ];
}

function roleOf({ isLeader, match }: Replica, isMissing: boolean): View {
  if (isLeader) return htmlElement('span', isMissing ? 'state' : 'state ok', 'leader');
  if (match === 'unknown') return htmlElement('span', 'state', 'not compared');
  if (match === 'same' && isMissing) return htmlElement('span', 'state', 'no value');
  return match === 'same'
    ? htmlElement('span', 'state ok', 'same version')
    : htmlElement('span', 'state warning', 'other version');
}
