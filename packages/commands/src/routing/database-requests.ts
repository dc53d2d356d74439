/**
 * The requests that the client's node sends for a command on all keys of a database. A flush of a sharded database
 * needs one for each partition (`docs/internals/flushes.md`).
 */
import { asciiBytes } from '@torc/base/bytes';
import { levelAtLeader, mayRunWithoutLeader, type Level } from '@torc/base/consistency-level';
import { stripNothingWasWrittenClause } from '@torc/base/errors';
import { ringPositionOf } from '@torc/base/position';
import { CLIENT_DEPARTED, type RequestOutcome } from '@torc/ring/request';
import type { RejectedOutcome } from '@torc/control/ring-api';
import { SMALL_FLUSH } from '@torc/node/store/database-flush';
import { flushCutoffKeys } from '@torc/node/store/flush-cutoffs';
import { argsFromValues } from '../args.ts';
import type { Call } from '../call.ts';
import { renderError, type ReplyRenderer, errorReplyOfRejection } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { readLevelIn, writeLevelIn } from './levels.ts';
import { replyFromLeaderResult } from './reply-from-leader-result.ts';
import { isError, firstLineOf } from './reply-parsing.ts';
import { MAX_RING_POSITION, type RingScanOptions, scanRingKeys } from './ring-listing.ts';
import { sendCallToLeaders, sendFlushToLeaders } from './send.ts';
import { unroutableError } from './shared-hash-range.ts';
import { encodeWholeDatabaseCall, encodeForwardedCommand } from './wire-format.ts';
import { OK_REPLY } from '../table/row.ts';

/** The number of databases that are flushed concurrently. Most are empty, so their cost is only network round trips. */
const BUCKETS_AT_ONCE = 4;

export const FLUSH_INCOMPLETE = 'some keys may not have been deleted: flush again';

const INDEXES_NOT_DROPPED =
  'UNKNOWN the keys were deleted, but a majority of the nodes has not dropped the search indexes: flush again';

/** The argument with which a node asks a leader to write flush marks. Clients cannot use it. */
export const FLUSH_MARKS = 'marks';

/** A database counts as large if its scan takes more pages than this, as it does if there are many tombstones. */
const SMALL_SCAN_PAGES = 8;

/** Maximum attempts to flush a partition. It is repeated after a timeout, a failover, a split or a layout change. */
const MAX_TRIES = 3;

/** Maximum attempts per delete. Deletes are idempotent, so one with an unknown outcome is retried too. */
const MAX_DELETE_TRIES = 5;

/** Matches a leader's reply if a change of the ring has interrupted the command. */
const LEADER_CANNOT_RUN = /^UNAVAILABLE/;

/** Deleting the keys one by one would not help, because a scan cannot see a key that exists only in an intent. */
export const FLUSH_IN_DOUBT = 'UNAVAILABLE a key is locked by a command across slots whose outcome is in doubt';

/**
 * Runs DBSIZE or FLUSHDB at the leader of an unsharded database, and resolves to the reply. Resolves to `undefined` if
 * the caller must visit the keys instead, as it does in a sharded database, which can also work without a leader.
 */
export function runAtDatabaseLeader(
  call: Call,
  ringHost: RingAccess,
  db: number,
  name: 'DBSIZE' | 'FLUSHDB',
): Promise<Uint8Array | undefined> {
  const rangeId = ringHost.leaders.rangeIdAt(db, 0);
  if (rangeId === undefined || !call.isUnsharded(db)) return Promise.resolve(undefined);
  const request = { rangeId, body: encodeWholeDatabaseCall(argsFromValues([name]), db) };
  return new Promise((resolve) => {
    sendCallToLeaders(call, ringHost, [request], { writes: name === 'FLUSHDB', databases: () => [db] }, ([outcome]) =>
      resolve(finalReply(outcome as RequestOutcome)),
    );
  });
}

function finalReply(outcome: RequestOutcome): Uint8Array | undefined {
  if (outcome.outcome === 'rejected') return undefined;
  // Only FLUSHDB is logged, together with its last batch of deletes.
  if (outcome.outcome === 'done') return asciiBytes(OK_REPLY);
  const reply = replyFromLeaderResult(outcome);
  const error = isError(reply) ? firstLineOf(reply) : '';
  return LEADER_CANNOT_RUN.test(error) && error !== FLUSH_IN_DOUBT ? undefined : reply;
}

