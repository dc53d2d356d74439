/**
 * The checker for keys that clients access at a mix of consistency levels. It relies only on the replies that clients
 * received, never on the cluster's own timestamps or version vectors. The rules:
 *
 * 1. A read returns only values that were written and not rejected, and returns no value twice.
 * 2. A read reflects every write that it is required to see. It returns that write or one that may have superseded it,
 *    and no value that the write superseded.
 * 3. A write takes effect once. A value that a leader returned and later stopped returning never reappears.
 *
 * The checks tolerate these effects of a failover:
 *
 * - A read that is served without a leader can return an uncommitted write, which might never be committed.
 * - The new leader can run that write again, so that one value exists as two versions. A read without a leader can then
 *   return both versions. A write that uses this read's causal context can supersede the wrong version.
 * - The new leader can also reject the retried write, because its disk is full.
 *
 * The replies to GET, SET and DEL do not say whether a leader served them. For these commands, only the guarantees that
 * hold both with and without a leader are checked.
 */
import { SIBLING_VALUES_DB } from './buckets.ts';
import {
  describeCall,
  happensBefore,
  wasServedByLeader,
  FINAL_READ_CLIENT_NAME,
  type CompletedCall,
} from './call-log.ts';
import type { DataLossInjector } from './episodes/data-loss.ts';

/**
 * Checks the calls on one key against the rules in the file header, and returns the violations. `losses` says what
 * a lost or restored disk allows.
 */
export function checkMixedConsistencyLevels(
  calls: readonly CompletedCall[],
  losses?: Pick<DataLossInjector, 'mayMiss' | 'mayHaveNewDot'>,
): readonly string[] {
  const reads = calls.filter(({ kind, answer }) => kind === 'read' && answer.outcome === 'applied');
  const writes = calls.filter(({ kind, answer }) => kind !== 'read' && answer.outcome !== 'rejected');
  const refused = calls.filter(({ kind, answer }) => kind !== 'read' && answer.code === 'DISKFULL');
  const strongReads = reads.filter(wasServedByLeader);
  return reads.flatMap((read) => {
    const { values } = read.answer;
    const visible = wasServedByLeader(read) ? writes : [...writes, ...refused];
    const begun = visible.filter((write) => !happensBefore(read, write));
    const shown = begun.filter((write) => shows(read, write.value));
    if (shown.length < (wasServedByLeader(read) ? values.length : new Set(values).size))
      return [`${describeCall(read)} returns a value twice, or one that was never written`];
    const isBeside = (write: CompletedCall, other: CompletedCall): boolean =>
      write.db === SIBLING_VALUES_DB && saw(write, other) && losses?.mayHaveNewDot(other) === true;
    const isReflected = (write: CompletedCall): boolean =>
      reflects(
        read,
        shown.filter((other) => !isBeside(write, other)),
        write,
        begun,
      );
    const missed = writes.find(
      (write) => mustSee(read, write) && !isReflected(write) && losses?.mayMiss(read, write) !== true,
    );
    if (missed !== undefined) return [`${describeCall(read)} misses ${describeCall(missed)}`];
    return wasServedByLeader(read) ? values.flatMap((value) => cameBack(value, read, strongReads)) : [];
  });
}

function shows(read: CompletedCall, value: string | undefined): boolean {
  return value !== undefined && read.answer.values.includes(value);
}

function saw(write: CompletedCall, { value }: CompletedCall): boolean {
  return value !== undefined && write.saw?.values.includes(value) === true;
}

/**
 * Whether the read is required to see the write. Only a successful write that precedes the read can be required, in
 * these cases:
 * - The consistency levels guarantee that the read and the write share a replica.
 * - Leaders served both the write and the read.
 * - The write is not known to have gone through a leader, and the read is a final read, made after all faults are
 *   healed.
 * - The write is not known to have gone through a leader, and the read was sent to the same node. Either a leader
 *   served the read, or the node is a replica and accepted the write for hinted handoff.
 */
function mustSee(read: CompletedCall, write: CompletedCall): boolean {
  if (write.answer.outcome !== 'applied' || !happensBefore(write, read)) return false;
  if (sharesReplica(read, write)) return true;
  if (wasServedByLeader(write)) return wasServedByLeader(read);
  if (read.client === FINAL_READ_CLIENT_NAME) return true;
  return (
    read.node === write.node && (wasServedByLeader(read) || (read.isAtReplica && write.answer.isLeaderless === true))
  );
}

/**
 * Whether the consistency levels of the read and the write guarantee that they share a replica, even without a leader.
 * This requires that the key's replicas did not change in between. With siblings, deletes are excluded, because a
 * delete then writes nothing if the key is absent.
 */
function sharesReplica(read: CompletedCall, { db, dc, level, placedMs, value }: CompletedCall): boolean {
  if (value === undefined && db === SIBLING_VALUES_DB) return false;
  if (placedMs === undefined || placedMs !== read.placedMs) return false;
  if (read.level !== 'local_quorum') return level === 'all' && read.isAtReplica;
  return level === 'each_quorum' || (level === 'local_quorum' && dc === read.dc);
}

function reflects(
  read: CompletedCall,
  shown: readonly CompletedCall[],
  write: CompletedCall,
  begun: readonly CompletedCall[],
): boolean {
  const isCommitted = wasServedByLeader(read) && write.saw?.isLeaderless !== true;
  if (shown.some((other) => saw(write, other) && (isCommitted || other.answer.isLeaderless === true))) return false;
  if (shown.includes(write)) return true;
  if (write.db === SIBLING_VALUES_DB) {
    // In a database that keeps concurrent versions, a value can disappear in only two ways. Either a client read it and
    // then overwrote it, or a DEL removed all versions known to the node that ran the DEL.
    if (write.value === undefined)
      return !shown.some((other) => [other, write, read].every(wasServedByLeader) && isOlder(other, write));
    return begun.some((other) => saw(other, write) || (other.value === undefined && !isOlder(other, write)));
  }
  const winners = shown.length > 0 ? shown : begun.filter(({ value }) => value === undefined);
  return winners.some((winner) => !isOlder(winner, write));
}

/**
 * Whether the write `first` is certain to have an older timestamp than the write `second`. This requires that `first`
 * was applied and precedes `second`. That alone is not enough, because node clocks differ. The two writes must also
 * both have gone through a leader, or both through the same node.
 */
function isOlder(first: CompletedCall, second: CompletedCall): boolean {
  if (first.answer.outcome !== 'applied' || !happensBefore(first, second)) return false;
  return (wasServedByLeader(first) && wasServedByLeader(second)) || first.node === second.node;
}

function cameBack(value: string, read: CompletedCall, reads: readonly CompletedCall[]): readonly string[] {
  const first = reads.find((other) => shows(other, value)) ?? read;
  const gone = reads.find((other) => happensBefore(first, other) && happensBefore(other, read) && !shows(other, value));
  return gone === undefined
    ? []
    : [`${describeCall(read)} returns ${value} again, which was gone in ${describeCall(gone)}`];
}
