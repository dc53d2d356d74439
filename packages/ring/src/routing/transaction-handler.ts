/** The interface between routing and the protocol for commands across slots, which `../transactions` implements. */
import type { CommandRunner, RequestId, RequestOutcome, RoutedRequest } from '../request.ts';
import type { WithdrawalScope } from './command-codec.ts';
import type { ForwardedRequest } from './forwarded-request.ts';

export type OutcomeListener = (request: RoutedRequest, outcome: RequestOutcome) => void;

export interface TransactionHandler {
  /** Whether this node leads a slot of the database that has, or may have, an intent or a commit record. */
  hasRecordsOf(db: number): boolean;
  /** Serves a `transaction-step` as the leader. Returns a promise if it must be served again after a wait. */
  serveStep(request: ForwardedRequest): Promise<unknown> | undefined;
  /**
   * Lets a retry of a `cross-slot` command wait for an attempt that is still running or being resolved. Returns false
   * if there is none, and a promise if the request must be examined again later.
   */
  joinEarlierAttempt(request: ForwardedRequest): boolean | Promise<unknown>;
  /** Runs a `cross-slot` command, and answers it later. Returns false if it must run as an ordinary command. */
  start(request: ForwardedRequest): boolean;
  /** Ends a `cross-slot` command at its sender's request, if it runs here and the scope covers it. */
  withdraw(id: RequestId, scope: WithdrawalScope): void;
  /** On the client's node, converts the outcome of a `cross-slot` command into an ordinary one. */
  finish(request: RoutedRequest, outcome: RequestOutcome, onEnd: OutcomeListener): void;
  /** Called from within the replication protocol, at the moment at which this node may run a partition's commands. */
  onElected(partition: number): void;
  /** Follows `onElected` at the end of the event-loop turn. */
  onTermStart(partition: number): void;
  onTermEnd(isAffected: (partition: number) => boolean): void;
}

/**
 * - `now`: the reply waits for nothing.
 * - `leased`: the partition's last entry is committed, and this node has the lease or has confirmed its leadership.
 * - `confirmed`: the same, but only a majority's acknowledgement of a later append counts.
 */
export type ReplyCondition = 'now' | 'leased' | 'confirmed';

/** The operations of `LeaderExecutor` that transactions use. */
export interface TransactionExecutor {
  /** Whether a step of a batch would be admitted as a request of its own. */
  mayServe(part: ForwardedRequest): boolean;
  writeAside(partition: number, work: () => void): boolean;
  /** Like `writeAside`, and logs the request's id and its reply with the writes. It does not answer the request. */
  writeForRequest(request: ForwardedRequest, reply: Uint8Array, work: () => void): void;
  /** Sends `request.reply`. A write that waits also waits for the replicas that its level requires. */
  answerWhen(request: ForwardedRequest, condition: ReplyCondition): void;
}

export interface TransactionHandlerDeps {
  readonly executor: TransactionExecutor;
  readonly run: (request: RoutedRequest) => void;
  /** See `PartitionRoutingTable.to`. */
  readonly destinationOf: (partition: number) => number | undefined;
  /** See `RouterApi.pauseOf`. */
  readonly pauseOf: (db: number) => Promise<undefined> | undefined;
  readonly runner: () => CommandRunner;
}