/** Has the leaders delete all keys of these databases. After an error, some keys may remain. */
export async function flushOnRing(call: Call, ringHost: RingAccess, dbs: readonly number[]): Promise<ReplyRenderer> {
  const mayHaveHints = dropsHints(call) && !flushesWithoutLeaders(call) && (await ringHost.ring.mayHaveHints());
  const flush = async (db: number): Promise<string | undefined> =>
    (mayHaveHints ? await dropOlderHints(call, ringHost, db) : undefined) ?? flushBucket(call, ringHost, db);
  for (let at = 0; at < dbs.length; at += BUCKETS_AT_ONCE) {
    const problems = await Promise.all(dbs.slice(at, at + BUCKETS_AT_ONCE).map(flush));
    const problem = problems.find((one) => one !== undefined);
    if (problem !== undefined) return renderError(`${stripNothingWasWrittenClause(problem)}; ${FLUSH_INCOMPLETE}`);
  }
  // Asking again moves every member's clock above the cutoffs, which would drop a later write from a slow clock.
  if (mayHaveHints) await ringHost.ring.mayHaveHints();
  // As in Redis, a flush resets every tracking client, whichever keys it has read.
  call.node.keyChanges.reset('flush');
  // This member may have missed the creation of an index. If it has never seen one, the flush needs no majority.
  const { indexes } = call.node;
  if (!(await indexes.refresh()) && indexes.document.value.length > 0) return renderError(INDEXES_NOT_DROPPED);
  return dropIndexesAfterFlush(call, dbs);
}

/** Ends a flush on the client's node. As in Redis, the databases lose their search indexes. */
export async function dropIndexesAfterFlush({ node }: Call, dbs: readonly number[]): Promise<ReplyRenderer> {
  const hasIndexes = dbs.some((db) => node.indexes.of(db).length > 0);
  const failure = hasIndexes ? await node.indexes.drop(({ db }) => dbs.includes(db)) : undefined;
  return failure === undefined ? (reply) => reply.ok() : renderError(INDEXES_NOT_DROPPED);
}

export function dropsHints({ node, ringHost }: Call): boolean {
  return ringHost !== undefined && !node.probe.planted('flush-spares-hints');
}

function flushesWithoutLeaders({ node }: Call): boolean {
  return node.probe.planted('flush-without-leaders');
}

/** This must precede the flush itself, which deletes the hints that the leaders have merged until then. */
async function dropOlderHints(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  const departed = departureErrorOf(call);
  if (departed !== undefined) return departed;
  const level = mayRunWithoutLeader(writeLevelIn(call, db)) ? 'strict' : undefined;
  const problem = await deleteViaLeaders(call, ringHost, db, flushCutoffKeys(), level);
  if (problem?.startsWith('UNAVAILABLE') !== true) return problem;
  return `${stripNothingWasWrittenClause(problem)}; a flush needs the leaders of all partitions, at any level`;
}

/** Resolves to an error reply if some keys may remain. */
async function flushBucket(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  const level = levelAtLeader(writeLevelIn(call, db));
  // The leader's deletes belong to no request, so it cannot apply other consistency levels to them.
  const needsMajority = level === 'quorum' || level === 'strict';
  const reply = needsMajority ? await runAtDatabaseLeader(call, ringHost, db, 'FLUSHDB') : undefined;
  if (reply === undefined) return flushFromHere(call, ringHost, db);
  return isError(reply) ? firstLineOf(reply) : undefined;
}

/** Deletes the keys of a small database by name, with one request for each partition. A large one gets flush marks. */
async function flushFromHere(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  const { engine, limits } = call.node;
  const keys: Uint8Array[] = [];
  let [pages, keyBytes] = [0, 0];
  const isLarge = (): boolean =>
    keys.length > limits.flushKeys || keyBytes > SMALL_FLUSH.keyBytes || pages > SMALL_SCAN_PAGES;
  const take = (page: readonly Uint8Array[]): boolean => {
    keys.push(...page);
    keyBytes += page.reduce((sum, key) => sum + key.length, 0);
    pages += 1;
    return isLarge();
  };
  // Skip the scan if it would have to step over many records that the last flush has hidden.
  if (!engine.flushMarks.has(db) || engine.valueCount(db) <= limits.flushKeys) {
    const failed = await scanKeysToDelete(call, ringHost, { db, take });
    if (failed !== undefined) return errorReplyOfRejection(failed);
    if (!isLarge()) return departureErrorOf(call) ?? deleteViaLeaders(call, ringHost, db, keys);
  }
  const departed = departureErrorOf(call);
  if (departed !== undefined) return departed;
  return call.node.allowsFlushMarks ? markPartitions(call, ringHost, db) : flushKeyByKey(call, ringHost, db);
}

