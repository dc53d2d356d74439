/** The cards that show disk usage, eviction budgets and databases, with their change feeds and key indexes. */
import { durationText, sizeText } from '@torc/base/quantity-text';
import type { BudgetUse, DashboardSnapshot, DatabaseSummary, KeyIndexSummary, NodeSummary } from '../model.ts';
import {
  card,
  type Column,
  deniedNote,
  horizontalBar,
  htmlElement,
  scrollableRegion,
  table,
  type View,
} from './elements.ts';
import { optionalSizeText, UNKNOWN_VALUE_TEXT } from './formatting.ts';

/**
 * The usage from which a bar is shown as a warning. Budgets with eviction are exempt, because they are normally full.
 */
const NEARLY_FULL = 0.9;

/** A reader that is behind by this share of the retention is shown as a warning, because it may soon miss changes. */
const LAG_WARNING_SHARE = 0.5;

export function storageCards({ nodes, budgets, databases, partitions }: DashboardSnapshot): View {
  const isRing = partitions > 0;
  return htmlElement(
    'div',
    'activity',
    card(
      'space',
      'Disk and budgets',
      isRing ? 'On the fullest node' : '',
      htmlElement('ul', 'rows', diskRow(nodes, isRing), ...budgets.map(budgetRow)),
      budgets.length === 0 && htmlElement('p', 'footnote muted', 'No budget is set, so no key is ever evicted.'),
    ),
    card(
      'databases',
      'Databases',
      isRing ? 'Keys and size of one copy' : '',
      databases
        ? scrollableRegion('List of databases', table(columnsOf(databases, isRing), databases))
        : deniedNote('TORC.DB LIST'),
      databases && htmlElement('p', 'footnote muted', 'Unused databases are omitted. Sizes are estimates.'),
    ),
    databases && feedsAndIndexesCard(databases),
  );
}

function feedsAndIndexesCard(databases: readonly DatabaseSummary[]): View {
  const rows = databases.filter(({ feed, keyIndex }) => feed || keyIndex);
  const columns: Column<DatabaseSummary>[] = [
    { title: 'Database', cell: ({ db }) => db },
    { title: 'Change feed', cell: ({ feed }) => feedState(feed) },
    { title: 'Slowest reader', cell: ({ feed }) => readerLag(feed) },
    { title: 'Key index', cell: ({ keyIndex }) => (keyIndex ? keyIndexState(keyIndex) : 'none') },
  ];
  const list = scrollableRegion('List of feeds and key indexes', table(columns, rows));
  return rows.length > 0 && card('feeds', 'Feeds and key indexes', 'Only readers of the last minute count', list);
}

function feedState(feed: DatabaseSummary['feed']): View {
  if (feed === null) return 'none';
  if (feed === 'unknown') return htmlElement('span', 'state', 'a leader has not answered');
  const { isPartial, keepSeconds, sizeBytes } = feed;
  return [
    htmlElement('span', isPartial ? 'state warning' : 'state ok', isPartial ? 'partial' : 'on'),
    htmlElement('small', 'muted', `keeps ${durationText(keepSeconds)}, ${sizeText(sizeBytes)}`),
  ];
}

function readerLag(feed: DatabaseSummary['feed']): View {
  if (feed === null || feed === 'unknown') return UNKNOWN_VALUE_TEXT;
  const { lagSeconds, keepSeconds } = feed;
  if (lagSeconds === 0) return 'none is behind';
  const tone = lagSeconds >= LAG_WARNING_SHARE * keepSeconds ? 'warning' : 'busy';
  return htmlElement('span', `state ${tone}`, `${durationText(lagSeconds)} behind`);
}

function keyIndexState({ state, progress, nodesWithout }: KeyIndexSummary): View {
  const tone = state === 'complete' ? 'ok' : state === 'building' ? 'busy' : 'warning';
  const text = state === 'building' ? `building, ${Math.floor(100 * progress)} %` : state.replace('-', ' ');
  return [
    htmlElement('span', `state ${tone}`, text),
    nodesWithout > 0 && htmlElement('small', 'muted', `missing on ${nodesWithout} of the nodes`),
  ];
}

function diskRow(nodes: readonly NodeSummary[], isRing: boolean): View {
  const disks = nodes.flatMap(({ name, load, freeDiskBytes: freeBytes }) =>
    load === null || freeBytes === null ? [] : [{ name, usedBytes: load.diskBytes, freeBytes }],
  );
  const [fullest] = disks.sort((a, b) => a.freeBytes - b.freeBytes);
  if (fullest === undefined) return spaceRow('Disk', '', 'unknown', null);
  const { name, usedBytes, freeBytes } = fullest;
  const share = usedBytes / Math.max(1, usedBytes + freeBytes);
  const figure = `${sizeText(usedBytes)} used, ${sizeText(freeBytes)} free`;
  return spaceRow('Disk', isRing ? name : '', figure, horizontalBar(share, share >= NEARLY_FULL));
}

function budgetRow({ db, maxBytes, policy, liveBytes }: BudgetUse): View {
  const title = db === null ? 'maxmemory' : `Database ${db}`;
  if (maxBytes === 0)
    return spaceRow(title, policy, liveBytes === null ? 'no limit' : `${sizeText(liveBytes)}, no limit`, null);
  const share = (liveBytes ?? 0) / maxBytes;
  const bar = horizontalBar(share, share >= NEARLY_FULL && policy === 'noeviction');
  return spaceRow(title, policy, `${optionalSizeText(liveBytes)} of ${sizeText(maxBytes)}`, bar);
}

function spaceRow(title: string, note: string, figure: string, bar: View): View {
  const name = htmlElement('span', 'grow', title, ' ', htmlElement('span', 'muted', note));
  return htmlElement('li', 'task', name, htmlElement('span', 'figure', figure), bar);
}

function columnsOf(databases: readonly DatabaseSummary[], isRing: boolean): Column<DatabaseSummary>[] {
  const leader: Column<DatabaseSummary> = {
    title: 'Leader',
    class: 'wide',
    cell: (one) => one.leader ?? (one.layout === 'sharded' ? 'several' : UNKNOWN_VALUE_TEXT),
  };
  const live: Column<DatabaseSummary> = {
    title: isRing ? 'Live per node' : 'Live data',
    class: 'number wide',
    cell: ({ liveBytes }) => optionalSizeText(liveBytes),
  };
  return [
    { title: 'Database', cell: ({ db }) => db },
    { title: 'Layout', cell: ({ layout }) => layout },
    ...(isRing ? [leader] : []),
    { title: 'Keys', class: 'number', cell: ({ keys }) => keys?.toLocaleString('en') ?? UNKNOWN_VALUE_TEXT },
    { title: 'Size', class: 'number', cell: ({ sizeBytes }) => optionalSizeText(sizeBytes) },
    ...(databases.some(({ liveBytes }) => liveBytes !== null) ? [live] : []),
  ];
}
