/** KEYS and DBSIZE: commands about all keys of a database. */
import { type EagerSteps, runEagerly, waitFor } from '@torc/base/eager';
import { Glob } from '@torc/base/glob';
import type { NodeLimits } from '@torc/node/limits';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { KeyFilter } from '../acl/rights.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import { runAtDatabaseLeader } from '../routing/database-requests.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import type { KeyCollector } from '../routing/ring-listing.ts';
import { collectKeysOfPrefix, prefersNameOrder } from './name-pages.ts';
import { keyFilterForSlotsLedByThisNode } from '../routing/slots-scanned-by-this-node.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { isHiddenByOwnWrite, keysCreatedByOwnWrites, SCAN_FAILED_ERROR } from './listing-overlay.ts';
import { positionsMatching } from './pattern-positions.ts';
import { collectAclReadableKeys, defineEagerCommandHandlers } from './walk.ts';
import {
  keyListerForCurrentTransaction,
  aclReadableKeyFilter,
  defineWholeDatabaseHandlers,
  ifAclReadable,
} from './whole-database.ts';

const keys: CommandTableRow = {
  name: 'keys',
  flags: ['readonly'],
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  since: '1.0.0',
  summary: 'Returns every key in the database that matches a pattern.',
  complexity: 'O(N)',
  syntax: 'pattern:pattern',
  scansRing: true,
  ...defineEagerCommandHandlers(function* (call) {
    const matches = new Matches(call);
    if (call.origin.crossSlot !== undefined) return yield* listForScript(call, matches);
    const ordered = prefersNameOrder(call, matches.scope.namePrefix)
      ? yield* waitFor(listInNameOrder(call, matches))
      : undefined;
    return ordered ?? (yield* collectAclReadableKeys(call, matches.scope, matches)) ?? matches.render;
  }),
  ...defineWholeDatabaseHandlers(function* (call): TimeSlicedSteps {
    const matches = new Matches(call);
    yield* keyListerForCurrentTransaction(call).list(
      { ...matches.scope, maxKeys: Infinity },
      ifAclReadable(call, matches.add),
    );
    if (matches.error !== undefined) throw new TorcLimitError(matches.error);
    matches.render(call.reply);
  }),
};

/** The reply of KEYS. The keys are encoded as they are found, so that the last turn only copies bytes. */
class Matches implements KeyCollector {
  readonly scope: RingPositionRange & { readonly pattern: Uint8Array; readonly namePrefix: Uint8Array };
  readonly #glob: Glob;
  readonly #limits: NodeLimits;
  #found = new ReplyBuffer();
  #count = 0;
  #keyBytes = 0;
  /** The error reply, once the keys exceed the limits. */
  error: string | undefined;

  constructor(call: Call) {
    const pattern = call.copy(1);
    this.#glob = new Glob(pattern);
    this.scope = { ...positionsMatching(this.#glob), pattern, namePrefix: this.#glob.literalPrefix() };
    this.#limits = call.node.limits;
  }

  readonly add: KeyFilter = (bytes, start, end) => {
    if (!this.#glob.isAll && !this.#glob.matches(bytes, start, end)) return false;
    this.#count += 1;
    this.#keyBytes += end - start;
    const { listedKeys, listedKeyBytes } = this.#limits;
    if (this.#count <= listedKeys && this.#keyBytes <= listedKeyBytes) this.#found.bulk(bytes, start, end);
    else this.error = `ERR more than ${listedKeys} keys or ${listedKeyBytes} bytes match: use SCAN`;
    return this.error !== undefined;
  };

  readonly reset = (): void => {
    if (this.#count > 0) this.#found = new ReplyBuffer();
    this.#count = 0;
    this.#keyBytes = 0;
  };

  readonly render: ReplyRenderer = (reply) => {
    if (this.error !== undefined) return reply.error(this.error);
    reply.array(this.#count);
    reply.reserveValues(this.#found.end);
    reply.append(this.#found);
  };
}

/** Resolves to `undefined` if only a scan can find the keys. */
async function listInNameOrder(call: Call, matches: Matches): Promise<ReplyRenderer | undefined> {
  const isVisible = call.session.visibleKeys(call.db);
  const add: KeyFilter = (...key) => isVisible?.(...key) !== false && matches.add(...key);
  const failed = await collectKeysOfPrefix(call, matches.scope.pattern, { add, reset: matches.reset });
  if (failed?.code !== 'unsupported') return failed === undefined ? matches.render : renderRejectedRequest(failed);
  matches.reset();
  return undefined;
}

function* listForScript(call: Call, matches: Matches): EagerSteps<ReplyRenderer> {
  const isVisible = aclReadableKeyFilter(call) ?? (() => true);
  const add: KeyFilter = (bytes, start, end) =>
    !isHiddenByOwnWrite(call, bytes.subarray(start, end)) && matches.add(bytes, start, end);
  const scope = { ...matches.scope, ignoresKeyScope: true };
  const failed = yield* collectAclReadableKeys(call, scope, { add, reset: matches.reset }, isVisible);
  if (failed !== undefined) throw new TorcLimitError(SCAN_FAILED_ERROR);
  for (const key of keysCreatedByOwnWrites(call)) if (isVisible(key, 0, key.length)) matches.add(key, 0, key.length);
  if (matches.error !== undefined) throw new TorcLimitError(matches.error);
  return matches.render;
}

const dbsize: CommandTableRow = {
  name: 'dbsize',
  flags: ['readonly', 'fast'],
  group: 'server',
  categories: ['keyspace'],
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Counts the keys in the database, which may include expired ones that are not deleted yet.',
  ...defineWholeDatabaseHandlers(countKeys),
  comesAfterAll: true,
  async onRing(call, ring, ringHost) {
    const { db } = call;
    if (call.node.keepsSiblings(db)) return runEagerly(countByScan(call));
    const isWanted = keyFilterForSlotsLedByThisNode(ringHost, db);
    const reply = isWanted?.(0) === false ? undefined : await runAtDatabaseLeader(call, ringHost, db, 'DBSIZE');
    if (reply !== undefined) return (into) => into.raw(reply);
    const count = await ring.countKeys({ bucket: db, level: scanConsistencyLevelOf(call), isWanted });
    if (typeof count === 'number') return (into) => into.integer(count);
    return count.code === 'unsupported' ? runEagerly(countByScan(call)) : renderRejectedRequest(count);
  },
};

function* countKeys(call: Call): TimeSlicedSteps {
  call.reply.integer(yield* keyListerForCurrentTransaction(call).countExactly());
}

/** Counts by listing the keys. The stored counts are inexact after a large flush, and in a database with siblings. */
function* countByScan(call: Call): EagerSteps<ReplyRenderer> {
  let count = 0;
  const add = (): boolean => {
    count += 1;
    return false;
  };
  // Count all keys regardless of the user's ACL, as a standalone node does.
  const failed = yield* collectAclReadableKeys(call, {}, { add, reset: () => (count = 0) }, () => true);
  return failed ?? ((reply) => reply.integer(count));
}

export const KEYS_COMMANDS: readonly CommandTableRow[] = [keys, dbsize];
