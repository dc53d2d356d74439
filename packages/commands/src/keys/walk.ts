/** Iterates over the keys of a database, on a standalone node and on a ring. */
import { type EagerSteps, runEagerly, waitFor } from '@torc/base/eager';
import type { KeyFilter } from '../acl/rights.ts';
import type { Call, ServicesForCommands } from '../call.ts';
import { renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import {
  type CollectionScope,
  collectRingSnapshot,
  isInOnePartition,
  type KeyCollector,
  type KeyWalkScope,
  MAX_RING_POSITION,
  scanRingKeys,
} from '../routing/ring-listing.ts';
import { keyFilterForSlotsLedByThisNode } from '../routing/slots-scanned-by-this-node.ts';
import type { CommandTableRow } from '../table/row.ts';

/**
 * Builds the command table fields for a command that computes its reply asynchronously. The arguments are valid only
 * until the first `await` in `work`.
 */
export function defineAsyncCommandHandlers<Server extends ServicesForCommands = ServicesForCommands>(
  work: (call: Call<Server>) => Promise<ReplyRenderer>,
): Pick<CommandTableRow<Server>, 'begin' | 'run' | 'onRing' | 'comesAfterAll'> {
  return {
    begin: work,
    run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    onRing: work,
    comesAfterAll: true,
  };
}

/** Like `defineAsyncCommandHandlers`. If `steps` does not wait, the connection's next command runs at once. */
export function defineEagerCommandHandlers(
  steps: (call: Call) => EagerSteps<ReplyRenderer>,
): ReturnType<typeof defineAsyncCommandHandlers<ServicesForCommands>> {
  return {
    ...defineAsyncCommandHandlers(async (call) => runEagerly(steps(call))),
    begin: (call) => runEagerly(steps(call)),
  };
}

/**
 * Visits the keys that the user may read, in ring order, until `visitor` returns true. A key's bytes are valid only
 * during the callback. Returns an error reply if the scan fails.
 */
export function* forEachAclReadableKey(
  call: Call,
  { from = 0, to = MAX_RING_POSITION, ignoresKeyScope = false, namePrefix }: KeyWalkScope,
  visitor: KeyFilter,
  isVisible: KeyFilter | undefined = call.session.visibleKeys(call.db),
): EagerSteps<ReplyRenderer | undefined> {
  const { db, ringHost, node } = call;
  const visit: KeyFilter = isVisible === undefined ? visitor : (...key) => isVisible(...key) && visitor(...key);
  if (ringHost === undefined) {
    const options = { from, to, maxKeys: Infinity, namePrefix };
    yield* waitFor(node.keys(db, options, (key) => visit(key.bytes, key.start, key.end)));
    return undefined;
  }
  const take = (keys: readonly Uint8Array[]): boolean => keys.some((key) => visit(key, 0, key.length));
  const isWanted = ignoresKeyScope ? undefined : keyFilterForSlotsLedByThisNode(ringHost, db);
  const level = scanConsistencyLevelOf(call);
  const failed = yield* waitFor(scanRingKeys(call, ringHost.ring, { db, level, from, to, isWanted, take }));
  return failed && renderRejectedRequest(failed);
}

/**
 * Like `forEachAclReadableKey`, but the keys come from one snapshot if they are in one partition, as those of an
 * unsharded database or of a hash tag are.
 */
export function* collectAclReadableKeys(
  call: Call,
  scope: CollectionScope,
  collector: KeyCollector,
  isVisible: KeyFilter | undefined = call.session.visibleKeys(call.db),
): EagerSteps<ReplyRenderer | undefined> {
  const { db, ringHost } = call;
  if (ringHost !== undefined && isInOnePartition(ringHost, db, scope)) {
    const add: KeyFilter = (...key) => isVisible?.(...key) !== false && collector.add(...key);
    const failed = yield* waitFor(collectRingSnapshot(call, ringHost, scope, { add, reset: collector.reset }));
    if (failed?.code !== 'unsupported') return failed && renderRejectedRequest(failed);
    collector.reset();
  }
  return yield* forEachAclReadableKey(call, scope, collector.add, isVisible);
}
