/** Maps each planted bug to the check that detects it. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { OneKeyVersioningModel, type InjectedVersioningBugs } from '../models/one-key.ts';
import { SimRandom } from '../random.ts';
import { TopologyConsensusSimulation } from '../agreement/agreement-run.ts';
import { ClusterRun } from '../cluster/cluster-run.ts';
import { generatePlan } from '../cluster/plan-generator.ts';
import { type LateHintScenarioName, runLateHintScenario } from '../deletes/late-hint-scenarios.ts';
import { ResurrectionRun, RESURRECTION_SCENARIOS } from '../deletes/resurrection-run.ts';
import { OutdatedDiskRun } from '../workloads/outdated-disks.ts';
import { runGossipSimulation } from '../gossip/gossip-run.ts';
import {
  HOT_KEY_OVERLOAD,
  IMPATIENT_OVERLOAD,
  runSimulatedOverload,
  type SimulatedOverloadPlan,
  WRITE_OVERLOAD,
} from '../overload/simulated-overload.ts';
import { runAbsentMemberSettingsScenario } from '../workloads/absent-member-settings.ts';
import { runBlockingPopWorkload } from '../workloads/blocking-pops.ts';
import { type ClientCacheFault, runClientCacheWorkload, runLaggingReplicaRead } from '../workloads/client-caches.ts';
import { runDeposedPipelineScenario } from '../workloads/deposed-pipeline.ts';
import { type EmptyDiskScenario, runEmptyDiskScenario, runLostFounderScenario } from '../workloads/empty-disks.ts';
import { runEmptyDbShardingWorkload } from '../workloads/empty-database-sharding.ts';
import { runCacheWorkload, runLateHintEviction } from '../workloads/eviction.ts';
import { runListPageGarbageCollectionWorkload } from '../workloads/page-collector.ts';
import { type ContendedCollectionsOptions, runContendedCollections } from '../workloads/contended-collections.ts';
import { runCrashCatchUpWorkload } from '../workloads/crash-catch-up.ts';
import { runPartitionSplitWorkload } from '../workloads/partition-split.ts';
import {
  runDiskLossAfterDrop,
  runFenceAfterDrop,
  runReturnAfterLossyFence,
} from '../workloads/replica-drop-scenarios.ts';
import { type RestoreScenarioName, runRestoreScenario } from '../workloads/restore-scenarios.ts';
import { runReplicaRebuildWorkload } from '../workloads/replica-rebuild.ts';
import { runStalledReplicaMovesWorkload } from '../workloads/stalled-replica-moves.ts';
import { runHintPowerCut } from '../workloads/hint-power-cuts.ts';
import { runHintedWriteOverListWorkload } from '../workloads/hinted-overwrite.ts';
import { runMemberRemovalWorkload } from '../workloads/member-removal.ts';
import { runPatchReplicationWorkload } from '../workloads/patch-replication.ts';
import { runPipelineOrderWorkload } from '../workloads/pipeline-ordering.ts';
import { type RangeScenarioName, runRangeScenario } from '../workloads/range-scenarios.ts';
import { runPubSubWorkload } from '../workloads/pubsub.ts';
import { runPurgedWatchedKeyScenario } from '../workloads/purged-watched-key.ts';
import { runGrowingRingScenario } from '../workloads/growing-ring.ts';
import { runRenameWhileSharding } from '../workloads/rename-while-sharding.ts';
import { runMerkleCatchUpWorkload } from '../workloads/merkle-catch-up.ts';
import {
  runWriteBeforeSwitchScenario,
  runRestartOnOutdatedDiskScenario,
  runLaggingFollowerScenario,
} from '../workloads/online-sharding.ts';
import { runRollingUpgradeWorkload } from '../workloads/rolling-upgrade.ts';
import {
  runLaggingFollowerHintScenario,
  runRolledBackWriteScenario,
  runHintedWriteRollbackScenario,
} from '../workloads/replication-scenarios.ts';
import { runFencedSideScenario } from '../workloads/fenced-side.ts';
import { type FlushScenarioName, runFlushScenario } from '../workloads/flush-scenarios.ts';
import { runListCopyWorkload } from '../workloads/list-copy.ts';
import { runLuaScriptWorkload } from '../workloads/lua-scripts.ts';
import { runBrokenLinkScenario } from '../workloads/broken-link.ts';
import { runBusyLeaderScenario, runStarvedLeaderScenario } from '../workloads/slow-members.ts';
import { runStaleWatchedReadScenario } from '../workloads/stale-watched-read.ts';
import { runTransactionScenario, type TransactionScenarioName } from '../workloads/transaction-scenarios.ts';
import type { BugDetector } from './bug-detector.ts';
import { FEED_DETECTORS } from './feed-detectors.ts';
import { SEARCH_DETECTORS } from './search-detectors.ts';
import { cuts, engineRun, flips, flushCrashRun, flushingRun, keyIndexRun, nodeRun } from './storage-detectors.ts';
import { engineLeaderRun, leaderRun, leaderRunOf, oldRun, staleOnly } from './replication-detectors.ts';

function wiping(scenario: EmptyDiskScenario): BugDetector {
  return { name: 'empty disks', cost: 20, run: (seed, planted) => runEmptyDiskScenario(seed, planted, scenario) };
}

/** Runs a whole ring under faults, and checks its replies and its state after the faults are healed. */
const clusterRun: BugDetector = {
  name: 'ring run: answers and replicas',
  cost: 1,
  async run(seed, planted) {
    const plan = generatePlan({
      format: 1,
      seed,
      operations: 400,
      pace: 'trickle',
      dcs: 1,
      takesDisks: false,
      changes: 0,
      hasCollections: false,
    });
    return (await new ClusterRun({ plan, planted }).run()).violations;
  },
};

