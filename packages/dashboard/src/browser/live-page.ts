/** Lays out the page, and holds the state that its parts share. */
import { h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { DatabaseAndKey } from '../model.ts';
import { clusterActivityCards } from './activity-cards.ts';
import { Banner } from './banner.ts';
import { historyChartsCard } from './charts.ts';
import { crossSlotCard } from './cross-slot-card.ts';
import { button, card, htmlElement, keysDeniedNote, type View } from './elements.ts';
import { errorCard } from './error-card.ts';
import { KeyBrowser } from './key-browser.ts';
import type { NodeClient } from './node-client.ts';
import { RingCard } from './ring-card.ts';
import { storageCards } from './storage-cards.ts';
import { type DashboardFeedState, useLiveDashboardFeed } from './use-feed.ts';
import { waitingCard } from './waiting-card.ts';

export interface LiveDashboardPageProps {
  readonly client: NodeClient;
  /** The button that signs in or out. */
  readonly action: { readonly label: string; readonly run: () => void } | undefined;
  /** Called when the node no longer accepts the user. */
  readonly onDenied: () => void;
}

export function LiveDashboardPage({ client, action, onDenied }: LiveDashboardPageProps): View {
  const feed = useLiveDashboardFeed(client);
  const [lookup, setLookup] = useState<DatabaseAndKey>({ db: 0, key: '' });
  const { update, samples, outage, resumptions } = feed;
  const isDenied = outage?.refusal?.status === 401;
  useEffect(() => (isDenied ? onDenied() : undefined), [isDenied]);
  const snapshot = update?.snapshot ?? undefined;
  const { databases = [], mayScan = false, mayExplain = false } = update ?? {};
  const locate = (name: DatabaseAndKey): void => {
    setLookup(name);
    document.getElementById('ring')?.scrollIntoView();
    document.getElementById('lookup')?.focus({ preventScroll: true });
  };
  const onLocate = snapshot && mayExplain ? locate : undefined;
  const keys =
    mayScan && databases.length > 0
      ? h(KeyBrowser, { client, databases, round: resumptions, onLocate })
      : card('keys', 'Keys', '', keysDeniedNote('SCAN', mayScan));
  return [
    topBar(feed, action),
    htmlElement(
      'main',
      '',
      h(Banner, { feed }),
      htmlElement(
        'div',
        isLive(feed) ? 'cards' : 'cards stale',
        snapshot && h(RingCard, { client, snapshot, databases, mayExplain, lookup, onLookup: setLookup }),
        snapshot && historyChartsCard(samples, snapshot.marks),
        snapshot && storageCards(snapshot),
        snapshot && waitingCard(snapshot),
        snapshot?.crossSlot && crossSlotCard(snapshot.crossSlot, snapshot.contention),
        snapshot && errorCard(snapshot),
        snapshot && clusterActivityCards(snapshot, locate),
        update && keys,
      ),
    ),
  ];
}

function isLive({ update, outage, isSuspended }: DashboardFeedState): boolean {
  return update !== undefined && outage === undefined && isSuspended !== true;
}

function topBar(feed: DashboardFeedState, action: LiveDashboardPageProps['action']): View {
  const { update } = feed;
  const snapshot = update?.snapshot;
  const place = snapshot?.partitions === 0 ? 'standalone node' : `seen from ${snapshot?.self}`;
  return htmlElement(
    'header',
    'top',
    htmlElement('span', 'brand', htmlElement('img', { src: 'page/icon.svg', alt: '', width: 26, height: 26 }), 'Torc'),
    htmlElement('span', 'muted grow', snapshot && [htmlElement('span', 'wide', `${snapshot.version} · `), place]),
    htmlElement('span', isLive(feed) ? 'state ok' : 'state', isLive(feed) ? 'Live' : 'Connecting'),
    action && update && htmlElement('span', 'muted wide', htmlElement('bdi', '', update.user)),
    action && button(action.label, action.run),
  );
}
