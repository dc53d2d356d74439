/** The sentence at the top of the page. It is the node's own, unless the page has lost the node. */
import { durationText } from '@torc/base/quantity-text';
import { useEffect, useMemo } from 'preact/hooks';
import type { ClusterStatusHeadline } from '../model.ts';
import { htmlElement, type View } from './elements.ts';
import { timeOfDayText } from './formatting.ts';
import type { DashboardFeedState } from './use-feed.ts';

/** The SVG path of each status icon, so that the status is not conveyed by colour alone. */
const SYMBOLS: Readonly<Record<ClusterStatusHeadline['tone'], string>> = {
  ok: 'M7 12.5l3.4 3.4L17 8.8',
  busy: 'M12 6.5V12l3.6 2.2',
  warning: 'M12 6.5v6.5M12 17.3v.2',
  critical: 'M8 8l8 8M16 8l-8 8',
};

export function Banner({ feed }: { readonly feed: DashboardFeedState }): View {
  const { tone, sentence, advice, more } = headlineOf(feed);
  // Screen readers announce a new situation, but not each step of its counters.
  const announcement = useMemo(() => sentence, [sentence.replaceAll(/\b\d[\d,]*/g, '')]);
  useEffect(() => {
    document.title = `${sentence} · Torc`;
  }, [sentence]);
  return htmlElement(
    'div',
    `banner ${tone}`,
    htmlElement(
      'svg',
      { viewBox: '0 0 24 24', 'aria-hidden': true },
      htmlElement('circle', { cx: 12, cy: 12, r: 12 }),
      htmlElement('path', { d: SYMBOLS[tone] }),
    ),
    htmlElement(
      'div',
      '',
      htmlElement('h1', '', sentence),
      htmlElement('p', '', ...withCommands(advice)),
      more.length > 0 &&
        htmlElement('ul', '', ...more.map((problem) => htmlElement('li', '', ...withCommands(problem)))),
    ),
    htmlElement('span', { class: 'unseen', role: 'status' }, announcement),
  );
}

/** Sets the commands in a text, such as `torc repair --wait`, in the font for code. */
function withCommands(text: string): View[] {
  const parts = text.split(/(\btorc (?:db |topology )?[a-z]+(?: --[a-z]+)*)/);
  return parts.map((part, at) => (at % 2 === 0 ? part : htmlElement('code', '', part)));
}

function headlineOf({ update, outage, isSuspended }: DashboardFeedState): ClusterStatusHeadline {
  const snapshot = update?.snapshot;
  const age = snapshot ? `The figures below are from ${timeOfDayText(snapshot.timeMs)}. ` : '';
  if (outage?.refusal !== undefined) {
    return { tone: 'warning', sentence: 'The node refuses this page.', advice: age + outage.refusal.message, more: [] };
  }
  if (outage !== undefined) {
    const name = snapshot?.partitions ? `${snapshot.self}, which serves this page,` : 'The node';
    const others =
      (snapshot?.nodes.length ?? 0) > 1 ? ' The other nodes may be well: open the page of one of them.' : '';
    return {
      tone: 'critical',
      sentence: `${name} has not answered for ${durationText(outage.forMs / 1000)}.`,
      advice: `${age}The page reconnects by itself.${others}`,
      more: [],
    };
  }
  if (update === undefined || isSuspended === true) {
    return { tone: 'busy', sentence: document.hidden ? 'Paused' : 'Connecting…', advice: age, more: [] };
  }
  const advice = 'To see the state of the nodes, the user needs the right to run TORC.STATUS.';
  return snapshot?.headline ?? { tone: 'busy', sentence: 'This user can only browse keys.', advice, more: [] };
}