const defaultsRun: BugDetector = {
  name: 'ring run: defaults are linearizable',
  cost: 1,
  async run(seed, planted) {
    const options = { seed, operations: 400, pace: 'trickle', dcs: 1, changes: 0, hasCollections: false } as const;
    const { violations } = await new ClusterRun({
      ...options,
      usesDefaults: true,
      takesDisks: false,
      hasEpisodes: false,
      planted,
    }).run();
    // The other violations rest on what the replies of TORC.GET and TORC.PUT admit.
    return violations.filter((what) => what.includes('not linearizable'));
  },
};

const smallDiskRun: BugDetector = {
  name: 'ring run: full disks recover',
  cost: 20,
  async run(seed, planted) {
    const options = { seed, operations: 80, faults: 0, pace: 'dense', dcs: 1, hasCollections: false } as const;
    return (await new ClusterRun({ ...options, hasSmallDisks: true, planted }).run()).violations;
  },
};

/** Checks that subscribers hear only of committed writes. Other violations are side effects of the planted bugs. */
const publishingRun: BugDetector = {
  name: 'pub/sub run: messages follow commits',
  cost: 1,
  async run(seed, planted) {
    return (await runPubSubWorkload(seed, planted)).violations.filter((what) => what.includes('not committed'));
  },
};

function cachingRun(fault: ClientCacheFault): BugDetector {
  return {
    name: 'client caches: no stale value stays',
    cost: 5,
    run: async (seed, planted) => (await runClientCacheWorkload(seed, planted, [fault])).violations,
  };
}

const copyingRun: BugDetector = {
  name: 'sliced copies: whole, or not at all',
  cost: 1,
  run: async (seed, planted) => (await runListCopyWorkload(seed, planted)).violations,
};

const collectingRun: BugDetector = {
  name: 'collector run: whole trees, no unreachable page',
  cost: 1,
  run: runListPageGarbageCollectionWorkload,
};

function cacheRun(policy: Parameters<typeof runCacheWorkload>[2]): BugDetector {
  return {
    name: 'cache run: only evictable keys go',
    cost: 5,
    run: (seed, planted) => runCacheWorkload(seed, planted, policy),
  };
}

const hintPowerCut: BugDetector = {
  name: 'a power cut after a reply at one: no loss',
  cost: 20,
  run: (seed, planted) => runHintPowerCut({ level: 'one', coordinator: 'leader' }, seed, planted),
};

const hintedCollections: BugDetector = {
  name: 'hint run: strings replace collections',
  cost: 1,
  run: runHintedWriteOverListWorkload,
};

function patchingRun(story: Parameters<typeof runPatchReplicationWorkload>[0]): BugDetector {
  return {
    name: `patches, ${story}: replicas are equal`,
    cost: 10,
    run: async (seed, planted) => (await runPatchReplicationWorkload(story, seed, planted)).violations,
  };
}

