/**
 * FLUSHDB and FLUSHALL (`docs/internals/flushes.md`). A standalone node, or the leader of an unsharded database,
 * flushes it alone. For a sharded database, the client's node sends one request to each partition.
 */
import { levelAtLeader, mayRunWithoutLeader } from '@torc/base/consistency-level';
import { stripNothingWasWrittenClause, Refusal } from '@torc/base/errors';
import { CLIENT_DEPARTED, type RequestOutcome } from '@torc/ring/request';
import type { RejectedOutcome } from '@torc/control/ring-api';
import { SMALL_FLUSH } from '@torc/node/store/database-flush';
import { flushCutoffKeys } from '@torc/node/store/flush-cutoffs';
import { KeyConflict } from '@torc/node/store/slot-locks';
import type { EngineKey } from '@torc/storage/key';
import { KEY_WRITE_PERMISSION } from '../acl/user.ts';
import { argsFromValues, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { renderError, ERROR_PREFIX_BY_REJECTION_CODE, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { readLevelIn, writeLevelIn } from '../routing/levels.ts';
import { replyFromLeaderResult } from '../routing/reply-from-leader-result.ts';
import { isError, firstLineOf } from '../routing/reply-parsing.ts';
import { sendFlushToLeaders } from '../routing/send.ts';
import { unroutableError } from '../routing/shared-hash-range.ts';
import { encodeWholeDatabaseCall } from '../routing/wire-format.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { deleteViaLeaders } from './remove-keys.ts';
import { MAX_RING_POSITION, type RingScanOptions, scanRingKeys } from './walk.ts';
import {
  FLUSH_IN_DOUBT,
  runAtDatabaseLeader,
  routingKeyForWholeDatabase,
  requireUnshardedDatabase,
  keyListerForCurrentTransaction,
  defineWholeDatabaseHandlers,
} from './whole-database.ts';

const flushing = defineWholeDatabaseHandlers(flushInTransaction);

const flushdb: CommandTableRow = {
  name: 'flushdb',
  writes: true,
  group: 'server',
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Deletes every key in the selected database.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  everyKeyAccess: KEY_WRITE_PERMISSION,
  databases: (_args, db) => [db],
  ...flushing,
  run(call): void {
    call.waitForAll();
    if (call.result !== MARKS) return flushing.run(call);
    call.node.flushPartition(call.db, call.origin.partition);
    call.reply.ok();
  },
  begin: (call) => (asksForMarks(call) ? Promise.resolve(MARKS) : flushLocally(call, [call.db])),
  comesAfterAll: true,
  onRing: (call, _ring, ringHost) => flushOnRing(call, ringHost, [call.db]),
};

const flushall: CommandTableRow = {
  ...flushdb,
  name: 'flushall',
  summary: 'Deletes every key in all databases.',
  databases: () => 'all',
  coversDatabase: false,
  places: (call) => allDatabases(call).map(routingKeyForWholeDatabase),
  begin: (call) => flushLocally(call, allDatabases(call)),
  onRing: (call, ring, ringHost) => flushOnRing(call, ringHost, ring.buckets),
};

/** The number of databases that are flushed concurrently. Most are empty, so their cost is only network round trips. */
const BUCKETS_AT_ONCE = 4;

const INCOMPLETE = 'some keys may not have been deleted: flush again';

/** The argument with which a node asks a leader to write flush marks. Clients cannot use it. */
const MARKS = 'marks';

/** A database counts as large if its scan takes more pages than this, as it does if there are many tombstones. */
const SMALL_SCAN_PAGES = 8;

/** Maximum attempts to flush a partition. It is repeated after a timeout, a failover, a split or a layout change. */
const MAX_TRIES = 3;

/**
 * Whether another node has sent `FLUSHDB MARKS`. A client's own arguments are forwarded only within a transaction or
 * script, which never calls `begin`, and so never gets here.
 */
function asksForMarks(call: Call): boolean {
  return call.origin.isForwarded && call.args.count === 2 && call.isWord(1, MARKS);
}

function allDatabases({ node }: Call): number[] {
  return node.buckets.map(({ db }) => db);
}

function* flushInTransaction(call: Call): TimeSlicedSteps {
  const { db, keyspace, next, reply } = call;
  if (!hasValidMode(call)) return reply.error(SYNTAX_ERROR);
  const { changeBytes } = call.node.limits;
  if (dropsHints(call)) for (const name of flushCutoffKeys()) keyspace.recordAbsence(db, name, 0, name.length);
  const earlierBytes = keyspace.pendingBytes;
  const remove = ({ bytes, start, end }: EngineKey): boolean => {
    keyspace.write(db, bytes, start, end, next.deletion());
    if (keyspace.pendingBytes - earlierBytes <= changeBytes) return false;
    throw new TorcLimitError(
      `ERR inside a transaction or script, FLUSHDB may write at most ${changeBytes} bytes: run it by itself; nothing was deleted`,
    );
  };
  yield* keyListerForCurrentTransaction(call).list({ from: 0, maxKeys: Infinity, onExpired: remove }, remove);
  reply.ok();
}

async function flushLocally(call: Call, dbs: readonly number[]): Promise<ReplyRenderer> {
  const { server, node } = call;
  if (!hasValidMode(call)) return renderError(SYNTAX_ERROR);
  requireUnshardedDatabase(call);
  const refusedBefore = server.refusedBatches;
  let isComplete: boolean;
  try {
    isComplete = await node.flushDatabases(dbs, call.ringHost === undefined ? undefined : call.origin.partition);
  } catch (error) {
    if (error instanceof KeyConflict) return renderError(FLUSH_IN_DOUBT);
    throw error;
  }
  // The deletes span several write batches, but the reply waits only for the last one. An earlier batch may have been
  // rejected because the disk was full. Detect that from the server's count of rejected batches.
  if (server.refusedBatches !== refusedBefore) {
    throw new Refusal('disk-full', 'the disk was temporarily full: some keys may not have been deleted; flush again');
  }
  if (!isComplete) return renderError(`UNAVAILABLE the flush was interrupted; ${INCOMPLETE}`);
  return (reply) => reply.ok();
}

/** Has the leaders delete all keys of these databases. After an error, some keys may remain. */
async function flushOnRing(call: Call, ringHost: RingAccess, dbs: readonly number[]): Promise<ReplyRenderer> {
  if (!hasValidMode(call)) return renderError(SYNTAX_ERROR);
  const mayHaveHints = dropsHints(call) && !flushesWithoutLeaders(call) && (await ringHost.ring.mayHaveHints());
  const flush = async (db: number): Promise<string | undefined> =>
    (mayHaveHints ? await dropOlderHints(call, ringHost, db) : undefined) ?? flushBucket(call, ringHost, db);
  for (let at = 0; at < dbs.length; at += BUCKETS_AT_ONCE) {
    const problems = await Promise.all(dbs.slice(at, at + BUCKETS_AT_ONCE).map(flush));
    const problem = problems.find((one) => one !== undefined);
    if (problem !== undefined) return renderError(`${stripNothingWasWrittenClause(problem)}; ${INCOMPLETE}`);
  }
  // Asking again moves every member's clock above the cutoffs, which would drop a later write from a slow clock.
  if (mayHaveHints) await ringHost.ring.mayHaveHints();
  // As in Redis, a flush resets every tracking client, whichever keys it has read.
  call.node.keyChanges.reset('flush');
  return (reply) => reply.ok();
}

function dropsHints({ node, ringHost }: Call): boolean {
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
    if (failed !== undefined) return textOfRejection(failed);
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
  const body = encodeWholeDatabaseCall(argsFromValues(['FLUSHDB', MARKS]), db);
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

function textOfRejection({ code, text }: RejectedOutcome): string {
  return `${ERROR_PREFIX_BY_REJECTION_CODE[code]} ${text}`;
}

async function flushKeyByKey(call: Call, ringHost: RingAccess, db: number): Promise<string | undefined> {
  let problem: string | undefined;
  const take = async (keys: readonly Uint8Array[]): Promise<boolean> => {
    problem = await deleteViaLeaders(call, ringHost, db, keys);
    return problem !== undefined;
  };
  const failed = await scanKeysToDelete(call, ringHost, { db, take });
  return failed === undefined ? problem : textOfRejection(failed);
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

function hasValidMode(call: Call): boolean {
  const { count } = call.args;
  return count === 1 || (count === 2 && (call.isWord(1, 'async') || call.isWord(1, 'sync')));
}

export const FLUSH_COMMANDS: readonly CommandTableRow[] = [flushdb, flushall];
