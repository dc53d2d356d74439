/** Starts the change feeds that `torc backup follow` needs, and stops them for `torc backup unfollow`. */
import { latin1Text } from '@torc/base/bytes';
import { FOLLOWER_FEED_KEEP_SECONDS } from '@torc/base/feed-retention';
import { requireCurrentRelease } from '../live-keys.ts';
import { type NodeConnections, retryOnTransientBackupError } from '../node-connections.ts';

/** The field names are public. */
export interface UnfollowReport {
  /** The databases whose feeds a follower had started. */
  readonly stopped: readonly number[];
  /** The databases whose feeds keep running, because a user has started them. */
  readonly kept: readonly number[];
  /** The names or addresses of the members that could not be told. They may raise the alert about the newest point. */
  readonly unreached: readonly string[];
}

/** A feed that runs only in some partitions keeps its retention, and so its owner. */
export async function startFeed(link: NodeConnections, db: number): Promise<void> {
  const keepSeconds = (await keepSecondsOf(link, db)) || FOLLOWER_FEED_KEEP_SECONDS;
  await link.ask(['TORC.FEED', 'START', 'KEEP', String(keepSeconds)], db);
}

/** It can be repeated. A later follower finds its cursors invalid, compares all keys, and records the gap. */
export async function unfollow(link: NodeConnections): Promise<UnfollowReport> {
  const plan = await link.firstPlan();
  requireCurrentRelease(plan, 'torc backup unfollow');
  const report = { stopped: [] as number[], kept: [] as number[] };
  for (const { db } of plan.databases) {
    const keepSeconds = await retryOnTransientBackupError(() => keepSecondsOf(link, db));
    if (keepSeconds === FOLLOWER_FEED_KEEP_SECONDS) {
      await retryOnTransientBackupError(() => link.ask(['TORC.FEED', 'STOP'], db));
      report.stopped.push(db);
    } else if (keepSeconds > 0) report.kept.push(db);
  }
  const failed = await link.broadcast(plan, ['TORC.BACKUP', 'POINT', '-1']);
  return { ...report, unreached: [...plan.unreachable, ...failed] };
}

/** Returns 0 if the feed is off. */
async function keepSecondsOf(link: NodeConnections, db: number): Promise<number> {
  const fields = (await link.ask(['TORC.FEED', 'INFO'], db)) as unknown[];
  const at = fields.findIndex((field) => field instanceof Uint8Array && latin1Text(field) === 'keep-seconds');
  return Number(fields[at + 1]);
}