const blockingRun: BugDetector = {
  name: 'blocking run: no lost element or wake-up',
  cost: 1,
  run: async (seed, planted) => (await runBlockingPopWorkload({ seed, planted, faults: ['crash'] })).violations,
};

const pipeliningRun: BugDetector = {
  name: 'pipeline run: commands take effect in order',
  cost: 1,
  run: async (seed, planted) => (await runPipelineOrderWorkload({ seed, planted })).violations,
};

const scriptingRun: BugDetector = {
  name: 'script run: once, or not at all if killed',
  cost: 1,
  run: async (seed, planted) => (await runLuaScriptWorkload(seed, planted)).violations,
};

/** Runs the model of one replicated key (`models/one-key.ts`) with one versioning rule disabled. */
function model(broken: InjectedVersioningBugs): BugDetector {
  return {
    name: 'one-key model: causality',
    cost: 1,
    run(seed, planted) {
      const options = { replicas: 3, steps: 30, broken: planted.length > 0 ? broken : {} };
      return Promise.resolve(new OneKeyVersioningModel(new SimRandom(seed), options).run());
    },
  };
}

const fencedSide: BugDetector = { name: 'a fenced side decides nothing', cost: 20, run: runFencedSideScenario };

const gossipRun: BugDetector = {
  name: 'gossip run: detection and recovery',
  cost: 1,
  run: (seed, planted) => Promise.resolve(runGossipSimulation(seed, planted)),
};

const agreementRun: BugDetector = {
  name: 'agreement run: one topology for each epoch',
  cost: 1,
  run: (seed, planted) => new TopologyConsensusSimulation(seed, planted).run(),
};

const returningFollower: BugDetector = {
  name: 'a follower returns: replicas are equal',
  cost: 10,
  run: runMerkleCatchUpWorkload,
};

const crashedRing: BugDetector = {
  name: 'nodes crash: replicas are equal',
  cost: 10,
  run: async (seed, planted) => (await runCrashCatchUpWorkload(seed, planted)).violations,
};

const filledReplica: BugDetector = {
  name: 'a replica is filled: records and counts are equal',
  cost: 10,
  run: async (seed, planted) => (await runReplicaRebuildWorkload({ seed, planted })).violations,
};

const doublingRing: BugDetector = {
  name: 'partitions double: no write is lost',
  cost: 10,
  run: async (seed, planted) => (await runPartitionSplitWorkload({ seed, planted, hasFaults: true })).violations,
};

const changingLayout: BugDetector = {
  name: 'layouts change: no write is lost',
  cost: 10,
  run: async (seed, planted) => (await runEmptyDbShardingWorkload({ seed, planted, hasFaults: true })).violations,
};

const hinderedMoves: BugDetector = {
  name: 'moves under cuts: one step at a time',
  cost: 10,
  run: runStalledReplicaMovesWorkload,
};

const changingReplicas: BugDetector = {
  name: 'ring run: the replication factor changes',
  cost: 10,
  async run(seed, planted) {
    const options = { seed, operations: 160, pace: 'trickle', dcs: 1, changes: 0, hasCollections: false } as const;
    const ring = { takesDisks: false, changesReplicas: true, hasEpisodes: false };
    return (await new ClusterRun({ ...options, ...ring, planted }).run()).violations;
  },
};

const keyGroupRun: BugDetector = {
  name: 'cluster run: commands on several keys are atomic',
  cost: 5,
  async run(seed, planted) {
    const plan = generatePlan({ seed, faults: 0, changes: 0, dcs: 1, pace: 'dense', hasEpisodes: false });
    const keyGroups = { operations: 80, secondDatabase: 'unsharded' } as const;
    const workload = { keys: 1, pace: { ...plan.workload.pace, pauseMs: 1 }, clients: [], keyGroups };
    return (await new ClusterRun({ plan: { ...plan, workload }, planted }).run()).violations;
  },
};

const leavingMember: BugDetector = {
  name: 'a member leaves: no write is lost',
  cost: 10,
  run: runMemberRemovalWorkload,
};

const resurrectionRun: BugDetector = {
  name: 'resurrection run: deletes hold',
  cost: 5,
  run: (seed, planted) =>
    new ResurrectionRun(
      seed,
      RESURRECTION_SCENARIOS[seed % RESURRECTION_SCENARIOS.length] ?? RESURRECTION_SCENARIOS[0],
      planted,
    ).run(),
};

