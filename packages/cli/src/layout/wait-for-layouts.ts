/** Waits for layout changes and shows their progress. The changes continue if this process exits. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { AskError } from '@torc/server/net/ask-server';
import type { DatabaseStatus } from '@torc/server/status';
import { createProgressLine } from '../convergence/progress.ts';
import type { MembershipChangePoller } from '../membership-changes/ask-changes.ts';
import {
  EXIT_INTERRUPTED,
  CHANGE_POLL_INTERVAL_MS,
  NO_RESPONSE_TIMEOUT_MS,
} from '../membership-changes/wait-for-changes.ts';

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
): Promise<readonly DatabaseStatus[]> {
  const progressIn = (all: readonly DatabaseStatus[]): string | undefined =>
    pendingShardingLayoutChangeLines(all.filter(({ db }) => followed.includes(db)))[0];
  if (progressIn(first) === undefined) return first;
  await list.discoverMembers();
  const line = createProgressLine();
  const leave = (): void => {
    line.end();
    process.stderr.write('The change continues in the background. Use torc db to see its progress.\n');
    process.exit(EXIT_INTERRUPTED);
  };
  process.once('SIGINT', leave);
  try {
    for (let [latest, heardMs] = [first, performance.now()]; ;) {
      const text = progressIn(latest);
      if (text === undefined) return latest;
      line.show(() => text);
      await sleep(CHANGE_POLL_INTERVAL_MS);
      try {
        [latest, heardMs] = [await list.databases(), performance.now()];
      } catch (error) {
        if (!(error instanceof AskError) || performance.now() - heardMs > NO_RESPONSE_TIMEOUT_MS) throw error;
      }
    }
  } finally {
    process.off('SIGINT', leave);
    line.end();
  }
}
