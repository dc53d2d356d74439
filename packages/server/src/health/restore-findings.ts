/** Reports restores that are unfinished, or whose copies did not fit together. */
import { countWithNounText, durationText, listText } from '@torc/base/quantity-text';
import type { RestoreRecord } from '@torc/ring/membership/restore-record';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';
import { type ClusterView, statusesOf } from './cluster-view.ts';

const REMEDY = 'restore the ring again from other copies, or keep this data with torc recover --accept-loss';

/** How long after a restore its warning is shown. */
const WARNING_MS = 86_400_000;

/**
 * Returns at most one problem, because all members record the same restore. One that was down may have missed its end.
 */
export function unfinishedRestoreProblems(answers: Iterable<NodeStatus | AskError>): string[] {
  const statuses = [...answers].flatMap((answer) => (answer instanceof AskError ? [] : [answer]));
  for (const { unfinishedRestore } of statuses) {
    if (unfinishedRestore === undefined) continue;
    const { backupMs, databases, sinceMs } = unfinishedRestore;
    if (statuses.some(({ finishedRestore: one }) => one?.backupMs === backupMs && one.sinceMs > sinceMs)) continue;
    const [list, time] = [databases.join(), new Date(backupMs).toISOString()];
    return [
      `the restore of the backup from ${time} into database ${list} is unfinished, so keys are missing: wait for it, repeat it with --resume or --replace, or give it up by sending TORC.BACKUP RESTORING 0 ${list} to each node`,
    ];
  }
  return [];
}

/** Returns what a ring that was restored from copies of its members' directories may have lost or revived. */
export function restoreLossTexts(view: ClusterView): string[] {
  return [...mismatchTexts(view), ...droppedIntentTexts(view)];
}

function copiesOf(view: ClusterView): (RestoreRecord & { readonly node: string })[] {
  return statusesOf(view).flatMap(([node, { ring }]) => (ring?.restored ? [{ node, ...ring.restored }] : []));
}

function droppedIntentTexts(view: ClusterView): string[] {
  return copiesOf(view)
    .filter(({ droppedIntents }) => droppedIntents > 0)
    .map(
      ({ node, droppedIntents }) =>
        `${node} could not complete ${countWithNounText(droppedIntents, 'part')} of commands across slots that ran while the members were copied, so these may be partly applied`,
    );
}

function mismatchTexts(view: ClusterView): string[] {
  const copies = copiesOf(view);
  const texts: string[] = [];
  if (new Set(copies.map(({ placementHash }) => placementHash)).size > 1) {
    const epochs = listText(copies.map(({ node, epoch }) => `${node} from ${epoch}`));
    texts.push(
      `the members were restored from different epochs (${epochs}), and keys that moved in between may be missing`,
    );
  }
  const newestMs = Math.max(...copies.map(({ copyMs }) => copyMs));
  for (const { node, copyMs, droppedReplicas } of copies) {
    if (copyMs > 0 && copies.some(({ horizonMs }) => horizonMs > copyMs))
      texts.push(
        `${node} was restored from a copy that is ${durationText(Math.abs(newestMs - copyMs) / 1000)} older than the newest, so deleted keys may have returned`,
      );
    if (droppedReplicas > 0)
      texts.push(
        `${node} had ${countWithNounText(droppedReplicas, 'restored replica')} that the ring had moved away, so writes that only its copy had may be missing`,
      );
  }
  return texts;
}

export function restoreLossProblems(view: ClusterView): string[] {
  return mismatchTexts(view).map((text) => `${text}: ${REMEDY}`);
}

/**
 * A dropped intent is only a warning: a command that had not committed leaves the same records, and is rightly aborted.
 * A command that began and ended between two copies leaves no record at all.
 */
export function restoreWarnings(view: ClusterView): string[] {
  const dropped = droppedIntentTexts(view);
  if (dropped.length > 0) return dropped.map((text) => `${text}: ${REMEDY}`);
  const isRecent = ({ ring, timeMs }: NodeStatus): boolean =>
    ring?.restored !== undefined && timeMs - ring.restored.timeMs < WARNING_MS;
  if (!statusesOf(view).some(([, status]) => isRecent(status))) return [];
  return [
    'the ring was restored from copies of its members: unless they are from one moment, a command across slots that ran between them may be partly applied; torc backup avoids that',
  ];
}
