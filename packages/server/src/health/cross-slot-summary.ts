/** Sums up the members' reports on commands across slots, and describes keys in doubt with their remedy. */
import { countWithNounText, durationText } from '@torc/base/quantity-text';
import type { CrossSlotStatus, OldestIntent } from '@torc/control/status/cross-slot-status';
import type { NodeStatus } from '../status.ts';
import { type ClusterView, statusesOf } from './cluster-view.ts';

export interface CrossSlotSummary extends CrossSlotStatus {
  /** `node` is the member that holds the intent. */
  readonly oldestIntent: (OldestIntent & { readonly node: string }) | null;
}

/** Returns `undefined` if no member has anything to report. */
export function crossSlotSummaryOf(view: ClusterView): CrossSlotSummary | undefined {
  const reports = statusesOf(view).flatMap(([node, { ring }]) =>
    ring?.crossSlot ? [{ node, ...ring.crossSlot }] : [],
  );
  if (reports.length === 0) return undefined;
  // Rates have one decimal place, which the rounding restores.
  const sum = (read: (status: CrossSlotStatus) => number): number =>
    Math.round(10 * reports.reduce((total, status) => total + read(status), 0)) / 10;
  const countsOf = (field: 'totals' | 'perSecond'): CrossSlotStatus['totals'] => ({
    committed: sum((status) => status[field].committed),
    readOnly: sum((status) => status[field].readOnly),
    conflicts: sum((status) => status[field].conflicts),
    failed: sum((status) => status[field].failed),
  });
  const intents = reports.flatMap(({ node, oldestIntent }) => (oldestIntent ? [{ node, ...oldestIntent }] : []));
  return {
    totals: countsOf('totals'),
    perSecond: countsOf('perSecond'),
    running: sum((status) => status.running),
    waiting: sum((status) => status.waiting),
    locks: sum((status) => status.locks),
    intents: sum((status) => status.intents),
    commitRecords: sum((status) => status.commitRecords),
    keysInDoubt: sum((status) => status.keysInDoubt),
    partitionsInDoubt: sum((status) => status.partitionsInDoubt),
    oldestIntent: intents.sort((a, b) => b.ageMs - a.ageMs)[0] ?? null,
  };
}

/** Formats an intent's age and primary: "3 s old and depends on slot 12 of database 0, led by n2". */
export function intentText({ ageMs, primary }: OldestIntent): string {
  const age = ageMs < 1000 ? `${ageMs} ms` : durationText(ageMs / 1000);
  const leader = primary.leader === null ? 'with no known leader' : `led by ${primary.leader}`;
  return `${age} old and depends on slot ${primary.slot} of database ${primary.db}, ${leader}`;
}

export function inDoubtProblems(node: string, { ring }: NodeStatus): string[] {
  const { keysInDoubt = 0, partitionsInDoubt = 0, oldestIntent = null } = ring?.crossSlot ?? {};
  const problems: string[] = [];
  if (keysInDoubt > 0 && oldestIntent !== null) {
    problems.push(
      `${node} has ${countWithNounText(keysInDoubt, 'key')} in doubt, locked by unfinished commands across slots: the oldest intent is ${intentText(oldestIntent)}; make sure that a majority of that slot's replicas is up and reachable, and that ${node} can write to its disk`,
    );
  }
  if (partitionsInDoubt > 0) {
    problems.push(
      `${node} cannot read the intents of ${countWithNounText(partitionsInDoubt, 'partition')}, whose keys are all in doubt: check its disk, and if this persists, stop it so that other replicas take over`,
    );
  }
  return problems;
}
