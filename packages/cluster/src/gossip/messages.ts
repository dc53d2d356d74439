/** The gossip message types. Encoding: `docs/internals/protocols/gossip-messages.md`. */
import type { SlownessReport } from '../failure/slowness.ts';

/**
 * The health states of a member, each encoded as its index in this list. If two reports have the same incarnation
 * number, the state that comes later in this list wins.
 */
export const HEALTH_STATES = ['alive', 'suspect', 'down'] as const;
export type Health = (typeof HEALTH_STATES)[number];

/**
 * The number of nodes that must suspect a member before the others accept that it is down. An entry lists at most this
 * many suspecting nodes.
 */
export const SUSPICIONS_TO_MARK_DOWN = 2;

/** Maximum number of entries in one message. */
export const MAX_ENTRIES_PER_MESSAGE = 16;

/** Status data that a member publishes about itself. Gossip only transports it. */
export interface GossipedMemberStatus {
  /** The epoch of the member's topology. */
  readonly epoch: number;
  /** The newest format number that the member can read and write. Only members of release 0.6 use it. */
  readonly formatNumber: number;
  /** The release version: at most 32 bytes of printable ASCII, or empty if unknown. */
  readonly release: string;
  readonly commandsPerSecond: number;
  readonly freeMiB: number;
  /** The number of hints that the member holds. */
  readonly hints: number;
  /**
   * A promise that the member will never deliver a hint or a forwarded write with a timestamp below this one. It
   * determines when tombstones can be dropped (`replication/tombstone-purge-horizon.ts`).
   */
  readonly oldestStamp: number;
  /**
   * The member's garbage-collection threshold: tombstones with older timestamps may be dropped. This is the lowest
   * threshold among the member's replicas.
   */
  readonly horizon: number;
  /** How much the member wants replica moves to slow down because its clients are delayed, from 0 to 100. */
  readonly throttlePercent: number;
  /** Absent just after a start. */
  readonly slowness?: SlownessReport;
}

export const EMPTY_GOSSIPED_MEMBER_STATUS: GossipedMemberStatus = {
  epoch: 0,
  formatNumber: 0,
  release: '',
  commandsPerSecond: 0,
  freeMiB: 0,
  hints: 0,
  oldestStamp: 0,
  horizon: 0,
  throttlePercent: 0,
};

/** The gossip state of one member. */
export interface GossipEntry {
  readonly actor: number;
  /**
   * The member's incarnation number, as in SWIM. Only the member itself increases it: at each start, and to refute a
   * suspicion. 0 if no gossip about the member has been received yet.
   */
  readonly incarnation: number;
  /** The heartbeat counter, which the member increments in each round. */
  readonly counter: number;
  readonly health: Health;
  /**
   * The ids of the nodes that suspect this member of having failed, because they saw its heartbeat counter stop in its
   * current incarnation.
   */
  readonly accusers: readonly number[];
  /** The status data that the member published with this value of its heartbeat counter. */
  readonly facts: GossipedMemberStatus;
}

/**
 * The gossip message types, each encoded as its index in this list plus 1. A `ping` is answered by an `ack`. In an
 * indirect probe, a node sends `probe` to a helper node. The helper exchanges `ping` and `ack` with the target, and
 * sends the first node a `report`.
 */
export const GOSSIP_TYPES = ['ping', 'ack', 'probe', 'report'] as const;

export interface GossipMessage {
  readonly type: (typeof GOSSIP_TYPES)[number];
  /**
   * In an indirect probe, the node that is neither the sender nor the receiver of this message. In `probe` and `report`
   * messages, that is the node being probed. In `ping` and `ack` messages, it is the node that requested the probe, or
   * 0 for a direct ping.
   */
  readonly third: number;
  /** The sender's own entry comes first. */
  readonly entries: readonly GossipEntry[];
}
