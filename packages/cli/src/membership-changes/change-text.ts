/** Formats membership changes: a progress line, the table of `torc moves`, and the log of one change. */
import { membershipChangeText } from '@torc/server/health/change-text';
import type { MembershipChangeStatus } from '@torc/server/status';
import { durationText } from '@torc/base/quantity-text';
import { progressBar } from '../convergence/progress.ts';
import { countWithNounText, numericCell, renderTable, sizeText } from '../table.ts';

export function isChangeInProgress({ state }: MembershipChangeStatus): boolean {
  return state !== 'done' && state !== 'cancelled';
}

/** Announces the changes of one request, whose ids are consecutive. */
export function changesStartedText(changes: readonly MembershipChangeStatus[]): string {
  const [first, last] = [changes[0]?.id, changes.at(-1)?.id];
  return first === last
    ? `Change ${first} has started, and continues if you interrupt this command. Progress: torc moves ${first}`
    : `Changes ${first} to ${last} have started, and continue if you interrupt this command. Progress: torc moves`;
}

export function changeProgressText(change: MembershipChangeStatus): string {
  const { replicas, replicasLeft } = change;
  return `${progressBar(replicas - replicasLeft, replicas)} ${changeStateText(change)}`;
}

/** A one-line summary of a change in progress. */
export function changeStateText(change: MembershipChangeStatus): string {
  const { id, state, bytesLeft, waitsFor } = change;
  const verb = change.kind === 'replicas' ? 'copied or dropped' : 'moved';
  const left = `${movedText(change)} replicas ${verb}, ${sizeText(bytesLeft)} remaining`;
  return `change ${id} (${membershipChangeText(change)}) is ${state}: ${left}${waitsFor === null ? '' : `; waiting for ${waitsFor}`}`;
}

export function changeResultText(change: MembershipChangeStatus): string {
  const { id, state, replicas, bytes } = change;
  const head = `Change ${id} (${membershipChangeText(change)})`;
  if (state === 'cancelled') return `${head} was cancelled.`;
  // A rebalance can end before unreachable members have their replicas. Print that log line instead of the totals.
  const outcome = change.log.at(-1)?.text ?? '';
  if (outcome.startsWith('done, ')) return `${head} is ${outcome}.`;
  return `${head} is done: ${countWithNounText(replicas, 'replica')}, ${sizeText(bytes)}, in ${elapsedText(change)}.`;
}

export function changesTable(changes: readonly MembershipChangeStatus[]): string {
  if (changes.length === 0) return 'No membership changes have been made yet.\n';
  const rows = changes.map((change) => ({
    ID: change.id,
    CHANGE: membershipChangeText(change),
    STATE: change.state,
    REPLICAS: numericCell(movedText(change)),
    SIZE: numericCell(sizeText(change.bytes)),
    'STARTED (UTC)': utcTimeText(change.beganMs),
    DURATION: change.endedMs === null ? undefined : numericCell(elapsedText(change)),
    BY: change.by,
  }));
  const waits = changes.flatMap(({ id, waitsFor }) =>
    waitsFor === null ? [] : [`change ${id} is waiting for ${waitsFor}\n`],
  );
  return `${renderTable(rows)}${waits.join('')}`;
}

export function changeLogText(change: MembershipChangeStatus): string {
  const lines = change.log.map(({ timeMs, text }) => `${utcTimeText(timeMs)}  ${text}\n`);
  return `${lines.join('')}${isChangeInProgress(change) ? changeStateText(change) : changeResultText(change)}\n`;
}

function movedText({ replicas, replicasLeft }: MembershipChangeStatus): string {
  return `${Math.max(0, replicas - replicasLeft)} of ${replicas}`;
}

function elapsedText({ beganMs, endedMs }: MembershipChangeStatus): string {
  return durationText(Math.max(0, Math.round(((endedMs ?? beganMs) - beganMs) / 1000)));
}

export function utcTimeText(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 19).replace('T', ' ');
}