function departureErrorOf({ session }: Call): string | undefined {
  return session.departure === 'left' ? `UNAVAILABLE ${CLIENT_DEPARTED}` : undefined;
}

async function markPartitions(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  const body = encodeWholeDatabaseCall(argsFromValues(['FLUSHDB', FLUSH_MARKS]), db);
  const flushed = new Set<number>();
  for (let tries = 1; ; tries += 1) {
    await ringHost.leaders.pauseOf(db);
    const all = rangeIdsOf(ringHost, db);
    if (all.length === 0) return unroutableError(ringHost.leaders, db);
    // A leader remembers the state of a waiting command by its body, so each request needs its own.
    const requests = all.filter((rangeId) => !flushed.has(rangeId)).map((rangeId) => ({ rangeId, body: body.slice() }));
    const outcomes = await sendFlushToLeaders(call, ringHost, db, requests);
    const errors = outcomes.map(errorOf);
    for (const [at, { rangeId }] of requests.entries()) if (errors[at] === undefined) flushed.add(rangeId);
    const error = errors.find((one) => one !== undefined);
    const mayHelp = outcomes.some(isTransient) || rangeIdsOf(ringHost, db)[0] !== all[0];
    if (error === undefined || !mayHelp || tries === MAX_TRIES) return error;
  }
}

function isTransient(result: RequestOutcome): boolean {
  return result.outcome === 'unknown' || (result.outcome === 'rejected' && result.code === 'timed-out');
}

function errorOf(outcome: RequestOutcome): string | undefined {
  const reply = outcome.outcome === 'done' ? undefined : replyFromLeaderResult(outcome);
  return reply !== undefined && isError(reply) ? firstLineOf(reply) : undefined;
}

/** Returns the hash ranges of a database, or none if it is closed. */
function rangeIdsOf({ leaders }: RingAccess, db: number): number[] {
  const first = leaders.rangeIdAt(db, 0);
  const last = leaders.rangeIdAt(db, MAX_RING_POSITION);
  return first === undefined || last === undefined
    ? []
    : Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

async function flushKeyByKey(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  let problem: string | undefined;
  const take = async (keys: readonly Uint8Array[]): Promise<boolean> => {
    problem = await deleteViaLeaders(call, ringHost, db, keys);
    return problem !== undefined;
  };
  const failed = await scanKeysToDelete(call, ringHost, { db, take });
  return failed === undefined ? problem : errorReplyOfRejection(failed);
}

function scanKeysToDelete(
  call: Call,
  { ring }: RingAccess,
  { db, take }: Pick<RingScanOptions, 'db' | 'take'>,
): Promise<RejectedOutcome | undefined> {
  // Only the leaders know all keys.
  const level = flushesWithoutLeaders(call) ? readLevelIn(call, db) : 'strict';
  return scanRingKeys(call, ring, { db, level, writeLevel: writeLevelIn(call, db), take });
}

/**
 * Deletes the keys by sending the deletes to their leaders. Resolves with an error reply if some keys might not have
 * been deleted. Without a `level`, they have the call's.
 */
async function deleteViaLeaders(
  call: Call,
  ringHost: RingAccess,
  db: number,
  keys: readonly Uint8Array[],
  level?: Level,
): Promise<string | undefined> {
  await ringHost.leaders.pauseOf(db);
  const groups = new Map<number, Uint8Array[]>();
  for (const key of keys) {
    const rangeId = ringHost.leaders.rangeIdAt(db, ringPositionOf(key, 0, key.length));
    if (rangeId === undefined) return unroutableError(ringHost.leaders, db);
    groups.getOrInsert(rangeId, []).push(key);
  }
  let left = [...groups].map(([rangeId, group]) => ({
    rangeId,
    body: encodeForwardedCommand(argsFromValues(['UNLINK', ...group]), db, 2),
  }));
  let problem: string | undefined;
  for (let tries = 0; tries < MAX_DELETE_TRIES && left.length > 0; tries += 1) {
    const requests = left;
    const outcomes = await sendFlushToLeaders(call, ringHost, db, requests, level);
    const errors = outcomes.map(errorOf);
    problem = errors.find((one) => one !== undefined);
    // A request has already waited for a majority before it is rejected as unavailable.
    const isFinal = outcomes.some((one) => one.outcome === 'rejected' && one.code === 'unavailable');
    left = isFinal || call.session.departure === 'left' ? [] : requests.filter((_, i) => errors[i] !== undefined);
  }
  return problem;
}
