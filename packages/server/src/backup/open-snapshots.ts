/**
 * The snapshots that backups and exports are reading. A snapshot pins tables and memtables, and its client may be
 * connected to another member, so it is freed on request, or when it has been idle for too long.
 */
import { BufferPool } from '@torc/base/buffer-pool';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { CommandAborted } from '@torc/commands/errors';
import { memberOf } from '@torc/control/member';
import { BACKUP_IDLE_TIMEOUT_MS, HeldSnapshots, type PinnedShare } from '@torc/ring/backup/held-snapshots';
import type { TorcNode } from '@torc/node/node';
import type { EngineKey } from '@torc/storage/key';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { BACKUP_BATCH_BYTES } from './batch.ts';
import { HASH_RING_POSITION_COUNT } from './digest-list.ts';
import { BatchReader } from './batch-reader.ts';
import { type BackupPartition, shareContains } from './backup-partition.ts';

/** This limit is published in `docs/reference/limits.md`. */
export const MAX_OPEN_BACKUP_SNAPSHOTS = 32;

const SPARE_BATCHES = 8;

/** The error with which a node asks a backup or a restore to repeat its current partition. */
export const TRY_AGAIN_ERROR_CODE = 'TRYAGAIN';

/**
 * The reply to a request for the snapshot of a single partition, if that could have half of a command. The reply of
 * release 0.6 only begins with this text.
 */
export const NEEDS_JOINT_SNAPSHOT_ERROR = 'ERR this ring runs commands across slots';

export const SNAPSHOT_GONE_ERROR = 'TRYAGAIN the snapshot has expired, or its partition has moved';

const TOO_MANY_ERROR = 'TRYAGAIN too many backups are running';

interface Batch {
  /** Frees the batch's memory. */
  release(): void;
}

type Batches = AsyncGenerator<Batch, void, void>;

/** Divides the keys of a snapshot into batches. Default: as the entries of a backup. */
export type ReadShare = (pinned: Pick<PinnedShare, 'share' | 'snapshot'>) => Batches;

export class OpenSnapshots {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  readonly #open = new Map<string, OpenSnapshot>();
  readonly #pool = new BufferPool(SPARE_BATCHES * BACKUP_BATCH_BYTES);
  readonly #heldAlone: HeldSnapshots;
  #isStopped = false;

  constructor(node: TorcNode, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
    this.#heldAlone = new HeldSnapshots(clock);
  }

  /** This node's parts of joint snapshots. On a standalone node, each part is a whole snapshot. */
  get held(): HeldSnapshots {
    return memberOf(this.#node)?.transactions.heldSnapshots ?? this.#heldAlone;
  }

  get count(): number {
    return this.#open.size + this.held.count;
  }

  has(id: string): boolean {
    return this.#open.has(id);
  }

  /** Takes a snapshot, which may include writes that are not committed yet. `id` must never be used again. */
  open(id: string, share: BackupPartition, read?: ReadShare): void {
    this.#makeRoom();
    this.#node.turnBudget.markAsBackground();
    const snapshot = this.#node.engine.snapshots.take();
    this.#add(id, { share, snapshot, takenMs: this.#node.wallMs(), release: () => snapshot.close() }, read);
  }

  /** Takes a snapshot of a standalone node, which is then used like a part of a joint snapshot. */
  hold(id: string, share: BackupPartition): void {
    this.#makeRoom();
    if (!this.held.makeRoom()) throw new CommandAborted(TOO_MANY_ERROR);
    this.#node.turnBudget.markAsBackground();
    this.held.add(id, this.#node.engine.snapshots.take(), [share]);
  }

  /** Like `openJoint`, for some keys of this node's shares. See `BatchReader.changes`. */
  openChanges(id: string, jointId: string, earlierId: string, keys: readonly EngineKey[]): void {
    const places = keys.map(({ bucket, position }) => bucket * HASH_RING_POSITION_COUNT + position);
    if (places.some((place, at) => place < (places[at - 1] ?? 0)))
      throw new CommandAborted('ERR the keys must ascend by database and ring position');
    this.#makeRoom();
    const pinned = this.held.pinAll(jointId);
    if (pinned === undefined) throw new CommandAborted(SNAPSHOT_GONE_ERROR);
    if (!keys.every(({ bucket, position }) => pinned.shares.some((share) => shareContains(share, bucket, position)))) {
      pinned.release();
      throw new CommandAborted('ERR a key is not in this part of the snapshot');
    }
    const earlier = this.held.pinAll(earlierId);
    this.#register(id, new BatchReader(this.#node, pinned, this.#pool).changes(keys, earlier), () => {
      pinned.release();
      earlier?.release();
    });
  }

  /** Like `open`, for the share of a joint snapshot that contains a position of a database. */
  openJoint(id: string, jointId: string, { bucket, position }: EngineKey, read?: ReadShare): BackupPartition {
    this.#makeRoom();
    const pinned = this.held.pin(jointId, bucket, position);
    if (pinned === undefined) throw new CommandAborted(SNAPSHOT_GONE_ERROR);
    this.#add(id, pinned, read);
    return pinned.share;
  }