function outdatedDisk(name: string, scenario: keyof OutdatedDiskRun, size = 3): BugDetector {
  return { name, cost: 5, run: (seed, planted) => new OutdatedDiskRun(seed, planted, size)[scenario]() };
}

function contended(
  type: ContendedCollectionsOptions['type'],
  nodes = 3,
  ...faults: ContendedCollectionsOptions['faults']
): BugDetector {
  return {
    name: 'collections: linearizable, with valid trees',
    cost: 5,
    run: (seed, planted) => runContendedCollections({ seed, planted, type, nodes, faults }),
  };
}

function acrossSlots(name: TransactionScenarioName): BugDetector {
  return { name, cost: 20, run: (seed, planted) => runTransactionScenario(name, seed, planted) };
}

function overloading(plan: SimulatedOverloadPlan): BugDetector {
  const run: BugDetector['run'] = async (seed, planted) => (await runSimulatedOverload(seed, planted, plan)).violations;
  return { name: `liveness after an overload: ${plan.workload}`, cost: 200, run };
}

function restoring(name: RestoreScenarioName): BugDetector {
  return { name, cost: 20, run: (seed, planted) => runRestoreScenario(name, seed, planted) };
}

function flushing(name: FlushScenarioName): BugDetector {
  return { name, cost: 20, run: (seed, planted) => runFlushScenario(name, seed, planted) };
}

function listing(name: RangeScenarioName): BugDetector {
  return { name, cost: 20, run: (seed, planted) => runRangeScenario(name, seed, planted) };
}

function lateHints(name: LateHintScenarioName): BugDetector {
  return { name, cost: 20, run: (seed, planted) => runLateHintScenario(name, seed, planted) };
}

const watchingRun: BugDetector = { name: 'EXEC follows no stale read', cost: 20, run: runStaleWatchedReadScenario };

