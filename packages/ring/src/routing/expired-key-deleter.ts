/**
 * Deletes the keys and hash fields that commands on a leader have found expired. Only the leader's clock says that they
 * have, so without the deletion they would return under a next leader whose clock is behind.
 *
 * 1. A command's first slice of deletions is written in its own turn. Further slices follow one per timer tick, and
 *    the waiting commands take turns.
 * 2. A write restarts the long commands that lock its key. That happens once for an expired key, but a hash can lose
 *    fields all the time. So the deletion of fields waits for such commands, for a limited time.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { HASH } from '@torc/base/record/value-type';
import { Hash } from '@torc/collections/types/hash';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { ExpiredHashFields } from '@torc/node/store/expired-hash-fields';
import { KeyReadResultView } from '@torc/node/store/views';

type LocalParts = Pick<NodeParts, 'clock' | 'engine' | 'expirer' | 'keyLocks' | 'ports' | 'recordStore'>;

/** The number of keys and fields in one slice, which is one log entry. */
const SLICE_ITEMS = 128;
const SLICE_INTERVAL_MS = 1;
const LOCK_WAIT_MS = 1000;

/**
 * Runs `work`, and replicates its writes. Returns the number of the append that carries them, 0 if there are none, or
 * `undefined` if this node cannot write to the partition.
 */
export type RunAndReplicateWrites = (partition: number, work: () => void) => number | undefined;

interface Job {
  readonly partition: number;
  /** The keys that are left. */
  readonly found: EngineKey[];
  readonly beganMs: number;
  /** The last append with deletions, or 0. Undefined once the job has failed. */
  number: number | undefined;
  onEnd(number: number | undefined): void;
}

export class ExpiredKeyDeleter {
  readonly #node: LocalParts;
  readonly #write: RunAndReplicateWrites;
  readonly #head = new KeyReadResultView();
  #jobs: Job[] = [];
  #timer: Timer | undefined;

  constructor(node: LocalParts, write: RunAndReplicateWrites) {
    this.#node = node;
    this.#write = write;
  }

  /**
   * Deletes everything in `found`. Then it calls `onEnd`, possibly at once, with the number of the append that the
   * command's reply must wait for, with 0, or with `undefined` if this node has stopped leading the partition.
   */
  deleteAll(partition: number, found: EngineKey[], onEnd: Job['onEnd']): void {
    this.#advance({ partition, found, beganMs: this.#node.ports.clock.monotonicMs(), number: 0, onEnd });
  }

  /** Deletes only the first slice, for a command whose reply cannot wait for further ones. */
  deleteSome(partition: number, found: EngineKey[]): void {
    this.#write(partition, () => this.#deleteSlice(found, false));
  }

  /** Ends the jobs of one partition, or of all. */
  abandon(partition?: number): void {
    const ended = this.#jobs.filter((job) => partition === undefined || job.partition === partition);
    this.#jobs = this.#jobs.filter((job) => !ended.includes(job));
    for (const job of ended) job.onEnd(undefined);
  }

  #advance(job: Job): void {
    const waitsForLocks = this.#node.ports.clock.monotonicMs() - job.beganMs < LOCK_WAIT_MS;
    const number = this.#write(job.partition, () => this.#deleteSlice(job.found, waitsForLocks));
    if (number !== 0) job.number = number;
    if (number === undefined || job.found.length === 0) return job.onEnd(job.number);
    this.#jobs.push(job);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#jobs.length === 0 || this.#timer !== undefined) return;
    this.#timer = this.#node.ports.clock.setTimer(SLICE_INTERVAL_MS, () => {
      this.#timer = undefined;
      const job = this.#jobs.shift();
      if (job !== undefined) this.#advance(job);
      this.#schedule();
    });
  }

  /** Removes the keys that it has finished from `found`. */
  #deleteSlice(found: EngineKey[], waitsForLocks: boolean): void {
    const { clock, engine, expirer, keyLocks } = this.#node;
    for (let left = SLICE_ITEMS, key = found.at(-1); left > 0 && key !== undefined; key = found.at(-1)) {
      const [current, maxCount] = [key, left];
      let count = 0;
      try {
        if (!(current instanceof ExpiredHashFields))
          engine.withLoaded(() => expirer.expireEvenIfLocked(current, clock.wallMs()));
        else if (waitsForLocks && keyLocks.all.some((lock) => !lock.isExclusive && lock.covers(current))) return;
        else count = engine.withLoaded(() => this.#deleteFields(current, maxCount));
      } catch (error) {
        // Reads must go on working on a full or damaged disk.
        if (!(error instanceof Refusal || error instanceof DamageError || error instanceof DiskError)) throw error;
      }
      if (count < maxCount) found.pop();
      left -= Math.max(count, 1);
    }
  }

  /** Returns the number of fields that it has dealt with, which is less than `maxCount` only if none is left. */
  #deleteFields(found: ExpiredHashFields, maxCount: number): number {
    const { clock, expirer, recordStore } = this.#node;
    // A transaction has locked the hash since the first slice, and deletes the fields that it finds expired itself.
    if (recordStore.slotLocks.isLocked(found)) return 0;
    const writes = recordStore.writeSet();
    if (!writes.read(found, this.#head) || this.#head.type !== HASH) {
      // The hash's last field may have expired meanwhile.
      expirer.expireEvenIfLocked(found, clock.wallMs());
      return 0;
    }
    // The head is live, so the field that expires last stays, and the record's expiry remains valid.
    const hash = new Hash(writes.collection(found, this.#head), found.cutoffMs);
    const count = found.deleteFrom(hash, maxCount);
    if (!hash.collection.isChanged) return count;
    recordStore.running.keepingRank(() => writes.apply());
    expirer.notify(found, 'hexpired');
    return count;
  }
}
