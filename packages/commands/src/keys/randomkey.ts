/**
 * RANDOMKEY. An equal chance for every key would need a full scan, so it reads a short run of keys from a random
 * position, and draws one of them. That evens out the gaps between positions. Of the keys that share a hash tag,
 * only the first `RUN_KEYS` can be drawn.
 */
import type { EagerSteps } from '@torc/base/eager';
import { copyToSlab } from '@torc/base/slab';
import type { TorcNode } from '@torc/node/node';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import type { KeyFilter } from '../acl/rights.ts';
import type { Call } from '../call.ts';
import type { ReplyRenderer } from '../render.ts';
import { isInOnePartition, MAX_RING_POSITION } from '../routing/ring-listing.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { collectAclReadableKeys, defineEagerCommandHandlers, forEachAclReadableKey } from './walk.ts';
import { defineWholeDatabaseHandlers, ifAclReadable, keyListerForCurrentTransaction } from './whole-database.ts';

const RUN_KEYS = 16;

/**
 * For each standalone node, the keys of the last run that have not been returned yet. Later calls draw from them
 * without a seek, until anything is written or the clock advances.
 */
const sharedRuns = new WeakMap<TorcNode, KeyRun>();

export const randomkey: CommandTableRow = {
  name: 'randomkey',
  flags: ['readonly'],
  tips: ['request_policy:all_shards', 'nondeterministic_output'],
  since: '1.0.0',
  summary: 'Returns a random key from the database.',
  ...defineEagerCommandHandlers(drawKey),
  ...defineWholeDatabaseHandlers(drawKeyInTransaction),
};

function* drawKey(call: Call): EagerSteps<ReplyRenderer> {
  const { db, node, ringHost, session } = call;
  const mayShare = ringHost === undefined && session.visibleKeys(db) === undefined;
  let run = mayShare ? sharedRuns.get(node) : undefined;
  if (run?.isUsableBy(call) !== true) {
    run = new KeyRun(call);
    const failed = yield* read(call, run);
    if (failed !== undefined) return failed;
    if (mayShare) sharedRuns.set(node, run);
  }
  const key = run.draw(call);
  return (reply) => reply.value(key);
}

/** Fills the run. Returns an error reply if the scan fails before it has found a key. */
function* read(call: Call, run: KeyRun): EagerSteps<ReplyRenderer | undefined> {
  const { db, ringHost } = call;
  for (const range of rangesFromRandomPosition(call)) {
    const failed = run.isFull ? undefined : yield* forEachAclReadableKey(call, range, run.add);
    if (failed !== undefined) return run.isEmpty ? failed : undefined;
  }
  // A key that is being renamed can evade the pages of a ring's scan, but not a snapshot.
  const needsSnapshot = run.isEmpty && ringHost !== undefined && isInOnePartition(ringHost, db, {});
  return needsSnapshot ? yield* collectAclReadableKeys(call, {}, run) : undefined;
}

function* drawKeyInTransaction(call: Call): TimeSlicedSteps {
  const run = new KeyRun(call);
  const visit = ifAclReadable(call, run.add);
  for (const range of rangesFromRandomPosition(call))
    if (!run.isFull) yield* keyListerForCurrentTransaction(call).list({ ...range, maxKeys: Infinity }, visit);
  call.reply.value(run.draw(call));
}

function rangesFromRandomPosition({ server }: Call): RingPositionRange[] {
  const from = 1 + Math.floor(server.random() * MAX_RING_POSITION);
  return [
    { from, to: MAX_RING_POSITION },
    { from: 0, to: from - 1 },
  ];
}

class KeyRun {
  #keys: Uint8Array[] = [];
  readonly #db: number;
  readonly #wallMs: number;
  /** The log batch that the next write will join, or -1 if writes are pending. */
  readonly #batch: number;

  constructor({ db, node }: Call) {
    this.#db = db;
    this.#wallMs = node.wallMs();
    this.#batch = node.engine.openBytes === 0 ? node.engine.openBatch : -1;
  }

  get isEmpty(): boolean {
    return this.#keys.length === 0;
  }

  get isFull(): boolean {
    return this.#keys.length >= RUN_KEYS;
  }

  /** Returns true once the run is full. */
  readonly add: KeyFilter = (bytes, start, end) =>
    this.isFull || this.#keys.push(copyToSlab(bytes, start, end)) === RUN_KEYS;

  readonly reset = (): void => {
    this.#keys = [];
  };

  isUsableBy({ db, node }: Call): boolean {
    const isUnwritten = node.engine.openBytes === 0 && node.engine.openBatch === this.#batch;
    return !this.isEmpty && db === this.#db && isUnwritten && node.wallMs() === this.#wallMs;
  }

  draw({ server }: Call): Uint8Array | null {
    return this.#keys.splice(Math.floor(server.random() * this.#keys.length), 1)[0] ?? null;
  }
}
