/**
 * The peer messages of client-side caching (`docs/internals/tracking.md`). A subscription and its answers travel on the
 * connection that the subscriber opened.
 */
import type { MessageHeader } from './envelope.ts';

/** Starts or renews the sender's subscription to the keys that the receiver changes as a leader. */
export interface SubscribeToKeyChangesMessage extends MessageHeader {
  readonly kind: 'subscribe-keys';
  /** The sender's random boot id, as in its forwarded commands: u32. */
  readonly bootId: number;
  /** The sender's monotonic clock: u53. */
  readonly sentMs: number;
}

/**
 * The events after which any key may have changed without being listed:
 * - `flush`: a database was flushed.
 * - `leader`: the sender has become the leader of a partition.
 * - `link`: the subscription is new, or the sender has skipped keys.
 * - `expiry`: values have expired, and the sender does not know their keys.
 */
export const STREAM_RESET_REASONS = ['flush', 'leader', 'link', 'expiry'] as const;
export type StreamResetReason = (typeof STREAM_RESET_REASONS)[number];

export interface KeyChangesMessage extends MessageHeader {
  readonly kind: 'changed-keys';
  /** If present, the receiver applies this reset before the entries of `body`. */
  readonly reset?: StreamResetReason;
  readonly body: Uint8Array;
}

export interface ConfirmedLeadership {
  readonly partition: number;
  /** How long ago a majority last confirmed the sender as the leader: u32. */
  readonly ageMs: number;
}

/** Answers `subscribe-keys`, after all changes so far have been sent. */
export interface LeadershipsMessage extends MessageHeader {
  readonly kind: 'leaderships';
  /** Copied from the `subscribe-keys` that this answers. */
  readonly sentMs: number;
  /** The epoch of the topology by which the partitions are numbered: u53. */
  readonly epoch: number;
  readonly led: readonly ConfirmedLeadership[];
}

export type TrackingMessage = SubscribeToKeyChangesMessage | KeyChangesMessage | LeadershipsMessage;
