/** Waits for membership changes and shows their progress. The changes continue if this process exits. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { AskError } from '@torc/server/net/ask-server';
import type { MembershipChangeStatus } from '@torc/server/status';
import { createProgressLine } from '../convergence/progress.ts';
import type { MembershipChangePoller } from './ask-changes.ts';
import { isChangeInProgress, changeProgressText } from './change-text.ts';

/** Polling interval. */
export const CHANGE_POLL_INTERVAL_MS = 200;
const NO_RESPONSE_TIMEOUT_MS = 30_000;

/** The exit code when the user stops waiting with Ctrl-C. By convention it is 128 plus the signal number of SIGINT. */
const EXIT_INTERRUPTED = 130;

/**
 * Returns the final status of the changes once all have ended. Rejects with an `AskError` if no member responds for
 * `NO_RESPONSE_TIMEOUT_MS`.
 */
export function waitForChanges(
  list: MembershipChangePoller,
  changes: readonly MembershipChangeStatus[],
): Promise<readonly MembershipChangeStatus[]> {
  return followChange(changes, {
    advice: 'Use torc moves to see its progress, or torc moves cancel ID to undo it.',
    progressOf: (latest) => latest.filter(isChangeInProgress).map(changeProgressText)[0],
    async poll(latest) {
      const listed = await list.read();
      // Keep the last known status of a change that is missing from the reply. The member that replied may have an
      // older topology, which does not list the change yet.
      return latest.map((change) => listed.find(({ id }) => id === change.id) ?? change);
    },
  });
}

interface FollowedChange<Status> {
  /** Printed after Ctrl-C, which then ends the process. Without it, the caller handles the signal. */
  readonly advice: string | undefined;
  /** Returns `undefined` once the change has ended. */
  readonly progressOf: (status: Status) => string | undefined;
  readonly poll: (latest: Status) => Promise<Status>;
}

/** Shows the progress of a change until it has ended, and returns its final status. */
export async function followChange<Status>(
  first: Status,
  { advice, progressOf, poll }: FollowedChange<Status>,
): Promise<Status> {
  const line = createProgressLine();
  const leave = (): void => {
    line.end();
    process.stderr.write(`The change continues in the background. ${advice}\n`);
    process.exit(EXIT_INTERRUPTED);
  };
  if (advice !== undefined) process.once('SIGINT', leave);
  try {
    for (let [latest, heardMs] = [first, performance.now()]; ;) {
      const text = progressOf(latest);
      if (text === undefined) return latest;
      line.show(() => text);
      await sleep(CHANGE_POLL_INTERVAL_MS);
      try {
        [latest, heardMs] = [await poll(latest), performance.now()];
      } catch (error) {
        if (!(error instanceof AskError) || performance.now() - heardMs > NO_RESPONSE_TIMEOUT_MS) throw error;
      }
    }
  } finally {
    process.off('SIGINT', leave);
    line.end();
  }
}
