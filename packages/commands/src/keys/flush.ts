/** FLUSHDB and FLUSHALL: every key that is there when the command comes is deleted, page by page, beside other commands. */
import { Refusal, reasonOf } from '@torc/base/errors';
import { SYNTAX_ERROR } from '../command.ts';
import { removeLed } from './remove-keys.ts';
import { answerError, REJECTION_CODES } from '../render.ts';
import type { Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import { walkKeys } from './walk-keys.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';

const flushdb: Row = {
  name: 'flushdb',
  writes: true,
  group: 'server',
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Deletes every key of the bucket.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  begin: (session) => flush(session, [session.db]),
  run(session): void {
    const { reply } = session;
    if (session.brought === SYNTAX_ERROR) return reply.error(SYNTAX_ERROR);
    session.waitForAll();
    reply.ok();
  },
  comesAfterAll: true,
  onRing: (session, _ring, host) => flushThere(session, host, [session.db]),
};

const flushall: Row = {
  ...flushdb,
  name: 'flushall',
  summary: 'Deletes every key of every bucket.',
  begin: (session) =>
    flush(
      session,
      session.node.buckets.map(({ db }) => db),
    ),
  onRing: (session, ring, host) => flushThere(session, host, ring.buckets),
};

/** Most buckets of a ring are empty, and cost only round trips. */
const BUCKETS_AT_ONCE = 4;

const STRANDED =
  'UNAVAILABLE a flush would miss the writes that this node took without a majority: flush when a majority is back; nothing was deleted';

/** Deletes all keys of these buckets. Resolves with an error of syntax when the arguments make no sense. */
async function flush(session: Session, dbs: readonly number[]): Promise<string | undefined> {
  const { info, node } = session;
  if (!isSound(session)) return SYNTAX_ERROR;
  const refusedBefore = info.refusedBatches;
  for (const db of dbs) await node.deleteRange(db);
  // The last batch is waited for like any other write's; of those before it only this tells.
  if (info.refusedBatches !== refusedBefore) {
    throw new Refusal('disk-full', 'the disk was full for a moment: some keys may not have been deleted; flush again');
  }
  return undefined;
}

/** The same on a ring: each key is deleted where it lives, by a tombstone. An error: some are deleted, and some not. */
async function flushThere(session: Session, host: RingHost, dbs: readonly number[]): Promise<Render> {
  if (!isSound(session)) return answerError(SYNTAX_ERROR);
  if (host.ring.hasStrandedHints) return answerError(STRANDED);
  for (let at = 0; at < dbs.length; at += BUCKETS_AT_ONCE) {
    const problems = await Promise.all(dbs.slice(at, at + BUCKETS_AT_ONCE).map((db) => flushBucket(session, host, db)));
    const problem = problems.find((one) => one !== undefined);
    if (problem === undefined) continue;
    return answerError(`${reasonOf(problem)}; some keys may be deleted and some not: flush again`);
  }
  return (reply) => reply.ok();
}

async function flushBucket(session: Session, host: RingHost, db: number): Promise<string | undefined> {
  let problem: string | undefined;
  const take = async (keys: readonly Uint8Array[]): Promise<boolean> => {
    problem = await removeLed(session, host, db, keys);
    return problem !== undefined;
  };
  const failed = await walkKeys(session, host.ring, { db, take });
  return failed === undefined ? problem : `${REJECTION_CODES[failed.code]} ${failed.text}`;
}

function isSound(session: Session): boolean {
  const { count } = session.args;
  return count === 1 || (count === 2 && (session.isWord(1, 'async') || session.isWord(1, 'sync')));
}

export const FLUSH_ROWS: readonly Row[] = [flushdb, flushall];
