/** Metrics of commands across slots. Only members of a ring have them. */
import type { CrossSlotStatus } from '@torc/control/status/cross-slot-status';
import { type Metric, defineMetrics } from './metric.ts';

export const CROSS_SLOT_METRICS: readonly Metric<CrossSlotStatus>[] = defineMetrics({
  torc_cross_slot_commands_total: {
    help: 'Commands across slots or databases that this node ran as their primary, by outcome. failed: rejected without any write, for example at a limit or a timeout. A command that is interrupted by a failover is not counted here.',
    labels: ['outcome'],
    read: ({ totals }) => ({ committed: totals.committed, 'read-only': totals.readOnly, failed: totals.failed }),
  },
  torc_cross_slot_conflicts_total: {
    help: 'Attempts that were aborted and repeated, mostly because an older command needed one of their keys, or because a read needed locks after all. Clients see only the delay.',
    read: ({ totals }) => totals.conflicts,
  },
  torc_cross_slot_active_commands: {
    help: 'Commands whose primary is this node, by state. waiting: not started, because too many commands run or their memory is used up.',
    labels: ['state'],
    read: ({ running, waiting }) => ({ running, waiting }),
  },
  torc_cross_slot_locks: {
    help: 'Locks in the slots that this node leads, without intents. A command has one lock in each of its slots.',
    read: ({ locks }) => locks,
  },
  torc_cross_slot_intents: {
    help: 'Prepared writes in the slots that this node leads, which wait for the outcome of their command.',
    read: ({ intents }) => intents,
  },
  torc_cross_slot_commit_records: {
    help: 'Committed commands whose primary is this node, and whose writes are not yet applied in all their slots.',
    read: ({ commitRecords }) => commitRecords,
  },
  torc_cross_slot_oldest_intent_seconds: {
    help: 'Age of the oldest command that has an intent on this node, or 0. Normally a few milliseconds.',
    read: ({ oldestIntent }) => (oldestIntent?.ageMs ?? 0) / 1000,
  },
  torc_cross_slot_keys_in_doubt: {
    help: 'Keys under an intent whose outcome this node has been unable to learn or apply for over a second. They behave as if they had no leader.',
    read: ({ keysInDoubt }) => keysInDoubt,
  },
  torc_cross_slot_partitions_in_doubt: {
    help: 'Partitions led by this node whose intents cannot be read from the disk. All their keys are in doubt.',
    read: ({ partitionsInDoubt }) => partitionsInDoubt,
  },
});
