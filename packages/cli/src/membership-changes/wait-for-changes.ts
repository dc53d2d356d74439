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
export const NO_RESPONSE_TIMEOUT_MS = 30_000;

/** The exit code when the user stops waiting with Ctrl-C. By convention it is 128 plus the signal number of SIGINT. */
export const EXIT_INTERRUPTED = 130;

/**
 * Returns the final status of the changes once all have ended. Rejects with an `AskError` if no member responds for
 * `NO_RESPONSE_TIMEOUT_MS`.
 */
export async function waitForChanges(
  list: MembershipChangePoller,
  changes: readonly MembershipChangeStatus[],
): Promise<readonly MembershipChangeStatus[]> {
  const line = createProgressLine();
  const leave = (): void => {
    line.end();
    process.stderr.write(
      'The change continues in the background. Use torc moves to see its progress, or torc moves cancel ID to undo it.\n',
    );
    process.exit(EXIT_INTERRUPTED);
  };
  process.once('SIGINT', leave);
  try {
    let [latest, heardMs] = [changes, performance.now()];
    while (latest.some(isChangeInProgress)) {
      line.show(() => changeProgressText(latest.find(isChangeInProgress) as MembershipChangeStatus));
      await sleep(CHANGE_POLL_INTERVAL_MS);
      try {
        const listed = await list.read();
        // Keep the last known status of a change that is missing from the reply. The member that replied may have an
        // older topology, which does not list the change yet.
        latest = latest.map((change) => listed.find(({ id }) => id === change.id) ?? change);
        heardMs = performance.now();
      } catch (error) {
        if (!(error instanceof AskError) || performance.now() - heardMs > NO_RESPONSE_TIMEOUT_MS) throw error;
      }
    }
    return latest;
  } finally {
    process.off('SIGINT', leave);
    line.end();
  }
}
