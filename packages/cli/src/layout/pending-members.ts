/** Reports and awaits the members that have not confirmed a change of levels or budgets. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { DatabaseStatus } from '@torc/server/status';
import type { MembershipChangePoller } from '../membership-changes/ask-changes.ts';
import { CHANGE_POLL_INTERVAL_MS } from '../membership-changes/wait-for-changes.ts';

/** Returns one line for each set of members that databases wait for. */
export function pendingMemberLines(all: readonly DatabaseStatus[]): string[] {
  const pending = all.filter(({ pendingMembers }) => pendingMembers !== undefined);
  return [...Map.groupBy(pending, ({ pendingMembers = [] }) => pendingMembers.join(', '))].map(([members, alike]) => {
    const databases = `${alike.length === 1 ? 'database' : 'databases'} ${alike.map(({ db }) => db).join(', ')}`;
    return `the settings of ${databases} are pending on ${members}, whose clients may still get the old ones`;
  });
}

/** Returns the list of databases once every member has the settings of the `followed` ones, or after `timeoutMs`. */
export async function waitForPendingMembers(
  poller: MembershipChangePoller,
  first: readonly DatabaseStatus[],
  followed: readonly number[],
  timeoutMs: number,
): Promise<readonly DatabaseStatus[]> {
  const untilMs = performance.now() + timeoutMs;
  let all = first;
  while (all.some(({ db, pendingMembers }) => followed.includes(db) && pendingMembers) && performance.now() < untilMs) {
    await sleep(CHANGE_POLL_INTERVAL_MS);
    all = await poller.databases();
  }
  return all;
}
