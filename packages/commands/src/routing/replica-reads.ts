/**
 * Tells leaders which keys this node has served as a follower, because only a leader evicts. Reports are batched and
 * may be lost. A hash range has at most one report in flight, so a slow leader gets fewer of them.
 */
import { RoutedRequestWithCallback } from '@torc/ring/request';
import { argsFromValues } from '../args.ts';
import type { Call, ServicesForCommands } from '../call.ts';
import { encodeReplicaReads } from './wire-format.ts';

/** Published in `docs/internals/eviction.md`. */
const INTERVAL_MS = 50;
const MAX_BATCH_BYTES = 1024 * 1024;
const TIMEOUT_MS = 1000;
/** The memory charged for a key besides its bytes. */
const KEY_OVERHEAD_BYTES = 100;

export class ReplicaReads {
  readonly #server: ServicesForCommands;
  /** The keys to report, by database and hash range. A key is listed once for each read. */
  readonly #batch = new Map<number, Map<number, Uint8Array[]>>();
  #batchBytes = 0;
  readonly #rangesInFlight = new Set<number>();

  constructor(server: ServicesForCommands) {
    this.#server = server;
  }

  readonly add = (db: number, bytes: Uint8Array, start: number, end: number): void => {
    const { clock, node, ringHost } = this.#server;
    if (ringHost === undefined || this.#batchBytes >= MAX_BATCH_BYTES) return;
    const { leaders, ring } = ringHost;
    const position = node.keyspace.positionOf(db, bytes, start, end);
    const [partition, rangeId] = [leaders.partitionAt(db, position), leaders.rangeIdAt(db, position)];
    if (partition === undefined || rangeId === undefined) return;
    if ((leaders.leaderOf(partition) ?? ring.actor) === ring.actor) return;
    if (this.#batchBytes === 0) clock.setTimer(INTERVAL_MS, () => this.#send());
    this.#batchBytes += KEY_OVERHEAD_BYTES + end - start;
    const ranges = this.#batch.getOrInsertComputed(db, () => new Map());
    ranges.getOrInsert(rangeId, []).push(new Uint8Array(bytes.subarray(start, end)));
  };

  #send(): void {
    const { clock, node, ringHost } = this.#server;
    // The node has closed.
    if (node.evictor.reportRead === undefined) return;
    const busyRanges = new Set(this.#rangesInFlight);
    for (const [db, ranges] of this.#batch) {
      for (const [rangeId, keys] of ranges) {
        if (busyRanges.has(rangeId)) continue;
        this.#rangesInFlight.add(rangeId);
        const head = {
          rangeId,
          body: encodeReplicaReads(argsFromValues(keys), db),
          writes: false,
          level: 'quorum',
        } as const;
        const onEnd = (): void => void this.#rangesInFlight.delete(rangeId);
        ringHost?.leaders.run(new RoutedRequestWithCallback(head, clock.monotonicMs() + TIMEOUT_MS, onEnd));
      }
    }
    this.#batch.clear();
    this.#batchBytes = 0;
  }
}

/** Records a report for eviction. The follower has already counted the hits and misses. */
export function recordReplicaReads({ args, db, node, reply }: Call): void {
  for (let at = 0; at < args.count; at += 1)
    node.evictor.noteRead(db, args.bytes, args.starts[at] as number, args.ends[at] as number);
  reply.ok();
}
