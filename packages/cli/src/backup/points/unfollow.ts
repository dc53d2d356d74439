/**
 * `torc backup unfollow`: stops change feeds, and the alert about the newest point. A store does not know who has
 * started a feed or who reads it, so the user chooses the feeds.
 */
import { latin1Text } from '@torc/base/bytes';
import { BackupError } from '../backup-error.ts';
import { requireCurrentRelease } from '../live-keys.ts';
import { type NodeConnections, retryOnTransientBackupError } from '../node-connections.ts';

/** The field names are public. */
export interface UnfollowReport {
  /** The databases whose feeds were stopped. */
  readonly stopped: readonly number[];
  /** The databases whose feeds keep running. */
  readonly kept: readonly number[];
  /** The names or addresses of the members that could not be told. They may raise the alert about the newest point. */
  readonly unreached: readonly string[];
}

/**
 * Stops the running feeds of `databases`, or of all. If `isConfirmed` declines them, it changes nothing and rejects. It
 * can be repeated. A later follower finds its cursors invalid, compares all keys, and records the gap.
 */
export async function unfollow(
  link: NodeConnections,
  databases: readonly number[] | undefined,
  isConfirmed: (chosen: readonly number[]) => Promise<boolean>,
): Promise<UnfollowReport> {
  const plan = await link.firstPlan();
  requireCurrentRelease(plan, 'torc backup unfollow');
  const [stopped, kept]: [number[], number[]] = [[], []];
  for (const { db } of plan.databases) {
    if (await retryOnTransientBackupError(() => hasFeed(link, db)))
      (databases?.includes(db) === false ? kept : stopped).push(db);
  }
  if (stopped.length > 0 && !(await isConfirmed(stopped)))
    throw new BackupError('nothing was changed: choose the feeds with --databases, and confirm them or add --yes');
  for (const db of stopped) await retryOnTransientBackupError(() => link.ask(['TORC.FEED', 'STOP'], db));
  const failed = await link.broadcast(plan, ['TORC.BACKUP', 'POINT', '-1']);
  return { stopped, kept, unreached: [...plan.unreachable, ...failed] };
}

/** A feed that runs only in some partitions counts. */
async function hasFeed(link: NodeConnections, db: number): Promise<boolean> {
  const fields = (await link.ask(['TORC.FEED', 'INFO'], db)) as unknown[];
  const at = fields.findIndex((field) => field instanceof Uint8Array && latin1Text(field) === 'keep-seconds');
  return Number(fields[at + 1]) > 0;
}
