/** Derives the problems and warnings from the status of a ring or of a standalone node. */
import { countWithNounText, durationText, listText } from '@torc/base/quantity-text';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';
import {
  dataLossProblems,
  uncertainWritesWarnings,
  unmetLevelProblems,
  unreadablePartitionProblems,
} from './availability.ts';
import { brokenLinkProblems, brokenLinkWarnings } from './broken-links.ts';
import { certificateProblems } from './certificate-text.ts';
import { clockSkewProblem, clockSetBackProblem } from './clock-text.ts';
import { type ClusterView, type ReportedRingStatus, ringsOf, statusesOf } from './cluster-view.ts';
import { contentionWarnings, type PrefixFilter } from './contended-keys.ts';
import { inDoubtProblems } from './cross-slot-summary.ts';
import { crossSlotWarnings, shardingLayoutChangeProblems, databaseSizeProblems } from './database-text.ts';
import { differingFlagWarnings } from './differing-flags.ts';
import { diskSpaceWarnings, fullDiskAdvice, fullDiskRemedy } from './disk-space-text.ts';
import { domainOutages, domainOutageText } from './failure-domains.ts';
import { falseRingProblems, joinedTopologyWarnings, otherStoreProblem } from './false-rings.ts';
import { pendingSettingsProblems } from './pending-settings.ts';
import { refusedReleaseProblems, refuseEachOther } from './refused-releases.ts';
import { restoreLossProblems, restoreWarnings, unfinishedRestoreProblems } from './restore-findings.ts';
import { keyIndexWarnings } from './key-index-findings.ts';
import { saveProblems, saveWarnings } from './save-findings.ts';
import { sharedMachineWarnings } from './shared-machines.ts';
import { slowMemberWarnings } from './slow-member-text.ts';

const STUCK_SYNC_MS = 5000;
const SLOW_DISK_REMEDY = 'look for other users of the disk with iostat -x 1, or use a faster one';

/** Returns one line per problem, with its remedy. Empty if the ring is healthy. */
export function ringProblems(view: ClusterView): string[] {
  const { ring, answers } = view;
  const outages = domainOutages(ring.failureDomains, (node) => answers.get(node) instanceof AskError);
  const problems = [...refusedReleaseProblems(view), ...outages.map(domainOutageText)];
  const others = ring.members.filter(({ node }) => !outages.some(({ members }) => members.includes(node)));
  for (const { node, isUp, fillingSeats } of others) {
    const answer = answers.get(node);
    if (answer === undefined || answer instanceof AskError) {
      const why = answer?.message ?? 'no status was requested';
      const held = isUp ? '' : `, and ${ring.node} considers it down`;
      problems.push(
        `${node} is not responding (${why})${held}: check its process and network, and restart it if it has stopped`,
      );
      continue;
    }
    if (answer.ring?.clusterId !== ring.clusterId) {
      problems.push(otherStoreProblem(node, answer, view));
      continue;
    }
    if (!isUp && !refuseEachOther(view, node, ring.node))
      problems.push(
        `${node} responds to clients, but ${ring.node} considers it down: its peer port is unreachable, or it has only just started`,
      );
    problems.push(...standingProblems(node, answer.ring), ...replicaProblems(node, answer, fillingSeats, view));
    if (answer.engine.damagedRanges > 0)
      problems.push(
        `${node} has damaged key ranges, which are rebuilt from other replicas: if this persists, stop it and run torc fsck`,
      );
    if (answer.ring.epoch !== ring.epoch)
      problems.push(
        `${node} is at topology epoch ${answer.ring.epoch}, but ${ring.node} is at ${ring.epoch}: wait for the change to propagate`,
      );
    problems.push(...leaderProblems(node, answer.ring.leaders, view), ...certificateProblems(node, answer));
    problems.push(
      ...syncProblems(node, answer),
      ...databaseSizeProblems(node, answer),
      ...inDoubtProblems(node, answer),
      ...dataLossProblems(node, answer),
      ...saveProblems(node, answer),
      ...falseRingProblems(node, answer),
      ...clockSetBackProblem(node, answer),
      ...clockSkewProblem(node, answer, ring.node, answers.get(ring.node)),
    );
  }
  return [
    ...problems,
    ...others.flatMap(downMemberProblem),
    ...brokenLinkProblems(view),
    ...unreadablePartitionProblems(view),
    ...unmetLevelProblems(view),
    ...pendingSettingsProblems(view),
    ...restoreLossProblems(view),
    ...unfinishedRestoreProblems(answers.values()),
    ...shardingLayoutChangeProblems(ring.databases.closed),
  ];
}

export function standaloneProblems(status: NodeStatus): string[] {
  const { engine } = status;
  return [
    ...(engine.isDiskFull ? [`the disk is full: ${fullDiskRemedy(status)}`] : []),
    ...(engine.damagedRanges > 0 ? ['some key ranges are damaged: stop the node and run torc fsck'] : []),
    ...syncProblems('the node', status),
    ...clockSetBackProblem('the node', status),
    ...certificateProblems('the node', status),
    ...saveProblems('the node', status),
    ...unfinishedRestoreProblems([status]),
  ];
}

