/**
 * A simulated node: the production replication protocol, a store, its own clock, and the commands that await replies.
 */
import { decodeReplicationMessage, encodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import { byteRangeOfRecordChanges } from '@torc/cluster/replication/changes';
import { type RetriedRequestStatus, type PartitionStateAtStartup, Leadership } from '@torc/cluster/leadership';
import { LEADER_OPTIONS, type LeaderOptions } from '@torc/cluster/replication/protocol-context';
import type { RequestId, Message } from '@torc/cluster/replication/messages';
import type { ReplicationNoticeToLocalNode, OutgoingMessage } from '@torc/cluster/replication/outbox';
import { RESTORED_REPLICA_STATE, type ReplicaConfiguration } from '@torc/cluster/replication/replica';
import { NO_TERM } from '@torc/cluster/replication/term';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Reply, Request } from '../checkers/history.ts';
import type { SimReplicaStore } from './replica-store.ts';
import { InMemoryStore } from './in-memory-store.ts';

export interface ReplicationNodeOptions {
  readonly node: number;
  /** The node's storage. Default: an in-memory `InMemoryStore`. */
  readonly store?: SimReplicaStore | undefined;
  readonly probe: TestInstrumentationProbe;
  /** The speed of this node's clock relative to simulated time. `offsetMs` is the clock's constant offset. */
  readonly rate: number;
  readonly offsetMs: number;
  readonly options?: Partial<LeaderOptions>;
  /** Whether the node starts with data written by a release from before partitions had leaders. */
  readonly isOld?: boolean;
  /** Maps each key to the timestamp of its newest tombstone that any node has purged. */
  readonly deleted?: Map<string, number>;
}

/** A forwarded request. Every retry has the same id. */
export interface ForwardedCommand {
  readonly operation: number;
  readonly partition: number;
  readonly key: string;
  readonly request: Request;
  readonly isStrict: boolean;
  readonly name: RequestId;
  readonly firstSent: number;
}

export interface CompletedCommand {
  readonly operation: number;
  /** Undefined if the outcome is unknown. */
  readonly reply: Reply | undefined;
}

export class ReplicationNode {
  readonly node: number;
  pausedUntilMs = 0;
  store: SimReplicaStore;
  leadership: Leadership;
  readonly #parts: ReplicationNodeOptions;
  readonly #waiting = new Map<number, CompletedCommand>();
  #ended: CompletedCommand[] = [];
  /**
   * Outgoing messages that were collected early, because the store wrote a batch before the end of the event-loop turn.
   */
  #outgoing: OutgoingMessage[] = [];
  /**
   * The last logical timestamp that this node issued or saw. A simulated crash does not reset it. This models a real
   * node, which stores an upper bound for its timestamps on disk.
   */
  #stamp = 0;
  #boot = 0;
  #isOld: boolean;
  #atMs = 0;
  #tokens = 0;

  constructor(parts: ReplicationNodeOptions, atMs: number) {
    this.node = parts.node;
    this.store = parts.store ?? new InMemoryStore(parts.node, parts.deleted);
    this.#parts = parts;
    this.#isOld = parts.isOld === true;
    this.leadership = this.#start(atMs);
  }

  ownMs(atMs: number): number {
    this.#atMs = atMs;
    return atMs * this.#parts.rate + this.#parts.offsetMs;
  }

  /**
   * Restarts the node. Unsynced writes are lost, and pending commands get no reply. With `isLost`, the whole disk is
   * lost.
   */
  restart(atMs: number, isLost: boolean): Promise<void> | undefined {
    const next = this.store.next(isLost);
    if (isLost) this.#isOld = false;
    if (next instanceof Promise) return next.then((store) => this.#restarted(store, atMs));
    this.#restarted(next, atMs);
    return undefined;
  }

  #restarted(store: SimReplicaStore, atMs: number): void {
    this.store = store;
    this.#waiting.clear();
    this.leadership = this.#start(atMs);
  }

  place(partition: number, placement: ReplicaConfiguration, isNew: boolean, atMs: number): void {
    const counts = placement.replicas.some((replica) => replica.node === this.node && replica.counts);
    const found = isNew ? 'new' : this.#found(partition, counts);
    this.leadership.place(partition, placement, found, this.ownMs(atMs));
  }

