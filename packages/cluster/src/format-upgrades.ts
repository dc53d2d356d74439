/**
 * The formats that a ring may use only after its voters have agreed on them (`docs/internals/formats/README.md`).
 *
 * 1. No member writes a format until its topology has it. Readers must not depend on that: a follower can receive a
 *    record before the topology that allows it.
 * 2. A format is proposed only if every member is known to support it. A member that has not been seen delays even a
 *    format of the oldest supported protocol: it may run a release that is no peer, but still serves or is returned to.
 * 3. A format is never removed. From then on, nodes below its protocol number are refused.
 */
import { MIN_PROTOCOL } from '@torc/base/protocol';
import type { GossipedMemberStatus } from './gossip/messages.ts';
import { pendingShardingLayoutSwitchOf } from './layout/change-state.ts';
import { allowsTransactions, withTransactions } from './transactions/topology-format.ts';
import { labelOf, withLabel } from './topology/labels.ts';
import { MIN_FORMAT_FOR_FEEDS, type Topology } from './topology/topology.ts';

export interface FormatUpgrade {
  /** The protocol number that every member needs. */
  readonly minProtocol: number;
  /** Whether gossip shows that a member supports the format, for a member that this node has not seen itself. */
  readonly isSupportedBy?: (status: GossipedMemberStatus) => boolean;
  readonly isIn: (topology: Topology) => boolean;
  /** The caller sets the epoch of the result. */
  readonly addTo: (topology: Topology) => Topology;
  /**
   * With `first-use`, a command that would write the format proposes it, so other rings can still be downgraded. With a
   * condition, the leading voter proposes it as soon as that holds.
   */
  readonly when: 'first-use' | ((topology: Topology) => boolean);
}

export type FormatName = 'collections' | 'transactions' | 'feeds' | 'sloppy';

const LEVELS_LABEL = 'levels-version';

export const FORMAT_UPGRADES: Readonly<Record<FormatName, FormatUpgrade>> = {
  collections: {
    minProtocol: 5,
    isIn: (topology) => topology.allowsCollections === true,
    addTo: (topology) => ({ ...topology, allowsCollections: true }),
    when: () => true,
  },
  // Intents and commit records, and also paged strings and flush marks.
  transactions: {
    minProtocol: 5,
    isSupportedBy: allowsTransactions,
    isIn: allowsTransactions,
    addTo: withTransactions,
    // Any MSET or DEL may need it, and its first use may come while a member is down whose release is unknown.
    when: (topology) => pendingShardingLayoutSwitchOf(topology) === undefined,
  },
  feeds: {
    minProtocol: 6,
    isSupportedBy: allowsFeeds,
    isIn: allowsFeeds,
    addTo: (topology) => ({ ...withTransactions(topology), formatNumber: MIN_FORMAT_FOR_FEEDS }),
    when: 'first-use',
  },
  // The level `sloppy` in the databases' default levels.
  sloppy: {
    minProtocol: 7,
    isIn: (topology) => labelOf(topology, LEVELS_LABEL) !== undefined,
    addTo: (topology) => withLabel(topology, LEVELS_LABEL, '2'),
    when: 'first-use',
  },
};

export function allowsFeeds({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= MIN_FORMAT_FOR_FEEDS;
}

/** The lowest protocol number that a member of a ring with this topology may have. */
export function minProtocolOf(topology: Topology): number {
  const used = Object.values(FORMAT_UPGRADES).filter(({ isIn }) => isIn(topology));
  return Math.max(MIN_PROTOCOL, ...used.map(({ minProtocol }) => minProtocol));
}
