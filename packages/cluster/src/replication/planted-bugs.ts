/** Planted bugs. Each disables one rule of the protocol, to verify that the simulator detects the consequences. */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';

const BUGS = {
  positionRises: 'leader-position-rises',
  lowerTermsTaken: 'leader-lower-terms-taken',
  worseCopyLeads: 'leader-worse-copy-leads',
  leaseIgnored: 'leader-lease-ignored',
  answersEarly: 'leader-answers-early',
  countsBeforeCatchUp: 'leader-counts-before-join',
  countsRemoved: 'move-removed-still-counts',
  rejectionIgnored: 'leader-apart-unnamed',
  stepDownUnannounced: 'leader-left-unnamed',
  inventoryUnpromised: 'leader-inventory-unpromised',
  catchUpWithoutBacklog: 'leader-join-without-backlog',
  catchUpWithoutTail: 'leader-join-without-tail',
  missedKeysIgnored: 'catch-up-without-missed-keys',
  readsUnconfirmed: 'leader-reads-unconfirmed',
  lostDiskVotes: 'leader-lost-disk-votes',
  requestsForgotten: 'leader-commands-forgotten',
  undoneRepliesKept: 'leader-undone-replies-kept',
  requestsOutliveCopy: 'leader-names-outlive-copy',
  transferMissesChanges: 'transfer-misses-changes',
  hintsNotRegrouped: 'doubling-leaves-hints',
  hintsTakenEarly: 'leader-hints-taken-early',
  hintsLetGoEarly: 'leader-hints-let-go-early',
  appendedHintsNotKept: 'leader-keeps-no-own-hint',
  hintsDroppedAtError: 'hint-dropped-at-first-error',
  horizonIgnored: 'hint-below-horizon-merged',
  horizonWithoutHints: 'leader-horizon-without-hints',
  oldCopiesAlike: 'leader-old-copies-alike',
  oldCopiesNotGathered: 'leader-old-copies-not-gathered',
  patchBasesOutliveCopy: 'patch-bases-outlive-copy',
  patchesBeforeJoin: 'patch-sent-to-joining-follower',
  answersBetweenPieces: 'copy-answers-between-pieces',
} as const;

/** The planted bugs that are enabled. All are false in production. */
export type PlantedReplicationBugs = Readonly<Record<keyof typeof BUGS, boolean>>;

export function plantedReplicationBugsOf(probe: TestInstrumentationProbe): PlantedReplicationBugs {
  return Object.fromEntries(
    Object.entries(BUGS).map(([flaw, bug]) => [flaw, probe.planted(bug)]),
  ) as PlantedReplicationBugs;
}