  /**
   * Returns the replication state stored for a partition. `counts` says whether this node is a voting replica.
   *
   * Older releases had no partition leaders, and stored no replication state. If a voting replica has only data from
   * such a release, this returns a placeholder state that marks the data as legacy.
   */
  #found(partition: number, counts: boolean): PartitionStateAtStartup | undefined {
    const unmarked = { mark: { promised: NO_TERM, copy: RESTORED_REPLICA_STATE }, backlog: [] };
    const found = this.store.found(partition) ?? (this.#isOld && counts ? unmarked : undefined);
    return found?.mark.copy.state === 'old' ? { ...found, base: this.store.baseOf(partition) } : found;
  }

  /** Returns a logical timestamp greater than all that this node has issued or seen. */
  readonly stamp = (): number => {
    // The low four bits hold the node id, which makes timestamps unique across nodes.
    this.#stamp = (Math.floor(this.#stamp / 16) + 1) * 16 + this.node;
    return this.#stamp;
  };

  observe(stamp: number): void {
    this.#stamp = Math.max(this.#stamp, stamp);
  }

  /**
   * Runs a command at this node as leader. The reply is sent later, once the replication protocol allows it. `isAgain`
   * is true if the command is a retry.
   */
  run(forwarded: ForwardedCommand, isAgain: boolean, atMs: number): void {
    const { partition, key, request, operation, name, firstSent } = forwarded;
    const { leadership, store } = this;
    this.observe(firstSent);
    const before = store.versionOf(partition, key)?.[0] ?? undefined;
    if (!leadership.canRun(partition)) return;
    if (isAgain && request.kind !== 'read') {
      const earlier = leadership.lookUpRetry(partition, name, firstSent);
      if (earlier.was !== 'new') return this.#answerRetry(forwarded, earlier);
    }
    const value = valueAfter(request, before);
    if (value === undefined) return this.#read(forwarded, replyOf(request, before), atMs);
    const replaced = store.versionOf(partition, key)?.[1] ?? 0;
    this.observe(replaced);
    // A write normally keeps the timestamp that it got when it was first sent. If the stored version is at least as
    // new, give the write a fresh timestamp, so that it supersedes that version.
    const stamp = firstSent > replaced ? firstSent : this.stamp();
    const changes = store.write(partition, key, [value.written ?? null, stamp]);
    const reply = replyOf(request, before);
    const number = leadership.wrote(
      partition,
      byteRangeOfRecordChanges(changes),
      name,
      isPlain(request) ? undefined : bytesOf(reply),
    );
    store.touched.set(`${partition}/${key}`, number);
    leadership.whenWritten(partition, number, this.#token({ operation, reply }));
  }

  /**
   * Stores a write or delete for hinted handoff. `disks` is the number of disks that must hold a copy. A leader may
   * already have executed the same command, if that leader's reply was lost.
   */
  keepHint(forwarded: ForwardedCommand, disks: number, others: readonly number[]): void {
    const { partition, key, request, operation, name, firstSent } = forwarded;
    const written = valueAfter(request, 'anything')?.written ?? null;
    const token = this.#token({ operation, reply: { outcome: 'unknown' } });
    const changes = this.store.recordOf(partition, key, [written, firstSent]);
    const hint = { id: name, partition, stamp: firstSent, changes };
    this.leadership.keepHint(hint, disks, others, token);
  }

  /**
   * Returns the newest timestamp of a key that this node could have seen. This is the maximum over the key's stored
   * record, its writes held for hinted handoff, and its purged tombstones.
   */
  newest(partition: number, key: string): number {
    const hinted = this.leadership.hints
      .of(partition)
      .map(({ changes }) => this.store.stampIn(partition, changes, key));
    const deleted = this.#parts.deleted?.get(`${partition}/${key}`) ?? 0;
    return Math.max(this.store.versionOf(partition, key)?.[1] ?? 0, deleted, ...hinted);
  }

  /**
   * Answers a retry of a request that has already run. An unconditional write simply gets a success reply. Other
   * commands get the reply that was saved when they first ran.
   */
  #answerRetry(
    { operation, partition, request }: ForwardedCommand,
    { was, number, reply: kept }: RetriedRequestStatus,
  ): void {
    const reply = isPlain(request) ? APPLIED : replyIn(kept);
    if (was !== 'done' || reply === undefined) this.#ended.push({ operation, reply: undefined });
    else this.leadership.whenWritten(partition, number, this.#token({ operation, reply }));
    if (was === 'done') this.#parts.probe.reached(reply === undefined ? 'replies lost' : 'replies kept');
  }

  #read({ operation, partition, key, isStrict }: ForwardedCommand, reply: Reply, atMs: number): void {
    const number = this.store.touched.get(`${partition}/${key}`) ?? 0;
    this.leadership.whenRead(partition, number, this.#token({ operation, reply }), isStrict, this.ownMs(atMs));
  }

  #token(ended: CompletedCommand): number {
    this.#tokens += 1;
    this.#waiting.set(this.#tokens, ended);
    return this.#tokens;
  }

