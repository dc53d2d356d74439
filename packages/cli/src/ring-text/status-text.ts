/** Formats the output of `torc status`: a table of the ring's members, followed by notes and a list of problems. */
import { endpointText } from '@torc/base/address';
import { AskError } from '@torc/server/net/ask-server';
import type { NodeStatus } from '@torc/server/status';
import { certificateExpiryText } from '@torc/server/health/certificate-text';
import { crossSlotSummaryOf, intentText } from '@torc/server/health/cross-slot-summary';
import { diskSpaceWarnings, lastingSpaceNotes, spaceSummaryText } from '@torc/server/health/disk-space-text';
import { failureDomainSummary, failureDomainWarnings } from '@torc/server/health/failure-domains';
import { singleMachineNotes } from '@torc/server/health/shared-machines';
import { waitingSummaryOf } from '@torc/server/health/waiting-summary';
import { unshardedDatabaseWarnings } from '@torc/server/health/database-text';
import { durationText, partitionsText } from '@torc/base/quantity-text';
import {
  replicationBacklogTotal,
  replicationLagOf,
  replicationBacklogOf,
  backlogText,
} from '@torc/server/health/replication-backlog';
import { ringProblems, ringWarnings, standaloneProblems, standaloneWarnings } from '@torc/server/health/problems';
import {
  type ClusterView,
  partitionCountsOf,
  type ReportedRingStatus,
  statusesOf,
} from '@torc/server/health/cluster-view';
import { changeStateText, utcTimeText } from '../membership-changes/change-text.ts';
import { countWithNounText, numericCell, renderTable, sizeCell, sizeText } from '../table.ts';
import { colourText, labelledLines } from '../terminal.ts';
import { replicaMovesText } from './moves-text.ts';

export function statusText(view: ClusterView): string {
  const { ring, places, answers } = view;
  const hasTls = [...answers.values()].some((answer) => 'tls' in answer);
  const rows = ring.members.map((member) => {
    const { node, host, rack, dc, gossip, isUp, seats, fillingSeats } = member;
    const place = places[node];
    const answer = answers.get(node);
    const own = answer instanceof AskError ? undefined : answer;
    return {
      NODE: node,
      STATE: answer instanceof AskError || !isUp ? 'down' : stateOf(member, own),
      ADDRESS: place && endpointText({ host: place.host, port: place.respPort }),
      LOCATION: [dc, rack, ...(host === node ? [] : [host])].join('/'),
      REPLICAS: seats,
      LEADS: own?.ring?.leaders.leads,
      REBUILDING: fillingSeats,
      ...(replicationBacklogOf(view).behind > 0 && { BEHIND: lagText(node, view) }),
      KEYS: own && numericCell(own.engine.keys.toLocaleString('en')),
      DISK: sizeCell(own?.diskBytes),
      MEMORY: sizeCell(own?.residentBytes),
      'SYNC P99': own && numericCell(own.engine.syncP99Ms === 0 ? '-' : `${own.engine.syncP99Ms.toFixed(2)} ms`),
      ...(hasTls && { CERTIFICATE: own && certificateExpiryText(own) }),
      UPTIME: own && durationText(own.uptimeSeconds),
      GOSSIP: gossip.health,
    };
  });
  const problems = ringProblems(view);
  const warnings = [...ringWarnings(view), ...failureDomainWarnings(ring)];
  const head = `cluster ${ring.clusterId}, topology epoch ${ring.epoch}, ${partitionsText(partitionCountsOf(ring))}, as reported by ${ring.node}\n${failureDomainSummary(ring)}\n${spaceLine(answers)}\n`;
  return `${head}${renderTable(rows)}\n${spaceNotes(answers)}${waitingLine(waitingSummaryOf(view.answers.values()))}${crossSlotLines(view)}${changeNotes(view)}${quiesceNotes(ring)}${replicaMovesText(ring)}${placementNotes(view)}${pendingLine(view)}${verdict(problems, warnings)}`;
}

export function standaloneStatusText(status: NodeStatus): string {
  const { version, engine, uptimeSeconds, connections, diskBytes } = status;
  const facts = [
    `standalone node, Torc ${version}, up ${durationText(uptimeSeconds)}`,
    `${countWithNounText(engine.keys, 'key')}, ${sizeText(diskBytes)} on disk, ${countWithNounText(engine.tables, 'table')}, ${countWithNounText(connections, 'connection')}`,
    ...(status.tls === undefined ? [] : [`certificate validity: ${certificateExpiryText(status)}`]),
  ];
  const [problems, warnings] = [standaloneProblems(status), standaloneWarnings(status)];
  const answers = new Map([['the node', status]]);
  return `${facts.join('\n')}\n${spaceLine(answers)}${spaceNotes(answers)}${waitingLine(waitingSummaryOf([status]))}${verdict(problems, warnings)}`;
}

