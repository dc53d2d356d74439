/** The plan and the result of `torc backup undo`, as text and as JSON. */
import { formatBytesQuotedIfNeeded } from '@torc/server/bytes-text';
import { countWithNounText } from '../../table.ts';
import { explainedTimeText, timeText } from '../times.ts';
import type { KeyList, ListedKeys } from './key-list.ts';
import type { UndoLists, UndoResult } from './undo.ts';
import type { UndoWindow } from './verdict.ts';

const EXAMPLES = { changed: 5, leftAlone: 20 };
const MAX_SHOWN_KEY_BYTES = 100;

/** The field names are public. */
export interface UndoReport extends UndoWindow {
  /** The time of the recovery point to whose state the keys return. */
  readonly pointMs: number;
  /** The keys that were deleted in the window. */
  readonly recreate: ListedKeys;
  /** The keys that were changed in the window. */
  readonly revert: ListedKeys;
  /** The keys that were created in the window, or whose earlier value has expired. */
  readonly delete: ListedKeys;
  /** The keys that are left alone, because they have been written since the window. */
  readonly since: ListedKeys;
  /** The keys that are left alone, because their last write lies between the point and the window. */
  readonly earlier: ListedKeys;
  /** Null if the plan was not applied. */
  readonly result: {
    readonly changedKeys: number;
    /** The planned keys that were written meanwhile, and left alone. */
    readonly overtaken: ListedKeys;
    /** Keys whose reply was lost, so it is unknown whether the undo or a client has written them. */
    readonly uncertain: ListedKeys;
  } | null;
}

export function undoReportOf(
  { fromMs, toMs }: UndoWindow,
  pointMs: number,
  lists: UndoLists,
  result?: UndoResult,
): UndoReport {
  return {
    fromMs,
    toMs,
    pointMs,
    recreate: lists.recreate.listed,
    revert: lists.revert.listed,
    delete: lists.delete.listed,
    since: lists.since.listed,
    earlier: lists.earlier.listed,
    result:
      result === undefined
        ? null
        : { changedKeys: result.changedKeys, overtaken: result.overtaken.listed, uncertain: result.uncertain.listed },
  };
}

export function undoPlanText(pointMs: number, lists: UndoLists, nowMs: number): string {
  return [
    `Plan: return keys to the recovery point ${explainedTimeText(pointMs, nowMs)}`,
    ...listLines('recreate', lists.recreate, 'deleted in the window', EXAMPLES.changed),
    ...listLines('revert', lists.revert, 'changed in the window', EXAMPLES.changed),
    ...listLines('delete', lists.delete, 'created in the window, or expired in the earlier state', EXAMPLES.changed),
    ...listLines('leave', lists.since, 'written after the window, by a client or an earlier undo', EXAMPLES.leftAlone),
    ...listLines('leave', lists.earlier, 'last written just before the window', EXAMPLES.changed),
  ].join('\n');
}

export function undoResultText({ changedKeys, overtaken, uncertain }: UndoResult): string {
  return [
    `returned ${countWithNounText(changedKeys, 'key')} to the earlier state`,
    ...listLines('left', overtaken, 'that may have been written during the undo', EXAMPLES.leftAlone),
    ...listLines('returned or left', uncertain, 'whose reply was lost', EXAMPLES.leftAlone),
  ].join('\n');
}

function listLines(verb: string, { count, names }: KeyList, reason: string, maxExamples: number): string[] {
  if (count === 0) return [];
  const examples = names.slice(0, maxExamples).map(({ db, key }) => {
    const cut = key.length > MAX_SHOWN_KEY_BYTES ? '...' : '';
    return `    db ${db}  ${formatBytesQuotedIfNeeded(key.subarray(0, MAX_SHOWN_KEY_BYTES))}${cut}`;
  });
  const more = count - examples.length;
  return [
    `  ${verb} ${countWithNounText(count, 'key')} ${reason}:`,
    ...examples,
    ...(more > 0 ? [`    and ${more.toLocaleString('en-US')} more, which --json lists`] : []),
  ];
}

/** After an interruption of a feed (`isUnchangedSincePlan`), a repetition would be refused. */
export function undoFailureText(message: string, { fromMs, toMs }: UndoWindow): string {
  const advice = message.includes('has been stopped or restarted during the undo')
    ? 'Restore into another store, and copy the keys that you need'
    : `To continue it, repeat it with --from ${timeText(fromMs)} --to ${timeText(toMs)}`;
  return `${message}\nThe undo is incomplete. ${advice}`;
}
