/**
 * What KEYS, SCAN, RANDOMKEY, DBSIZE and FLUSHDB share (`docs/internals/databases.md`). Where one node runs all
 * commands of a database, they may be part of a transaction or script, and then work on its write set.
 */
import type { KeyVisitor } from '@torc/node/store/key-walk';
import { TransactionKeyLister } from '@torc/node/store/transaction-key-lister';
import { EngineKey } from '@torc/storage/key';
import type { KeyFilter } from '../acl/rights.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import type { ReplyRenderer } from '../render.ts';
import { recordWholeDatabaseCommandUse } from '../routing/multi-slot-use.ts';
import { unroutableError } from '../routing/shared-hash-range.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';

const NO_NAME = new Uint8Array(0);

/** A key that stands for its whole database, so that the command is routed and waits like one with keys. */
export function routingKeyForWholeDatabase(db: number): EngineKey {
  return new EngineKey().pointAt(db, NO_NAME, 0, 0);
}

/**
 * Builds the fields of such a command. `steps` runs it inside a transaction or script, and elsewhere too unless the
 * command has a `begin`, which must resolve to its reply.
 */
export function defineWholeDatabaseHandlers(
  steps: (call: Call) => TimeSlicedSteps,
): Pick<CommandTableRow, 'coversDatabase' | 'isHintable' | 'places' | 'run'> {
  return {
    coversDatabase: true,
    isHintable: false,
    places: ({ db }) => [routingKeyForWholeDatabase(db)],
    run(call): void {
      if (call.result !== undefined) return (call.result as ReplyRenderer)(call.reply);
      requireUnshardedDatabase(call);
      if (call.keyspace.isAtomic || call.session.isScript) recordWholeDatabaseCommandUse(call);
      runTimeSlicedSteps(call, steps(call));
    },
  };
}

/** The keys as the call's transaction or script sees them. The reply will wait until the stored ones are committed. */
export function keyListerForCurrentTransaction(call: Call): TransactionKeyLister {
  call.node.slotLocks.requireListable(call.db);
  call.waitForAll();
  return new TransactionKeyLister(call.node, call.keyspace, call.db);
}

/** Counts this node's keys in each database, including the changes that the call's transaction has buffered. */
export function* countKeysByDatabase({ keyspace, node }: Call): TimeSlicedSteps<ReadonlyMap<number, number>> {
  const counts = new Map<number, number>();
  for (const { db } of node.buckets) counts.set(db, yield* new TransactionKeyLister(node, keyspace, db).count());
  return counts;
}

/** Like `Session.visibleKeys`, also if the command's user is that of a script or of a forwarded transaction. */
export function aclReadableKeyFilter({ db, origin, server, session }: Call): KeyFilter | undefined {
  const { scriptContext } = origin;
  if (session.isScript) return session.account?.rights.readable(db);
  if (scriptContext === undefined) return session.visibleKeys(db);
  return scriptContext.user === '' ? undefined : server.scripts.callers.decode(scriptContext.user)?.rights.readable(db);
}

export function ifAclReadable(call: Call, visit: KeyFilter): KeyVisitor {
  const isVisible = aclReadableKeyFilter(call);
  return ({ bytes, start, end }) => isVisible?.(bytes, start, end) !== false && visit(bytes, start, end);
}

/** Aborts a forwarded command if its database has been sharded since it was sent. */
export function requireUnshardedDatabase(call: Call): void {
  const { db, ringHost } = call;
  if (ringHost !== undefined && !call.isUnsharded(db)) throw new TorcLimitError(unroutableError(ringHost.leaders, db));
}
