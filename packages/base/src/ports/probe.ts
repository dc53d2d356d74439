/**
 * The port for test instrumentation. In production every call does nothing or returns `false`.
 *
 * Contract:
 * - `reached` records that a rare branch ran, so that tests can check that a simulation covered it.
 * - `cruel` returns whether to take the more stressful of two correct code paths, like FoundationDB's BUGGIFY.
 * - `planted` returns whether a deliberate bug is enabled, to verify that a checker detects it. Call it once, in a
 *   constructor, to keep it off hot paths.
 */
export interface TestInstrumentationProbe {
  reached(branch: string): void;
  cruel(choice: string): boolean;
  planted(bug: PlantedBug): boolean;
}

/** Deliberate bugs, each of which a checker is known to detect. `npm run bugs` enables them one at a time. */
export const PLANTED_BUGS = [
  'ack-before-sync',
  'sync-result-ignored',
  'stamp-reused-after-restart',
  'lineage-floor-not-raised',
  'delta-instead-of-record',
  'checksum-over-body-only',
  'short-write-not-continued',
  'tail-not-rewritten',
  'directory-not-synced',
  'log-dropped-before-table-is-named',
  'damage-cut-as-tail',
  'full-disk-batch-kept-in-memory',
  'replaced-records-not-restored',
  'plain-counter-clock',
  'table-directory-not-synced',
  'table-removed-before-the-manifest',
  'block-checksum-skipped',
  'filter-false-negative',
  'tombstone-dropped-above-older',
  'memtable-dropped-before-its-table',
  'replay-stops-at-bad-frame',
  'scan-skips-moved-keys',
  'frozen-memtable-called-durable',
  'leader-ignores-database-layout',
  'layout-change-trusts-first-check',
  'switch-trusts-majority',
  'switch-without-freeze',
  'switch-keeps-outdated-disk',
  'rename-ignores-relocation',
  'collector-trusts-queue',
  'collector-ignores-hold',
  'collector-leaves-expired-head',
  'collector-does-not-sweep',
  'collection-id-reused',
  'merge-drops-a-sibling',
  'wall-clock-as-stamp',
  'damage-read-as-absent',
  'clean-end-forgotten',
  'leader-position-rises',
  'leader-lower-terms-taken',
  'leader-worse-copy-leads',
  'leader-lease-ignored',
  'leader-answers-early',
  'leader-counts-before-join',
  'leader-apart-unnamed',
  'leader-left-unnamed',
  'leader-inventory-unpromised',
  'leader-join-without-backlog',
  'leader-join-without-tail',
  'catch-up-without-missed-keys',
  'leader-reads-unconfirmed',
  'leader-lost-disk-votes',
  'leader-commands-forgotten',
  'leader-undone-replies-kept',
  'leader-names-outlive-copy',
  'transfer-misses-changes',
  'doubling-leaves-hints',
  'imported-values-not-counted',
  'leader-hints-taken-early',
  'leader-hints-let-go-early',
  'hint-dropped-at-first-error',
  'leader-log-not-kept',
  'leader-tail-forgotten',
  'history-ends-at-bookmark',
  'leader-horizon-without-hints',
  'leader-old-copies-alike',
  'leader-old-copies-not-gathered',
  'move-counted-unfilled',
  'move-before-last-in-force',
  'move-removed-still-counts',
  'move-two-steps-at-once',
  'member-removed-acknowledges',
  'collections-ignore-absent-member',
  'hint-carries-head',
  'string-keeps-collection-type',
  'tree-of-keys-only',
  'trees-at-different-positions',
  'topology-vote-not-durable',
  'topology-lower-term-accepted',
  'topology-lost-disk-votes',
  'topology-open-proposal-ignored',
  'topology-used-before-majority',
  'topology-lost-epochs-reused',
  'topology-voter-in-two-groups',
  'detector-on-wall-clock',
  'accusation-undeniable',
  'tombstone-purged-by-age',
  'hint-below-horizon-merged',
  'ring-replies-not-counted',
  'message-leaves-before-commit',
  'event-leaves-before-commit',
  'build-sets-head-early',
  'page-changes-without-head',
  'head-and-pages-in-two-entries',
  'dropped-write-set-leaves-write',
  'detached-member-found-in-index',
  'script-runs-twice-after-failover',
  'killed-script-leaves-writes',
  'patch-ignores-base',
  'patch-sent-to-joining-follower',
  'patch-first-in-memtable',
  'join-omits-tail-pages',
  'copy-answers-between-pieces',
  'timeout-overtakes-take',
  'two-takes-at-once',
  'waiter-not-renewed',
  'long-reply-not-kept',
  'pipeline-overtakes-paused-command',
  'pipelined-read-runs-again-after-write',
] as const;

export type PlantedBug = (typeof PLANTED_BUGS)[number];

/** The no-op probe used in production. */
export const NO_OP_PROBE: TestInstrumentationProbe = {
  reached(): void {},
  cruel(): boolean {
    return false;
  },
  planted(): boolean {
    return false;
  },
};
