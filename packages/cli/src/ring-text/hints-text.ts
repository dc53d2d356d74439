/**
 * Collects and formats the output of `torc hints`: the writes that members hold for later delivery to a leader (hinted
 * handoff).
 */
import { AskError } from '@torc/server/net/ask-server';
import type { ClusterView, ReportedRingStatus } from '@torc/server/health/cluster-view';
import { durationText } from '@torc/base/quantity-text';
import { countWithNounText, numericCell, renderTable, sizeCell } from '../table.ts';

type Waiting = ReportedRingStatus['hints'][number];

export interface HintList {
  readonly hints: readonly (Waiting & { readonly holder: string })[];
  /** Members whose hints could not be listed. `lastCount` is the last hint count that they reported, if any. */
  readonly unknown: readonly { readonly holder: string; readonly why: string; readonly lastCount: number | null }[];
}

export function hintListOf({ ring, answers }: ClusterView): HintList {
  const lists = ring.members.map(({ node: holder, gossip }): HintList => {
    const answer = answers.get(holder);
    const own = answer instanceof AskError ? undefined : answer?.ring;
    if (own !== undefined) return { hints: own.hints.map((waiting) => ({ holder, ...waiting })), unknown: [] };
    const why = answer instanceof AskError ? answer.message : 'it is not a member of a ring';
    return { hints: [], unknown: [{ holder, why, lastCount: gossip.facts?.hints ?? null }] };
  });
  return { hints: lists.flatMap(({ hints }) => hints), unknown: lists.flatMap(({ unknown }) => unknown) };
}

export function hintsText({ hints, unknown }: HintList): string {
  const rows = hints.map(({ holder, leader, partitions, hints: count, bytes, oldestMs }) => ({
    HOLDER: holder,
    'WAITING FOR': leader ?? 'a majority',
    PARTITIONS: partitions,
    HINTS: count,
    BYTES: sizeCell(bytes),
    OLDEST: numericCell(durationText(oldestMs / 1000)),
  }));
  const none = unknown.length === 0 ? 'No member holds a hint.\n' : 'No hints are listed.\n';
  const notes = unknown.map(({ holder, why, lastCount }) => {
    const last = lastCount === null ? '' : `; it last reported ${countWithNounText(lastCount, 'hint')}`;
    return `The hints of ${holder} are not known (${why})${last}.\n`;
  });
  return (rows.length === 0 ? none : renderTable(rows)) + notes.join('');
}