/** Like `ringProblems`, for findings that do not change the exit code of `torc status`, on which scripts wait. */
export function ringWarnings(view: ClusterView, showsPrefixes: PrefixFilter = () => true): string[] {
  const own = statusesOf(view).flatMap(([node, status]) => nodeWarnings(node, status));
  return [
    ...slowMemberWarnings(view),
    ...own,
    ...brokenLinkWarnings(view),
    ...differingFlagWarnings(view),
    ...crossSlotWarnings(view),
    ...restoreWarnings(view),
    ...joinedTopologyWarnings(view),
    ...contentionWarnings(view.answers.values(), showsPrefixes),
    ...sharedMachineWarnings(view),
  ];
}

export function standaloneWarnings(status: NodeStatus): string[] {
  return nodeWarnings('the node', status);
}

function nodeWarnings(node: string, status: NodeStatus): string[] {
  return [
    ...syncWarnings(node, status),
    ...diskSpaceWarnings(node, status),
    ...keyIndexWarnings(node, status),
    ...saveWarnings(node, status),
    ...uncertainWritesWarnings(node, status),
  ];
}

function replicaProblems(node: string, status: NodeStatus, rebuildingCount: number, view: ClusterView): string[] {
  if (status.engine.isDiskFull) return [fullMemberProblem(node, status, view)];
  if (rebuildingCount === 0) return [];
  return [`${node} is rebuilding ${rebuildingCount} replicas: wait until it has copied them from their leaders`];
}

function fullMemberProblem(node: string, status: NodeStatus, { answers }: ClusterView): string {
  const isBehind = ringsOf({ answers }).some(({ leaders }) => leaders.behind[node]);
  if (!isBehind) return `${node} has a full disk: ${fullDiskRemedy(status)}`;
  return `${node} has a full disk and is missing writes, so the ring may not survive another failure: delete keys or give it more space, and it catches up by itself once its replicas fit; ${fullDiskAdvice(status.space, true)}`;
}

function standingProblems(node: string, { standing }: ReportedRingStatus): string[] {
  if (standing === 'new') return [`${node} is not voting in elections yet: it is waiting to connect to its peers`];
  if (standing !== 'suspect') return [];
  return [`${node} may be missing acknowledged writes: it will vote again once its replicas are rebuilt`];
}

function syncProblems(node: string, { engine: { pendingSyncMs, slowSyncs } }: NodeStatus): string[] {
  if (pendingSyncMs >= STUCK_SYNC_MS) {
    const span = durationText(pendingSyncMs / 1000);
    return [`${node} has been waiting ${span} for a disk sync: check its disk and the kernel's log`];
  }
  if (slowSyncs?.isSevere !== true) return [];
  return [`${node} has a slow disk, whose syncs take ${Math.round(slowSyncs.medianMs)} ms: ${SLOW_DISK_REMEDY}`];
}

function syncWarnings(node: string, { engine: { slowSyncs } }: NodeStatus): string[] {
  if (slowSyncs === undefined || slowSyncs.isSevere) return [];
  const syncs = countWithNounText(slowSyncs.count, 'slow disk sync');
  return [`${node} recently had ${syncs} of about ${Math.round(slowSyncs.medianMs)} ms: ${SLOW_DISK_REMEDY}`];
}

function leaderProblems(
  node: string,
  leaders: ReportedRingStatus['leaders'],
  { answers, ring: { members } }: ClusterView,
): string[] {
  const full = statusesOf({ answers }).flatMap(([name, { engine }]) => (engine.isDiskFull ? name : []));
  const { behind, differing, leaderless } = leaders;
  // A member that is down or full is already reported as a separate problem.
  const isLate = (name: string): boolean =>
    members.some(({ node, isUp }) => node === name && isUp && !full.includes(name));
  const late = Object.entries(behind).filter(([name]) => isLate(name));
  const remedy =
    full.length === 0
      ? 'if all have been up for a minute, run torc recover'
      : `a replica needs disk space to vote, so free some on ${listText(full)}`;
  return [
    ...(leaderless > 0
      ? [
          `${node} has no leader for ${leaderless} partitions: an election needs a majority of their replicas to be up; ${remedy}`,
        ]
      : []),
    ...late.map(
      ([name, count]) => `${name} is behind its leader ${node} in ${count} partitions: wait for it to catch up`,
    ),
    ...Object.entries(differing).map(
      ([name, count]) =>
        `${name} has different records than ${node} in ${countWithNounText(count, 'partition')}: run torc repair --wait`,
    ),
  ];
}

type MemberStatus = NonNullable<NodeStatus['ring']>['members'][number];

/** Reports a member that gossip has marked down, and how long it has been unreachable. */
export function downMemberProblem({ node, gossip }: MemberStatus): string[] {
  if (gossip.health !== 'down') return [];
  // The duration is only a lower bound, because the node that measured it may have started after the member became
  // unreachable.
  const span = `${durationText(gossip.silentMs / 1000)} or more`;
  return [
    `${node} has been unreachable for ${span}, and ${gossip.accusers.join(' and ')} marked it down: until it returns or is removed, keys deleted in its absence keep using some disk space`,
  ];
}
