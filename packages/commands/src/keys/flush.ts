/**
 * FLUSHDB and FLUSHALL (`docs/internals/flushes.md`). A standalone node, or the leader of an unsharded database,
 * flushes it alone. For a sharded database, the client's node sends one request to each partition.
 */
import { Refusal } from '@torc/base/errors';
import { flushCutoffKeys } from '@torc/node/store/flush-cutoffs';
import { KeyConflict } from '@torc/node/store/slot-locks';
import type { EngineKey } from '@torc/storage/key';
import { KEY_WRITE_PERMISSION } from '../acl/user.ts';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { renderError, type ReplyRenderer } from '../render.ts';
import {
  dropIndexesAfterFlush,
  dropsHints,
  FLUSH_IN_DOUBT,
  FLUSH_INCOMPLETE,
  FLUSH_MARKS,
  flushOnRing,
} from '../routing/database-requests.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import {
  routingKeyForWholeDatabase,
  requireUnshardedDatabase,
  keyListerForCurrentTransaction,
  defineWholeDatabaseHandlers,
} from './whole-database.ts';

const INVALID_MODE = Promise.resolve(renderError(SYNTAX_ERROR));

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
    if (call.result !== FLUSH_MARKS) return flushing.run(call);
    call.node.flushPartition(call.db, call.origin.partition);
    call.reply.ok();
  },
  begin: (call) => (asksForMarks(call) ? Promise.resolve(FLUSH_MARKS) : flushLocally(call, [call.db])),
  comesAfterAll: true,
  onRing: (call, _ring, host) => (hasValidFlushMode(call) ? flushOnRing(call, host, [call.db]) : INVALID_MODE),
};

const flushall: CommandTableRow = {
  ...flushdb,
  name: 'flushall',
  summary: 'Deletes every key in all databases.',
  databases: () => 'all',
  coversDatabase: false,
  places: (call) => allDatabases(call).map(routingKeyForWholeDatabase),
  begin: (call) => flushLocally(call, allDatabases(call)),
  onRing: (call, ring, host) => (hasValidFlushMode(call) ? flushOnRing(call, host, ring.buckets) : INVALID_MODE),
};

/**
 * Whether another node has sent `FLUSHDB MARKS`. A client's own arguments are forwarded only within a transaction or
 * script, which never calls `begin`, and so never gets here.
 */
function asksForMarks(call: Call): boolean {
  return call.origin.isForwarded && call.args.count === 2 && call.isWord(1, FLUSH_MARKS);
}

function allDatabases({ node }: Call): number[] {
  return node.buckets.map(({ db }) => db);
}

function* flushInTransaction(call: Call): TimeSlicedSteps {
  const { db, keyspace, next, reply } = call;
  if (!hasValidFlushMode(call)) return reply.error(SYNTAX_ERROR);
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
  if (!hasValidFlushMode(call)) return renderError(SYNTAX_ERROR);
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
  if (!isComplete) return renderError(`UNAVAILABLE the flush was interrupted; ${FLUSH_INCOMPLETE}`);
  return call.ringHost === undefined ? dropIndexesAfterFlush(call, dbs) : (reply) => reply.ok();
}

/** Whether the arguments from index `first` on are none, ASYNC or SYNC. */
export function hasValidFlushMode(call: Call, first = 1): boolean {
  const { count } = call.args;
  return count === first || (count === first + 1 && (call.isWord(first, 'async') || call.isWord(first, 'sync')));
}

export const FLUSH_COMMANDS: readonly CommandTableRow[] = [flushdb, flushall];