function spaceLine(answers: ClusterView['answers']): string {
  const summary = spaceSummaryText(statusesOf({ answers }).map(([, { space }]) => space));
  return summary === '' ? '' : `disk space${answers.size > 1 ? ' of all members' : ''}: ${summary}\n`;
}

/** Omits the nodes whose disks are full or nearly so, because a problem or warning has the same advice. */
function spaceNotes(answers: ClusterView['answers']): string {
  const unwarned = statusesOf({ answers }).filter(
    ([node, one]) => !one.engine.isDiskFull && diskSpaceWarnings(node, one).length === 0,
  );
  return labelledLines(
    'note',
    unwarned.flatMap(([node, one]) => lastingSpaceNotes(node, one)),
  );
}

function lagText(node: string, view: ClusterView): string | undefined {
  const { replicas, writes } = replicationLagOf(node, view);
  return replicas === 0 ? undefined : `${countWithNounText(replicas, 'replica')}, ${writes}+ writes`;
}

function waitingLine(counts: Readonly<Record<string, number>>): string {
  const parts = Object.entries(counts).map(([reason, count]) => `${reason} ${count}`);
  return parts.length === 0 ? '' : `waiting commands, by reason: ${parts.join(', ')}\n`;
}

function crossSlotLines(view: ClusterView): string {
  const summary = crossSlotSummaryOf(view);
  if (summary === undefined) return '';
  const { perSecond, running, waiting, locks, intents, commitRecords, oldestIntent } = summary;
  const { committed, readOnly, failed, conflicts } = perSecond;
  const held = [
    countWithNounText(locks, 'lock'),
    countWithNounText(intents, 'intent'),
    countWithNounText(commitRecords, 'commit record'),
  ];
  const lines = [
    `commands across slots, per second: ${committed} committed, ${readOnly} read-only, ${failed} failed, ${conflicts} conflicts`,
    `  now: ${running} running, ${waiting} waiting, ${held.join(', ')}`,
    ...(oldestIntent === null ? [] : [`  the oldest intent, on ${oldestIntent.node}, is ${intentText(oldestIntent)}`]),
  ];
  return `${lines.join('\n')}\n`;
}

function changeNotes(view: ClusterView): string {
  const asked = view.answers.get(view.ring.node);
  const changes = asked instanceof AskError ? [] : (asked?.changes ?? []);
  return labelledLines('note', changes.map(changeStateText));
}

function placementNotes(view: ClusterView): string {
  const notes = [...unshardedDatabaseWarnings(view), ...singleMachineNotes(view), ...rebalanceNotes(view.ring)];
  return labelledLines('note', notes);
}

function rebalanceNotes({ moves }: ReportedRingStatus): string[] {
  if (moves.excessiveFollowers === undefined) return [];
  return [
    `a leader replicates to ${moves.excessiveFollowers.toFixed(1)} members on average: torc rebalance reduces that, which makes writes to sharded databases cheaper`,
  ];
}

function quiesceNotes({ members }: ReportedRingStatus): string {
  const notes = members.map(({ node, quiescedUntilMs: untilMs }) =>
    untilMs === undefined
      ? ''
      : `${colourText('yellow', 'note:')} ${node} is quiesced until ${utcTimeText(untilMs)} UTC; run "torc quiesce ${node} --end" to let it lead partitions again\n`,
  );
  return notes.join('');
}

function pendingLine(view: ClusterView): string {
  const pending = replicationBacklogOf(view);
  // Print no "not converged" line if unavailable members are the only cause, because they are already listed as
  // problems.
  return replicationBacklogTotal(pending) === pending.absent.length ? '' : `not converged: ${backlogText(pending)}\n`;
}

function stateOf(
  { state, quiescedUntilMs, dcState }: ReportedRingStatus['members'][number],
  answer: NodeStatus | undefined,
): string {
  const standing = answer?.ring?.standing ?? 'unknown';
  if (standing !== 'sound') return standing;
  if (state === 'leaving') return state;
  return dcState ?? (quiescedUntilMs === undefined ? 'up' : 'quiesced');
}

function verdict(problems: readonly string[], warnings: readonly string[]): string {
  const lines = labelledLines('warning', warnings) + labelledLines('problem', problems);
  return lines || `${colourText('green', 'all is well')}\n`;
}