export const DETECTORS: Readonly<Record<PlantedBug, BugDetector>> = {
  'ack-before-sync': nodeRun,
  'sloppy-by-default': defaultsRun,
  'sync-result-ignored': nodeRun,
  'evicted-key-returns': { name: 'late hint: an evicted key stays gone', cost: 5, run: runLateHintEviction },
  'horizon-ends-with-policy': {
    name: 'late hint: an evicted key stays gone after the policy',
    cost: 5,
    run: (seed, planted) => runLateHintEviction(seed, planted, 'CONFIG SET maxmemory 0 maxmemory-policy noeviction'),
  },
  'database-without-policy-evicted': cacheRun('allkeys-lru'),
  'volatile-policy-evicts-any-key': cacheRun('volatile-lru'),
  'stamp-reused-after-restart': nodeRun,
  'lineage-floor-not-raised': nodeRun,
  'delta-instead-of-record': model({ deltas: true }),
  'checksum-over-body-only': flips,
  'short-write-not-continued': nodeRun,
  'tail-not-rewritten': nodeRun,
  'directory-not-synced': nodeRun,
  'log-dropped-before-table-is-named': nodeRun,
  'damage-cut-as-tail': flips,
  'full-disk-batch-kept-in-memory': nodeRun,
  'full-follower-takes-appends': smallDiskRun,
  'replaced-records-not-restored': nodeRun,
  'plain-counter-clock': model({ plainCounters: true }),
  'table-directory-not-synced': nodeRun,
  'table-removed-before-the-manifest': nodeRun,
  'block-checksum-skipped': engineRun,
  'filter-false-negative': nodeRun,
  'tombstone-dropped-above-older': nodeRun,
  'memtable-dropped-before-its-table': nodeRun,
  'replay-stops-at-bad-frame': flips,
  'scan-skips-moved-keys': engineRun,
  'frozen-memtable-called-durable': flushingRun,
  'collector-trusts-queue': collectingRun,
  'collector-ignores-hold': collectingRun,
  'collector-leaves-expired-head': collectingRun,
  'collector-does-not-sweep': collectingRun,
  'collection-id-reused': collectingRun,
  'merge-drops-a-sibling': clusterRun,
  'wall-clock-as-stamp': clusterRun,
  'damage-read-as-absent': engineRun,
  'clean-end-forgotten': cuts,
  'leader-position-rises': leaderRun,
  'leader-lower-terms-taken': leaderRun,
  'leader-worse-copy-leads': leaderRun,
  'leader-lease-ignored': staleOnly(leaderRunOf({ nodes: 3, replicaCount: 3, pace: 0.08 })),
  'leader-answers-early': leaderRun,
  'leader-counts-before-join': leaderRun,
  'leader-apart-unnamed': leaderRun,
  'leader-left-unnamed': leaderRunOf({ nodes: 5, replicaCount: 3, partitions: 6, steps: 600 }),
  'leader-inventory-unpromised': leaderRunOf({ nodes: 5, replicaCount: 5 }),
  'leader-join-without-backlog': leaderRun,
  'leader-join-without-tail': leaderRun,
  'catch-up-without-missed-keys': leaderRunOf({ hasShortBacklogs: true }),
  'leader-reads-unconfirmed': leaderRun,
  'leader-lost-disk-votes': leaderRun,
  'leader-commands-forgotten': leaderRun,
  'leader-undone-replies-kept': {
    name: 'an undone command: linearizable',
    cost: 300,
    run: (_, planted) => Promise.resolve(runRolledBackWriteScenario(planted)),
  },
  'doubling-leaves-hints': doublingRing,
  'leader-ignores-database-layout': changingLayout,
  'switch-trusts-majority': {
    name: 'a follower lags at a switch: it gets every write',
    cost: 10,
    run: runLaggingFollowerScenario,
  },
  'switch-without-freeze': {
    name: 'writes just before a switch: on every replica',
    cost: 10,
    run: runWriteBeforeSwitchScenario,
  },
  'switch-keeps-outdated-disk': {
    name: 'a disk from before a switch: rebuilt',
    cost: 10,
    run: runRestartOnOutdatedDiskScenario,
  },
  'growth-shards-database': {
    name: 'a ring grows: no layout changes unless an operator asks',
    cost: 10,
    run: runGrowingRingScenario,
  },
  'rename-ignores-relocation': {
    name: 'renamed collections are sharded: no page is lost',
    cost: 10,
    run: async (seed, planted) =>
      (await runRenameWhileSharding({ seed, planted, members: 3, hasCrashes: false })).violations,
  },
  'transfer-misses-changes': filledReplica,
  'imported-values-not-counted': filledReplica,
  'leader-names-outlive-copy': {
    name: 'an undone hint: not lost',
    cost: 300,
    run: (_, planted) => Promise.resolve(runHintedWriteRollbackScenario(planted)),
  },
  'leader-hints-taken-early': leaderRun,
  'leader-hints-let-go-early': {
    name: 'a lagging follower: keeps its hint',
    cost: 300,
    run: (_, planted) => Promise.resolve(runLaggingFollowerHintScenario(planted)),
  },
  'hint-dropped-at-first-error': leaderRun,
  'hint-reply-before-sync': hintPowerCut,
  'leader-keeps-no-own-hint': hintPowerCut,
  'leader-log-not-kept': engineLeaderRun,
  'leader-tail-forgotten': engineLeaderRun,
  'history-ends-at-bookmark': crashedRing,
  'leader-horizon-without-hints': leaderRun,
  'leader-old-copies-alike': oldRun,
  'leader-old-copies-not-gathered': oldRun,
  'move-counted-unfilled': hinderedMoves,
  'move-before-last-in-force': hinderedMoves,
  'move-removed-still-counts': staleOnly(leaderRunOf({ nodes: 4, replicaCount: 3 })),
  'move-two-steps-at-once': leavingMember,
  'move-drops-all-surplus': changingReplicas,
  'move-drops-third-at-once': { name: 'a disk is lost after a drop', cost: 20, run: runDiskLossAfterDrop },
  'fence-trusts-last-step': { name: 'a fence follows a drop', cost: 20, run: runFenceAfterDrop },
  'fenced-replicas-deleted-unchecked': { name: 'a fenced member returns', cost: 20, run: runReturnAfterLossyFence },
  'merge-ignores-flush': restoring('only one copy has a flush, whose keys are freed'),
  'restore-drops-intents': restoring('the copies have a committed command that is not applied everywhere'),
  'spare-replaces-unmerged-copy': restoring('the member with the newest copy starts after the delay for spares'),
  'member-removed-acknowledges': leavingMember,
  'format-ignores-absent-member': {
    name: 'upgrade run: an older member is away',
    cost: 1,
    run: runRollingUpgradeWorkload,
  },
  'hint-carries-head': hintedCollections,
  'string-keeps-collection-type': hintedCollections,
  'tree-of-keys-only': returningFollower,
  'trees-at-different-positions': returningFollower,
  'topology-vote-not-durable': agreementRun,
  'topology-lower-term-accepted': agreementRun,
  'topology-lost-disk-votes': agreementRun,
  'topology-open-proposal-ignored': agreementRun,
  'topology-used-before-majority': agreementRun,
  'topology-lost-epochs-reused': agreementRun,
  'topology-voter-in-two-groups': agreementRun,
  'broken-link-not-relayed': { name: 'every member serves with a broken link', cost: 5, run: runBrokenLinkScenario },
  'fenced-side-edits-topology': fencedSide,
  'ring-majority-ignores-replicas': fencedSide,
  'settings-never-pending': { name: 'old settings are reported', cost: 10, run: runAbsentMemberSettingsScenario },
  'detector-on-wall-clock': gossipRun,
  'accusation-undeniable': gossipRun,
  'tombstone-purged-by-age': resurrectionRun,
  'hint-below-horizon-merged': resurrectionRun,
  'reverted-hints-keep-stamps': outdatedDisk('a reverted machine: its new writes survive', 'revertMachine'),
  'delivered-hints-restamped': outdatedDisk('a reverted machine: deletes hold', 'revertMachine'),
  'shared-hints-restamped': outdatedDisk('a hint with two holders takes effect once', 'shareHint', 5),
  'running-snapshot-trusted': outdatedDisk('a snapshot beside a running peer: no loss', 'restoreBesideWitness'),
  'committed-tail-overwritten': outdatedDisk('a snapshot has lost writes: they are saved', 'restoreWithoutWitness'),
  'forked-positions-trusted': outdatedDisk('a fork without a loss: replicas become equal', 'forkWithoutLoss'),
  'ring-replies-not-counted': {
    name: 'a deposed leader answers every command',
    cost: 20,
    run: runDeposedPipelineScenario,
  },
  'message-leaves-before-commit': publishingRun,
  'event-leaves-before-commit': publishingRun,
  'invalidation-lost': cachingRun('none'),
  'invalidation-overtakes-read': cachingRun('none'),
  'no-reset-after-failover': cachingRun('failover'),
  'no-reset-when-cut-off': cachingRun('isolation'),
  'leaderless-read-stays-cached': { name: 'a read from a lagging replica', cost: 20, run: runLaggingReplicaRead },
  'build-sets-head-early': copyingRun,
  'page-changes-without-head': contended('hash'),
  'string-page-changes-without-head': contended('string'),
  // With other replicas, repair would remove the pages that a crashed leader has stored alone.
  'head-and-pages-in-two-entries': contended('list', 1, 'crash-inside'),
  'dropped-write-set-leaves-write': contended('list'),
  'detached-member-found-in-index': contended('zset'),
  'script-runs-twice-after-failover': scriptingRun,
  'killed-script-leaves-writes': scriptingRun,
  'patch-ignores-base': patchingRun('a follower differs'),
  'patch-sent-to-joining-follower': patchingRun('a follower gets pieces'),
  'patch-bases-outlive-copy': patchingRun('a follower gets pieces twice'),
  'patch-first-in-memtable': patchingRun('a follower flushes'),
  'join-omits-tail-pages': patchingRun('a leader is cut off'),
  'copy-answers-between-pieces': patchingRun('a follower gets pieces'),
  'empty-disk-trusts-one-peer': wiping({ founders: 5, wiped: 2 }),
  'false-ring-discarded': wiping({ founders: 3, wiped: 2 }),
  'grown-node-serves-alone': { name: 'lost founder', cost: 20, run: runLostFounderScenario },
  'timeout-overtakes-take': blockingRun,
  'two-takes-at-once': blockingRun,
  'waiter-not-renewed': blockingRun,
  'long-reply-not-kept': blockingRun,
  'pipeline-overtakes-paused-command': pipeliningRun,
  'pipelined-read-runs-again-after-write': pipeliningRun,
  'resolve-before-commit': acrossSlots('a commit record is rolled back'),
  'ack-before-commit': acrossSlots('an applied intent is rolled back'),
  'batch-confirms-one-partition': acrossSlots('one partition of a batch is rolled back'),
  'deposed-leader-answers': acrossSlots('a deposed primary is asked'),
  'reads-ignore-intents': acrossSlots('a read meets a committed intent'),
  'intents-not-loaded': acrossSlots('a participant fails over'),
  'lock-without-token': acrossSlots('a lock ends between two requests'),
  'reader-not-prepared': acrossSlots('a key that was only read is written'),
  'read-only-unchecked': acrossSlots('a reader loses a lock'),
  'verify-ignores-versions': acrossSlots('a key changes between two reads'),
  'verify-ignores-intents': acrossSlots('a key is prepared between two reads'),
  'verify-ignores-expiry': acrossSlots('a key expires between two reads'),
  'reader-never-locks': acrossSlots('a read competes with constant writes'),
  'commit-without-id': acrossSlots('the primary dies after its commit'),
  'retry-skips-resolve': acrossSlots('the primary dies after its commit'),
  'nobody-asks': acrossSlots('the primary dies before its commit'),
  'older-waits': acrossSlots('two commands lock in opposite orders'),
  'long-run-survives': acrossSlots('a long run has read a prepared key'),
  'merge-ignores-intent': acrossSlots('a restored replica has a prepared key'),
  'queues-with-locks': acrossSlots('all workers wait for a command that needs one'),
  'trial-run-replies': acrossSlots('a script continues past a missing key'),
  'splits-by-default': keyGroupRun,
  'flush-ignores-intents': acrossSlots('a database with an intent is flushed'),
  'flush-marks-ignore-intents': flushing('a partition with an intent is flushed'),
  'flush-visible-before-commit': flushing('a flush is rolled back'),
  'hint-ignores-flush': flushing('hints from before and after a flush arrive late'),
  'copies-ignore-flush': flushing('an older hint is read together with a flushed copy'),
  'missing-key-not-deleted': lateHints('missing keys are deleted before their hints arrive'),
  'flush-spares-hints': lateHints('a small flush precedes the hints of unknown keys'),
  'flush-without-leaders': lateHints('a member that is cut off is asked to flush'),
  'stamps-stay-below-flush': flushing('a leader with a fast clock flushes'),
  'flush-count-not-saved': flushCrashRun,
  'flush-marks-not-loaded': flushCrashRun,
  'flush-ends-early': flushCrashRun,
  'slow-leader-stays': { name: 'a starved leader hands over', cost: 20, run: runStarvedLeaderScenario },
  'busy-leader-counts-as-slow': { name: 'a busy leader stays', cost: 20, run: runBusyLeaderScenario },
  'routed-requests-unlimited': overloading({ ...WRITE_OVERLOAD, cutMs: 2500 }),
  'aborted-acquires-pile-up': overloading({ ...HOT_KEY_OVERLOAD, connections: 900 }),
  'abandoned-command-starts': {
    name: 'no command starts after its client has left',
    cost: 200,
    run: async (seed, planted) => (await runSimulatedOverload(seed, planted, IMPATIENT_OVERLOAD)).lateStarts,
  },
  'resolve-ranks-now': acrossSlots('a later hint arrives after the intent'),
  'hint-leaves-write': acrossSlots('a later hint meets an intent'),
  'old-hint-cancels': acrossSlots('an earlier hint meets an intent'),
  'expiry-ignores-intent': acrossSlots('a prepared key expires'),
  'eviction-ignores-intent': acrossSlots('a prepared key is due for eviction'),
  'collector-ignores-intent': acrossSlots('a hint replaces a head that an intent renames'),
  'backup-ignores-intents': acrossSlots('a backup meets an intent'),
  'backup-trusts-pause': acrossSlots('the pause of a backup expires'),
  'watch-forgets-purged-tombstone': { name: 'WATCH outlasts a purge', cost: 10, run: runPurgedWatchedKeyScenario },
  'watched-read-from-replica': watchingRun,
  'exec-trusts-leaderless-read': watchingRun,
  'range-ignores-holes': keyIndexRun,
  'names-omit-tombstones': keyIndexRun,
  'range-passes-slowest-source': listing('one source has more than its share'),
  'range-lists-foreign-keys': listing('one source has more than its share'),
  'range-checks-before-waiting': listing('a source is deposed while it waits for its index'),
  ...FEED_DETECTORS,
  ...SEARCH_DETECTORS,
};
