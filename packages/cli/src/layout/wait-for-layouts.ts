/** Waits for layout changes and shows their progress. The changes continue if this process exits. */
import type { DatabaseStatus } from '@torc/server/status';
import type { MembershipChangePoller } from '../membership-changes/ask-changes.ts';
import { followChange } from '../membership-changes/wait-for-changes.ts';

/** Returns one line for each unfinished change. */
export function pendingShardingLayoutChangeLines(all: readonly DatabaseStatus[]): string[] {
  return all.flatMap(({ db, change }) => {
    if (change === undefined) return [];
    const { layout, obstacle, partitions, placed } = change;
    const waiting = obstacle === null ? '' : `; waiting: ${obstacle}`;
    return [`database ${db} is becoming ${layout}: ${placed} of ${partitions} partitions are in place${waiting}`];
  });
}

/**
 * Returns the list of databases once none of the `followed` ones is changing. Rejects with an `AskError` if no member
 * responds for `NO_RESPONSE_TIMEOUT_MS`.
 */
export async function waitForShardingLayoutChanges(
  list: MembershipChangePoller,
  first: readonly DatabaseStatus[],
  followed: readonly number[],
  throwIfCancelled?: () => void,
): Promise<readonly DatabaseStatus[]> {
  const progressOf = (all: readonly DatabaseStatus[]): string | undefined =>
    pendingShardingLayoutChangeLines(all.filter(({ db }) => followed.includes(db)))[0];
  if (progressOf(first) === undefined) return first;
  await list.discoverMembers();
  const poll = (): Promise<readonly DatabaseStatus[]> => {
    throwIfCancelled?.();
    return list.databases();
  };
  const advice = throwIfCancelled === undefined ? 'Use torc db to see its progress.' : undefined;
  return followChange(first, { advice, progressOf, poll });
}