  /**
   * Returns the batch with this number, which must be that of the previous call or the next one. `kind` is the class of
   * the batches for which the snapshot must have been opened.
   */
  async batch<Kind extends Batch>(id: string, number: number, kind: new (...args: never[]) => Kind): Promise<Kind> {
    const snapshot = this.#open.get(id);
    const reading = snapshot?.batch(number);
    if (snapshot !== undefined && reading !== undefined) this.#restartIdleTimer(id, snapshot);
    const batch = await reading;
    if (!(batch instanceof kind)) throw new CommandAborted(SNAPSHOT_GONE_ERROR);
    return batch;
  }

  /**
   * Lets a connection reuse its large reply buffer until the snapshot is freed. A new array for every reply would cost
   * a full garbage collection every few dozen batches.
   */
  retainReplyBuffer(id: string, reply: ReplyBuffer): void {
    this.#open.get(id)?.retainReplyBuffer(reply);
  }

  close(id: string): void {
    this.#open.get(id)?.close();
    this.#open.delete(id);
  }

  /** Frees all snapshots. Peers may still forward commands, so further ones are rejected. */
  stop(): void {
    this.#isStopped = true;
    for (const id of this.#open.keys()) this.close(id);
    this.#heldAlone.freeAll();
  }

  #makeRoom(): void {
    if (this.#isStopped) throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} the node is stopping`);
    if (this.#open.size >= MAX_OPEN_BACKUP_SNAPSHOTS) this.#closeOldestUnread();
  }

  #add(id: string, pinned: PinnedShare, read: ReadShare | undefined): void {
    const batches = read?.(pinned) ?? new BatchReader(this.#node, pinned, this.#pool).batches(pinned.share);
    this.#register(id, batches, () => pinned.release());
  }

  #register(id: string, batches: Batches, unpin: () => void): void {
    const snapshot = new OpenSnapshot(this.#node, unpin, batches);
    this.#open.set(id, snapshot);
    this.#restartIdleTimer(id, snapshot);
  }

  /** If the reply to OPEN or SHARE is lost, no client learns the id by which to free a snapshot. */
  #closeOldestUnread(): void {
    const [id] = [...this.#open].find(([, snapshot]) => snapshot.isUnread) ?? [];
    if (id === undefined) throw new CommandAborted(TOO_MANY_ERROR);
    this.close(id);
  }

  #restartIdleTimer(id: string, snapshot: OpenSnapshot): void {
    snapshot.timer?.cancel();
    snapshot.timer = this.#clock.setTimer(BACKUP_IDLE_TIMEOUT_MS, () => this.close(id));
  }
}

/** Reads one batch ahead of its client, and keeps the current one for repeated requests. */
class OpenSnapshot {
  timer: Timer | undefined;
  readonly #node: TorcNode;
  readonly #unpin: () => void;
  readonly #batches: Batches;
  #number = -1;
  #current: Promise<Batch> | undefined;
  #next: Promise<Batch> | undefined;
  /** The buffer of the connection that last asked for entries. */
  #reply: ReplyBuffer | undefined;

  constructor(node: TorcNode, unpin: () => void, batches: Batches) {
    this.#node = node;
    this.#unpin = unpin;
    this.#batches = batches;
  }

  get isUnread(): boolean {
    return this.#current === undefined;
  }

  batch(number: number): Promise<Batch> | undefined {
    this.#node.turnBudget.markAsBackground();
    if (number === this.#number + 1) {
      this.#number = number;
      release(this.#current);
      this.#current = this.#next ?? this.#read();
      this.#next = this.#read();
    }
    return number === this.#number ? this.#current : undefined;
  }

  retainReplyBuffer(reply: ReplyBuffer): void {
    if (reply !== this.#reply) this.#reply?.releaseCapacity();
    this.#reply = reply;
    reply.retainCapacity(2 * BACKUP_BATCH_BYTES);
  }

  /** The snapshot stays pinned until a read that is under way has ended. */
  close(): void {
    this.#node.turnBudget.markAsBackground();
    this.timer?.cancel();
    this.#reply?.releaseCapacity();
    release(this.#current);
    release(this.#next);
    void this.#node.whileOpen(Promise.allSettled([this.#next]).then(this.#unpin));
  }

  /** `whileOpen` also observes a failure, so a batch that is never requested causes no unhandled rejection. */
  #read(): Promise<Batch> {
    const read = this.#batches.next().then(({ done, value }) => {
      if (done === true) throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} the snapshot has no further batch`);
      return value;
    });
    return this.#node.whileOpen(read);
  }
}

/** A batch that could not be read has nothing to release, and its error goes to the request for it. */
function release(batch: Promise<Batch> | undefined): void {
  void Promise.allSettled([batch?.then((read) => read.release())]);
}
