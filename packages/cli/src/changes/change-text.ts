/** Formats membership changes: a progress line, the table of `torc moves`, and the log of one change. */
import { orderText } from '@torc/server/join/order-text';
import type { ChangeStatus } from '@torc/server/status';
import { durationText } from '@torc/base/quantity-text';
import { barOf } from '../convergence/progress.ts';
import { countText, figure, renderTable, sizeText } from '../table.ts';

export function isOpen({ state }: ChangeStatus): boolean {
  return state !== 'done' && state !== 'cancelled';
}

export function progressText(change: ChangeStatus): string {
  const { replicas, replicasLeft } = change;
  return `${barOf(replicas - replicasLeft, replicas)} ${stateText(change)}`;
}

/** A one-line summary of a change in progress. */
export function stateText(change: ChangeStatus): string {
  const { id, state, bytesLeft, waitsFor } = change;
  const left = `${movedText(change)} replicas moved, ${sizeText(bytesLeft)} remaining`;
  return `change ${id} (${orderText(change)}) is ${state}: ${left}${waitsFor === null ? '' : `; waiting for ${waitsFor}`}`;
}

export function endText(change: ChangeStatus): string {
  const { id, state, replicas, bytes } = change;
  const head = `Change ${id} (${orderText(change)})`;
  if (state === 'cancelled') return `${head} was cancelled.`;
  return `${head} is done: ${countText(replicas, 'replica')}, ${sizeText(bytes)}, in ${tookText(change)}.`;
}

export function changesText(changes: readonly ChangeStatus[]): string {
  if (changes.length === 0) return 'No membership changes have been made yet.\n';
  const rows = changes.map((change) => ({
    ID: change.id,
    CHANGE: orderText(change),
    STATE: change.state,
    REPLICAS: figure(movedText(change)),
    SIZE: figure(sizeText(change.bytes)),
    'STARTED (UTC)': timeText(change.beganMs),
    DURATION: change.endedMs === null ? undefined : figure(tookText(change)),
    BY: change.by,
  }));
  const waits = changes.flatMap(({ id, waitsFor }) =>
    waitsFor === null ? [] : [`change ${id} is waiting for ${waitsFor}\n`],
  );
  return `${renderTable(rows)}${waits.join('')}`;
}

export function logText(change: ChangeStatus): string {
  const lines = change.log.map(({ timeMs, text }) => `${timeText(timeMs)}  ${text}\n`);
  return `${lines.join('')}${isOpen(change) ? stateText(change) : endText(change)}\n`;
}

function movedText({ replicas, replicasLeft }: ChangeStatus): string {
  return `${Math.max(0, replicas - replicasLeft)} of ${replicas}`;
}

function tookText({ beganMs, endedMs }: ChangeStatus): string {
  return durationText(Math.max(0, Math.round(((endedMs ?? beganMs) - beganMs) / 1000)));
}

export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 19).replace('T', ' ');
}
