/** Reports restores that are unfinished, or whose copies did not fit together. */
import { countWithNounText, durationText, listText } from '@torc/base/quantity-text';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';
import type { ClusterView } from './cluster-view.ts';

const REMEDY = 'restore the ring again from other copies, or keep this data with torc recover --accept-loss';

/** How long after a restore its warning is shown. */
const WARNING_MS = 86_400_000;

/** Returns at most one problem, because all members record the same restore. */
export function unfinishedRestoreProblems(answers: Iterable<NodeStatus | AskError>): string[] {
  for (const answer of answers) {
    if (answer instanceof AskError || answer.unfinishedRestore === undefined) continue;
    const list = answer.unfinishedRestore.databases.join();
    const time = new Date(answer.unfinishedRestore.backupMs).toISOString();
    return [
      `the restore of the backup from ${time} into database ${list} is unfinished, so keys are missing: wait for it, repeat it with --resume or --replace, or give it up by sending TORC.BACKUP RESTORING 0 ${list} to each node`,
    ];
  }
  return [];
}

/** Returns what a ring that was restored from copies of its members' directories may have lost or revived. */
export function restoreLossTexts({ answers }: ClusterView): string[] {
  const copies = [...answers].flatMap(([node, answer]) =>
    answer instanceof AskError || answer.ring?.restored === undefined ? [] : [{ node, ...answer.ring.restored }],
  );
  const texts: string[] = [];
  if (new Set(copies.map(({ placementHash }) => placementHash)).size > 1) {
    const epochs = listText(copies.map(({ node, epoch }) => `${node} from ${epoch}`));
    texts.push(
      `the members were restored from different epochs (${epochs}), and keys that moved in between may be missing`,
    );
  }
  const newestMs = Math.max(...copies.map(({ copyMs }) => copyMs));
  for (const { node, copyMs, droppedIntents, droppedReplicas } of copies) {
    if (copyMs > 0 && copies.some(({ horizonMs }) => horizonMs > copyMs))
      texts.push(
        `${node} was restored from a copy that is ${durationText(Math.abs(newestMs - copyMs) / 1000)} older than the newest, so deleted keys may have returned`,
      );
    if (droppedIntents > 0)
      texts.push(
        `${node} could not complete ${countWithNounText(droppedIntents, 'part')} of commands across slots that ran while the members were copied, so these may be partly applied`,
      );
    if (droppedReplicas > 0)
      texts.push(
        `${node} had ${countWithNounText(droppedReplicas, 'restored replica')} that the ring had moved away, so writes that only its copy had may be missing`,
      );
  }
  return texts;
}

export function restoreLossProblems(view: ClusterView): string[] {
  return restoreLossTexts(view).map((text) => `${text}: ${REMEDY}`);
}

/** A command that began and ended between two copies leaves no record by which it could be found. */
export function restoreWarnings({ answers }: ClusterView): string[] {
  const isRecent = ({ ring, timeMs = 0 }: NodeStatus): boolean =>
    ring?.restored?.allowsCrossSlot === true && timeMs - ring.restored.timeMs < WARNING_MS;
  if (![...answers.values()].some((answer) => !(answer instanceof AskError) && isRecent(answer))) return [];
  return [
    'the ring was restored from copies of its members: unless they are from one moment, a command across slots that ran between them may be partly applied; torc backup avoids that',
  ];
}
