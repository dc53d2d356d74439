/** The interface between a server and routing: requests for the leader of some keys, and their outcomes. */
import type { ByteRange } from '@torc/base/byte-range';
import type { Level } from '@torc/base/consistency-level';
import type { QuorumRequirements } from '@torc/cluster/quorum/requirements';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { EngineKey } from '@torc/storage/key';
import type { ScriptSubcommand } from '@torc/wire/peer/script-messages';
import type { WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { WaitCondition } from '@torc/node/blocking/waiters';
import type { Keyspace } from '@torc/node/store/keyspace';
import type { KeyHashes } from './key-hashes.ts';
import type { RequestBatch } from './routing/request-chain.ts';
import type { RequestDelay } from './routing/request-delay.ts';
import type { RequestState } from './routing/request-state.ts';
import type { RejectedOutcome } from './outcome.ts';
import type { CrossSlotCommand } from './transactions/cross-slot-command.ts';

export { LEADER_PLACEMENT_POLICIES, type LeaderPlacementPolicy } from '@torc/cluster/balancing/leader-colocation';
export type { RequestId } from '@torc/cluster/replication/messages';

/**
 * - `command`: all keys are in the partition to which the request is routed.
 * - `cross-slot`: only the first key need be. Its leader runs a transaction (`docs/internals/transactions.md`).
 * - `transaction-step`: a message of such a transaction. It waits for no hint and no other request.
 */
export type RequestRole = 'command' | 'cross-slot' | 'transaction-step';

/** Ranges of slot ids (`SlotId`), each with its first and its last one. */
export type SlotRanges = readonly (readonly [number, number])[];

/**
 * - `left`: the client has given up waiting. Its commands must not start, and those in progress may be cancelled.
 * - `closed`: it has closed the connection without waiting. A command may still wait for `CLOSED_CLIENT_WAIT_MS`.
 * - `reset`: like `closed`, but no reply can reach it, so its reads are useless.
 */
export type ClientDeparture = 'left' | 'closed' | 'reset';

/** Published in `docs/reference/limits.md`. It covers redirects and ordinary contention, but not a failover. */
export const CLOSED_CLIENT_WAIT_MS = 500;

export const CLIENT_DEPARTED = 'the client closed the connection while the command was waiting; nothing was written';

export interface RequestCaller {
  /**
   * After setting it to `left`, call `RouterApi.onClientLeft`. The router sets that value itself when it drops a
   * request of a departed client, so that no later command of the pipeline runs without it.
   */
  departure: ClientDeparture | undefined;
}

/** Limits the time for which a request may be queued at its leader. */
export interface RequestBudget {
  readonly ms: number;
  /** Counts a rejection, and returns its outcome. */
  reject(): RejectedOutcome;
}

/**
 * Why a request is taken back from its leader (`routing/request-withdrawal.ts`):
 * - `left`, `closed`: see `ClientDeparture`.
 * - `over-budget`: it has waited at its leader for longer than its latency budget.
 * - `deferred`: it makes way for newer requests, and is sent again later (`ClientPatience`).
 */
export type WithdrawalReason = 'left' | 'closed' | 'over-budget' | 'deferred';

export interface RoutedRequestInit {
  /** The id of the hash range that contains all of the command's keys. See `RouterApi.rangeIdAt`. */
  readonly rangeId: number;
  /** The encoded command, which only the leader decodes. A read with an empty body only confirms leadership. */
  readonly body: Uint8Array;
  readonly writes: boolean;
  readonly level: Level;
  /** The id of the connection that sent the command, for client-side caching. Default: 0, for none. */
  readonly client?: number;
  /** Default: `command`. */
  readonly role?: RequestRole;
  /** Without one, the request is never withdrawn. */
  readonly caller?: RequestCaller | undefined;
  /** Needs a `caller`. The request must be the whole command, because a rejected command has no effect. */
  readonly budget?: RequestBudget | undefined;
}

/** The progress of a request that is served from replicas and hinted writes instead of by the partition's leader. */
export interface LeaderlessRequestProgress {
  readonly hasWritten: boolean;
  advance(nowMs: number): void;
  fetched(node: number, records: Uint8Array | undefined): void;
  lost(node: number): void;
  close(): void;
}

/**
 * A client's command on the coordinator, from its arrival until its outcome. The same object is queued, encoded and
 * retried, so forwarding allocates little else. Only the router may change the mutable fields.
 */
export abstract class RoutedRequest implements RoutedRequestInit {
  readonly rangeId: number;
  readonly body: Uint8Array;
  readonly writes: boolean;
  readonly level: Level;
  readonly client: number;
  readonly caller: RequestCaller | undefined;
  readonly budget: RequestBudget | undefined;

  /** It becomes `cross-slot` if the leader finds that a script or a pattern leaves its slot. */
  role: RequestRole;
  state: RequestState = 'ready';
  /** Sequence number. Together with the node and its boot, it forms the request id. */
  count = 0;
  /** The partition of the command's keys. It is updated when partitions split. */
  partition = 0;
  /** The replicas that the consistency level requires. */
  demand: QuorumRequirements = NO_DEMAND;
  /** The request is not sent until this node's hints up to this serial number have reached the leader. */
  afterHint = 0;
  /** False once the request is known to require a leader. */
  mayRunLeaderless = false;
  /** Present from the state `leaderless` on. */
  leaderless: LeaderlessRequestProgress | undefined = undefined;
  delay: RequestDelay | undefined = undefined;

  /** Deadline on the monotonic clock. Only `renewDeadline` changes it. */
  deadlineMs: number;
  /** The time that the request has left after it has made progress. */
  timeoutMs = 0;
  /** The time at which the request arrived, or at which its predecessor in the chain succeeded. */
  waitingSinceMs = 0;

  /** The node that has the request in the states `sent` and `answered`, or had it when it ended. */
  at: number | undefined = undefined;
  attempt = 0;
  /** The receiver must start the attempt within `withinMs` after `sentMs`. */
  sentMs = 0;
  withinMs = 0;
  /** The number of the attempt among all commands that were sent to its receiver. */
  place = 0;
  /** See `ForwardedCommand.gap`. */
  gap = 0;
  /** Whether a leader may already have executed an earlier attempt. */
  isRetry = false;
  /** See `ForwardedCommand.firstSentStamp`. */
  firstSentStamp = 0;

  /**
   * The neighbours in the request's chain (`routing/request-chain.ts`). To make the request take effect directly after
   * another, the caller sets `previous` just before `run`. That request must be pending, or be in its `onEnd`: this one
   * then takes its place.
   */
  previous: RoutedRequest | undefined = undefined;
  next: RoutedRequest | undefined = undefined;
  /** The keys that the request uses, or `undefined` if they are unknown. The caller sets them before `run`. */
  keys: KeyHashes | undefined = undefined;
  batch: RequestBatch | undefined = undefined;

  constructor(init: RoutedRequestInit, deadlineMs: number) {
    const { rangeId, body, writes, level, client = 0, role = 'command', caller, budget } = init;
    this.rangeId = rangeId;
    this.body = body;
    this.writes = writes;
    this.level = level;
    this.client = client;
    this.caller = caller;
    this.budget = budget;
    this.role = role;
    this.deadlineMs = deadlineMs;
  }

  get isFinished(): boolean {
    return this.state === 'ended';
  }

  get hintedSlots(): SlotRanges | undefined {
    return this.delay?.hintedSlots;
  }

  get mayHaveWritten(): boolean {
    return this.writes && (this.isRetry || this.at !== undefined || this.leaderless?.hasWritten === true);
  }

  /** Receives the request's outcome. Called exactly once, unless the node is shutting down. */
  abstract onEnd(outcome: RequestOutcome): void;
}

const NO_DEMAND: QuorumRequirements = { beyond: [], disks: 0, leaderless: undefined };

/** A request that passes its outcome to a callback. */
export class RoutedRequestWithCallback extends RoutedRequest {
  readonly #callback: (outcome: RequestOutcome) => void;

  constructor(head: RoutedRequestInit, deadlineMs: number, callback: (outcome: RequestOutcome) => void) {
    super(head, deadlineMs);
    this.#callback = callback;
  }

  onEnd(outcome: RequestOutcome): void {
    this.#callback(outcome);
  }
}

/**
 * Whether the request asks how many replicas have the partition's last change, as `WAIT` does. Such a request has an
 * empty body, and its consistency level is the wanted number of replicas. The leader waits for that many replicas, then
 * replies with the actual count in one byte.
 */
export function isReplicaCountQuery({ body, level }: Pick<RoutedRequestInit, 'body' | 'level'>): boolean {
  return typeof level === 'number' && body.length === 0;
}

/** Whether a request counts in the statistics of commands. */
export function isClientCommand({ body, role }: Pick<RoutedRequestInit, 'body' | 'role'>): boolean {
  return body.length > 0 && role !== 'transaction-step';
}

/**
 * The outcome of a request:
 *
 * - `answered`: the command ran, and its writes are on at least `disks` disks.
 * - `done`: the command ran once and is committed, but its reply was lost in a failover.
 * - `unknown`: the command may or may not have run.
 * - `rejected`: the command did not run.
 */
export type RequestOutcome =
  | {
      readonly outcome: 'answered';
      readonly reply: ByteRange;
      readonly disks: number;
      /** Whether the command was served without the leader. */
      readonly mayBeStale?: boolean;
      /** The hash ranges that a command across slots has changed. */
      readonly writtenRangeIds?: readonly number[];
    }
  | { readonly outcome: 'done'; readonly disks: number }
  | { readonly outcome: 'unknown'; readonly text: string }
  | RejectedOutcome;

export function unknownOutcome(why: string): RequestOutcome {
  return { outcome: 'unknown', text: `${why}; the write may have been applied, or may still be applied` };
}

export interface CommandResult {
  readonly reply: ByteRange;
  /** The monotonic time at which the command finished. */
  readonly endedMs: number;
  /** The log batch that must be committed before the reply is sent, or 0. It may be committed already. */
  readonly pendingBatch: number;
  /**
   * Set for a command whose reply reports which nodes hold its data. It builds that reply from the nodes' ids, once
   * they are known.
   */
  readonly heldBy?: ((nodes: readonly number[]) => ByteRange) | undefined;
  /**
   * Whether the node that forwarded this write can reconstruct its reply. If so, the leader need not keep the reply for
   * a retry after a failover.
   */
  readonly isReplyDerivable: boolean;
  readonly ranScript: boolean;
  /** Whether the command has not run, and its reply asks the sender for a new request. */
  readonly wantsResend: boolean;
  /** Whether the reply is kept for a retry even if it is long, as after a script or a change of a collection. */
  readonly keepsLongReply: boolean;
}

export interface DeclaredKeys {
  readonly keys: readonly EngineKey[];
  /** False if the command may use further keys, as a script may. */
  readonly areAll: boolean;
}

/** Executes commands on this node's records. Implemented by the server. */
export interface CommandRunner {
  /**
   * Runs a whole command synchronously. If the result is a `WaitingCommand`, nothing was done. When that resumes, call
   * this method again, and pass it as `waiting`.
   *
   * `partition` is the partition that the command was routed to. `nowMs` is a recent reading of the monotonic clock,
   * used as the command's start time. `keyspace` is given for a command that runs without the leader, and is used
   * instead of the node's own keyspace. A string says why the command must be returned to its sender.
   */
  run(
    body: Uint8Array,
    partition: number,
    nowMs: number,
    keyspace?: Keyspace,
    waiting?: WaitingCommand,
  ): CommandResult | WaitingCommand | 'cross-slot' | 'in-doubt';
  /** Decodes a command across slots. Returns `undefined` if `run` can answer it, because it is invalid or misrouted. */
  crossSlotCommand(body: Uint8Array, partition: number, id: RequestId): CrossSlotCommand | undefined;
  /** Starts to load the keys of a command that will be sent again soon. */
  preload(body: Uint8Array): void;
  /**
   * Returns the keys of a command that may run without the leader: a read, or a write that does not depend on the
   * current value. Returns `undefined` for any other command.
   */
  hintableKeys(body: Uint8Array): readonly EngineKey[] | undefined;
  /** Returns `undefined` if the command names no keys or very many, or covers a whole database. */
  declaredKeys(body: Uint8Array): DeclaredKeys | undefined;
  /** Whether `hintableKeys` would return keys. It does not list them, which takes long if there are many. */
  isHintable(body: Uint8Array): boolean;
  /** Returns the condition for which a blocking command waits. Throws a `CodecError` for any other body. */
  interestOf(body: Uint8Array): WaitCondition;
  /** Repeats a SCRIPT subcommand that a peer has received. Returns whether a running script was killed. */
  manageScripts(action: ScriptSubcommand, source: Uint8Array): boolean;
}

/** The fast path, on which a command runs directly on its client's connection, without being routed. */
export interface LocalCommandFastPathApi {
  /**
   * Whether the command most recently passed to `begin` is a read from the local replica, which need not be the leader.
   * The reply to such a read does not wait for a commit.
   */
  readonly readsLocalReplica: boolean;
  /**
   * Whether a command on a key at this ring position may run locally now. If so, call `end` or `cancel` in the same
   * event-loop turn.
   */
  begin(db: number, position: number, writes: boolean, level: Level): boolean;
  /**
   * Finishes a command that was started with `begin`. Its reply may be sent once its log batch is committed.
   *
   * Returns false if the command changed nothing, and a majority must first confirm that this node is still the leader.
   * `askedMs` is a reading of the monotonic clock, taken at any point after the command arrived.
   */
  end(askedMs: number): boolean;
  /** Abandons a command that did nothing because a key must be loaded from disk first. */
  cancel(): void;
}

/** Stores a blind write of one key as a hint, directly from its client's connection. */
export interface DirectHintWriterApi {
  /**
   * Returns the keyspace in which the write must run, or `undefined` if it must be routed. After running it, call `end`
   * in the same event-loop turn. `key` must not change until then. `own` is the keyspace of this node's records.
   */
  begin(key: EngineKey, level: Level, own: Keyspace): Keyspace | undefined;
  /**
   * Returns true if the write is in the open log batch, and can be acknowledged once that is durable. Otherwise the
   * command has had no effect.
   */
  end(): boolean;
}

/** Whether a partition number, or the id of a hash range, stands for a whole unsharded database. */
export { isUnsharded } from '@torc/cluster/ring/partition-number';

/** The router's interface for servers. */
export interface RouterApi {
  /**
   * Returns the partition that contains a ring position of database `db`, or `undefined` if there is no such database.
   */
  partitionAt(db: number, position: number): number | undefined;
  /**
   * Returns the id of the hash range that contains a ring position of database `db`. The range is small enough that all
   * its keys stay in one partition when the pending splits take place. Returns `undefined` if there is no such
   * database, or if it is closed because its layout is changing.
   */
  rangeIdAt(db: number, position: number): number | undefined;
  /** Whether a command that was routed to this partition may use the database. See `Partitions.admits`. */
  admits(partition: number, db: number): boolean;
  /**
   * Returns a promise if the database is paused because a layout is about to change. A client's command should await it
   * before it calls `rangeIdAt`.
   */
  pauseOf(db: number): Promise<undefined> | undefined;
  /** Whether this node may serve commands of the database at this level without a leader. */
  mayRunWithoutLeader(db: number, level: Level): boolean;
  /** Sends a request to its partition's leader. The request may complete before this call returns. */
  run(request: RoutedRequest): void;
  /** Withdraws the requests of all callers that have left, at the end of this event-loop turn. */
  onClientLeft(): void;
  /**
   * Whether a client whose oldest pending request is `oldest` should start no other, because the node has as many in
   * progress as the ring can complete in good time. Stalled requests count only against the clients that have one.
   */
  isSaturatedFor(oldest: RoutedRequest | undefined): boolean;
  /** Whether a request that follows this pending one now would travel with it, and not wait for its outcome. */
  mayFollow(request: RoutedRequest): boolean;
  /**
   * The node that temporarily leads as many partitions as possible because nearly all clients connect to it, if any.
   */
  readonly colocatedAt?: number | undefined;
  readonly local: LocalCommandFastPathApi;
  readonly directHints: DirectHintWriterApi;
  /** The numeric node id of the partition's last known leader. */
  leaderOf(partition: number): number | undefined;
}
