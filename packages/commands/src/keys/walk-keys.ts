/**
 * Every key of a bucket of the ring, page by page at the session's read level. It ends early when the connection does, or the server:
 * a large ring takes long.
 */
import { firstCursor, type Rejected, type RingApi } from '@torc/node/admin/ring-api';
import type { IsWanted } from '../routing/key-scope.ts';
import type { Session } from '../session.ts';

/** Keys asked for at once. */
const PAGE_KEYS = 1024;

/** So long one command may walk. Published in `docs/operating/limits.md`. */
const MOST_WALK_MS = 60_000;

const TOO_LONG: Rejected = {
  outcome: 'rejected',
  code: 'timed-out',
  text: `there are more keys than can be walked in ${MOST_WALK_MS / 1000} s: use SCAN`,
};
const ENDED: Rejected = { outcome: 'rejected', code: 'stopped', text: 'the connection or the node ends' };

export interface Walk {
  readonly db: number;
  /** The first position; 0 without. */
  readonly from?: number;
  /** Whose keys are wanted; all without. */
  readonly isWanted?: IsWanted | undefined;
  /** Of each page, in order of positions; `true`: that is enough. */
  readonly take: (keys: readonly Uint8Array[]) => boolean | Promise<boolean>;
}

/** Why it did not come to its end, if it did not. */
export async function walkKeys(
  session: Session,
  ring: RingApi,
  { db, from = 0, isWanted, take }: Walk,
): Promise<Rejected | undefined> {
  const level = session.readLevel;
  const endMs = ring.monotonicMs() + MOST_WALK_MS;
  let cursor = firstCursor(from);
  do {
    if (session.closing) return ENDED;
    if (ring.monotonicMs() >= endMs) return TOO_LONG;
    const page = await ring.scan(db, cursor, PAGE_KEYS, level, isWanted);
    if (page.outcome === 'rejected') return page;
    if (await take(page.keys)) return undefined;
    cursor = page.cursor;
  } while (cursor !== 0);
  return undefined;
}
