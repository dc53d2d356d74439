/** The lists below the charts: hot keys, slow commands, background work, scaling decisions and sharding risks. */
import { durationText } from '@torc/base/quantity-text';
import type {
  AutoscalerStatus,
  HotKey,
  DatabaseAndKey,
  ReasonNotToShardDatabase,
  SlowCommand,
  DashboardSnapshot,
  BackgroundTask,
} from '../model.ts';
import {
  button,
  horizontalBar,
  card,
  clippedText,
  deniedNote,
  htmlElement,
  emptyStateNote,
  bidiIsolatedText,
  type View,
} from './elements.ts';
import { timeOfDayText, latencyText, rateText } from './formatting.ts';

const EFFECTS: Readonly<Record<ReasonNotToShardDatabase['effect'], string>> = {
  fails: 'commands would fail',
  slower: 'commands would be slower',
  'loses-atomicity': 'commands would lose atomicity',
  unknown: 'unknown, because earlier uses were not recorded',
};

export function clusterActivityCards(snapshot: DashboardSnapshot, locate: (name: DatabaseAndKey) => void): View {
  const { tasks, hotKeys, slowCommands, autoscaler, shardingFindings, timeMs, partitions } = snapshot;
  const isRing = partitions > 0;
  return htmlElement(
    'div',
    'activity',
    card('hot-keys', 'Hot keys', 'Accesses per second', hotKeys ? hotKeyList(hotKeys, locate) : deniedNote('TORC.HOT')),
    card(
      'slow-commands',
      'Slow commands',
      'Newest first',
      slowCommands ? slowList(slowCommands, isRing) : deniedNote('SLOWLOG GET'),
    ),
    isRing && card('tasks', 'Moves, repairs and hints', '', taskList(tasks, timeMs)),
    isRing &&
      card(
        'autoscaler',
        'Autoscaler',
        'Last decisions',
        autoscaler ? decisionList(autoscaler) : deniedNote('TORC.AUTOSCALE'),
      ),
    card(
      'sharding',
      'If sharded',
      'Uses of the unsharded databases',
      shardingFindings ? findingList(shardingFindings, timeMs) : deniedNote('TORC.DB LIST'),
    ),
  );
}

function hotKeyList(keys: readonly HotKey[], locate: (name: DatabaseAndKey) => void): View {
  const maxPerSecond = keys[0]?.perSecond ?? 1;
  const rows = keys.map(({ db, key, perSecond }) =>
    htmlElement(
      'li',
      // The key keeps the focus on a button while the ranking changes.
      { key: `${db}:${key}` },
      button(bidiIsolatedText(key), () => locate({ db, key }), { class: 'link grow', title: key }),
      db !== 0 && htmlElement('span', 'muted', `database ${db}`),
      horizontalBar(perSecond / maxPerSecond),
      htmlElement('span', 'figure', rateText(perSecond)),
    ),
  );
  return list(rows, 'Few or no keys were used in the last seconds.');
}

function slowList(commands: readonly SlowCommand[], isRing: boolean): View {
  const rows = commands.map(({ node, timeMs, tookMs, command }) =>
    htmlElement(
      'li',
      '',
      clippedText('grow', command),
      htmlElement('span', 'muted', isRing && `${node} · `, timeOfDayText(timeMs)),
      htmlElement('span', 'figure', latencyText(tookMs)),
    ),
  );
  return list(rows, 'The slow log is empty.');
}

function taskList(tasks: readonly BackgroundTask[], nowMs: number): View {
  const rows = tasks.map(({ title, unit, done, total, endMs, waitsFor }) => {
    const end =
      endMs === null
        ? 'No end time yet'
        : `Ends in ${durationText(Math.ceil((endMs - nowMs) / 1000))}, at ${timeOfDayText(endMs)}`;
    return htmlElement(
      'li',
      'task',
      htmlElement('span', 'grow', title),
      htmlElement('span', 'figure', `${done.toLocaleString('en')} of ${total.toLocaleString('en')} ${unit}`),
      horizontalBar(total === 0 ? 1 : done / total),
      htmlElement('span', 'muted', waitsFor === null ? end : `Waiting for ${waitsFor}`),
    );
  });
  return list(rows, 'Nothing is being moved, repaired or delivered.');
}

function decisionList({ isConfigured, decisions }: AutoscalerStatus): View {
  const rows = decisions.map(({ timeMs, text }) =>
    htmlElement('li', '', htmlElement('span', 'grow', text), htmlElement('span', 'muted', timeOfDayText(timeMs))),
  );
  return list(
    rows,
    isConfigured ? 'No decision has been made yet.' : 'It is off. Start the nodes with --autoscale to turn it on.',
  );
}

function findingList(findings: readonly ReasonNotToShardDatabase[], nowMs: number): View {
  const rows = findings.map(({ databases, effect, timeMs, example }) =>
    htmlElement(
      'li',
      'task',
      htmlElement('span', 'grow', `Database ${databases.join(', ')}: ${EFFECTS[effect]}`),
      effect !== 'unknown' &&
        htmlElement('span', 'muted', `${durationText(Math.max(0, Math.round((nowMs - timeMs) / 1000)))} ago`),
      example !== '' && clippedText('example muted', example),
    ),
  );
  return list(rows, 'No recorded command would fail, be slower or lose atomicity.');
}

function list(rows: View[], emptyText: string): View {
  return rows.length === 0 ? emptyStateNote(emptyText) : htmlElement('ul', 'rows', rows);
}
