/** The peer messages of blocking commands (`docs/internals/blocking.md`). They may be lost. */
import type { MessageHeader } from './envelope.ts';

export interface BlockingWaitRequest {
  /** Identifies the wait within one start of its node: u53. */
  readonly wait: number;
  /** The timestamp at which the client began to wait, which orders the waiters of a key: u53. */
  readonly since: number;
  /** The blocking command, encoded like a forwarded command, or since protocol 7 a `FeedCondition`. */
  readonly body: Uint8Array;
}

/** Registers or renews waits at the leader of their keys, and then ends others. */
export interface RegisterBlockingWaitsMessage extends MessageHeader {
  readonly kind: 'wait';
  /** Chosen at random each time the sender starts: u32. */
  readonly bootId: number;
  readonly waits: readonly BlockingWaitRequest[];
  readonly ended: readonly number[];
}

export interface BlockingWaitRefusedByNonLeader {
  readonly wait: number;
  /** The node that the sender believes to lead the wait's keys, or 0: u53. */
  readonly leader: number;
}

/** Names the receiver's waits whose keys are ready, and those whose keys the sender does not lead. */
export interface WakeWaitersMessage extends MessageHeader {
  readonly kind: 'wake';
  readonly woken: readonly number[];
  readonly refused: readonly BlockingWaitRefusedByNonLeader[];
}

export type BlockingWaitMessage = RegisterBlockingWaitsMessage | WakeWaitersMessage;