  receive(from: number, message: Message, atMs: number): void {
    if (message.type === 'append') this.observe(message.stamp);
    this.leadership.receive(from, message, this.ownMs(atMs));
  }

  tick(atMs: number): void {
    this.leadership.tick(this.ownMs(atMs));
    this.store.tick?.(this.leadership.maintenance, this.ownMs(atMs));
  }

  sync(atMs: number): void {
    this.leadership.durable(this.store.sync(), this.ownMs(atMs));
  }

  /**
   * Ends the simulated event-loop turn. Returns the turn's output: messages for other nodes, the replication protocol's
   * notifications (such as commits), and the commands that finished.
   */
  flush(atMs: number): {
    readonly sent: OutgoingMessage[];
    readonly notices: readonly ReplicationNoticeToLocalNode[];
    readonly ended: CompletedCommand[];
  } {
    this.leadership.flush(this.ownMs(atMs));
    const sent = [...this.#outgoing.splice(0), ...this.leadership.takeMessages()];
    const notices = this.leadership.takeNotices();
    for (const notice of notices) {
      if (notice.type === 'committed') this.#end(notice.token);
    }
    const ended = this.#ended;
    this.#ended = [];
    return { sent, notices, ended };
  }

  #end(token: number): void {
    const ended = this.#waiting.get(token);
    this.#waiting.delete(token);
    if (ended !== undefined) this.#ended.push(ended);
  }

  #start(atMs: number): Leadership {
    this.#boot += 1;
    const { node, options, probe } = this.#parts;
    const nowMs = this.ownMs(atMs);
    const parts = {
      node,
      boot: this.#boot,
      store: this.store,
      options: { ...LEADER_OPTIONS, ...options },
      probe,
      stamp: this.stamp,
      nowMs,
    };
    const leadership = new Leadership(parts, this.store.hints);
    // Before the store writes a batch, have the replication protocol add its own state to that batch. The state is then
    // persisted atomically with the data changes that it describes. Messages produced at that point are held in
    // `#outgoing` until the end of the event-loop turn.
    this.#outgoing = [];
    this.store.beforeBatch?.(() => {
      leadership.flush(this.ownMs(this.#atMs));
      // Copy the outgoing messages. They point into the log buffer, which the next log entry overwrites. A real node
      // needs no copy because it sends them immediately.
      for (const { to, message } of leadership.takeMessages()) {
        this.#outgoing.push({ to, message: decodeReplicationMessage(encodeReplicationMessage(message)) });
      }
    });
    return leadership;
  }
}

const APPLIED: Reply = { outcome: 'applied' };

function isPlain({ kind }: Request): boolean {
  return kind === 'write' || kind === 'delete';
}

function bytesOf(reply: Reply): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(reply));
}

function replyIn(kept: Uint8Array): Reply | undefined {
  return kept.length === 0 ? undefined : (JSON.parse(new TextDecoder().decode(kept)) as Reply);
}

/** Returns the value that a request writes, or undefined if it changes nothing. */
function valueAfter(request: Request, before: string | undefined): { written: string | undefined } | undefined {
  if (request.kind === 'read') return undefined;
  if (request.kind === 'delete') return before === undefined ? undefined : { written: undefined };
  if (request.kind === 'compare-and-set' && before !== request.expected) return undefined;
  return { written: request.value };
}

function replyOf(request: Request, before: string | undefined): Reply {
  if (request.kind === 'compare-and-set' && before !== request.expected) {
    return { outcome: 'rejected', conditionFailed: true };
  }
  const returns = request.kind === 'read' || request.kind === 'read-modify-write';
  return returns ? { outcome: 'applied', returned: before } : { outcome: 'applied' };
}
