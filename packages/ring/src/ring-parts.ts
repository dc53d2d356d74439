/** The parts with which a node serves as a member of a ring, and their options. `compose.ts` builds them. */
import type { PeerIdentity, Transport } from '@torc/base/ports/transport';
import type { Topology } from '@torc/cluster/topology/topology';
import type { SharedDocumentReplica } from '@torc/node/documents/shared-document';
import type { TorcNode } from '@torc/node/node';
import { LeaderToClientAffinity } from './routing/leader-to-client-affinity.ts';
import { MultiSlotUsageExchange } from './documents/multi-slot-usage-exchange.ts';
import type { EvictionPeers } from './eviction/eviction-peers.ts';
import type { SharedDocumentExchange } from './documents/shared-document-exchange.ts';
import type { HintPolicy } from './hints/hint-policy.ts';
import { RingLevels } from './documents/ring-levels.ts';
import type { ForkReporter } from './lost-writes/fork-reporter.ts';
import type { LostWritesFile } from './lost-writes/lost-writes-file.ts';
import type { FalseRingCheck } from './membership/false-ring.ts';
import { GossipHost } from './membership/gossip-host.ts';
import type { PeerBootIds } from './membership/peer-boot-ids.ts';
import { RingView } from './membership/ring-view.ts';
import type { SlowMembers } from './membership/slow-members.ts';
import type { DiskHistoryListener } from './membership/stale-disk-check.ts';
import { TopologyEditor } from './membership/topology-editor.ts';
import { PeerDashboardReports } from './peers/peer-dashboard-reports.ts';
import { Peers } from './peers/peers.ts';
import { ReplicationHost } from './replication/replication-host.ts';
import { TombstoneHorizon } from './replication/tombstone-horizon.ts';
import type { LeaderPlacementPolicy, CommandRunner } from './request.ts';
import { Router } from './routing/router.ts';
import { ScriptBroadcast } from './routing/script-broadcast.ts';
import type { RingFeeds } from './feed/ring-feeds.ts';
import type { RingCount } from './scan/ring-count.ts';
import type { RingSearch } from './scan/ring-search.ts';
import type { RingSnapshots } from './scan/ring-snapshots.ts';
import type { RingNames } from './scan/ring-names.ts';
import type { RingScan } from './scan/ring-scan.ts';
import { RecoveryStatus } from './membership/recovery-status.ts';
import { TransactionHost } from './transactions/transaction-host.ts';

export interface RingOptions {
  readonly actor: number;
  /** The newest topology known at startup. */
  readonly topology: Topology;
  /**
   * A lower bound for the boot number, which counts this node's starts. The storage engine keeps its own count, so this
   * is given only if the count is also stored elsewhere.
   */
  readonly boot?: number;
  /** The version of the program, for gossip. */
  readonly release?: string;
  readonly hintPolicy?: HintPolicy | undefined;
  readonly leaderPlacement?: LeaderPlacementPolicy | undefined;
  /** Partitions are split while there are fewer than this for each member. Default and maximum: 16. */
  readonly partitionsPerMember?: number | undefined;
  /** The ACL users, if clients log in to this node. They are kept in sync with the other members. */
  readonly users?: SharedDocumentReplica;
  /** The function libraries, if clients can load them on this node. They are kept in sync like the users. */
  readonly functions?: SharedDocumentReplica;
  /** Whether a server will supply this node's reports through `RingParts.reports`. */
  readonly hasReports?: boolean;
  /** Set if this new member may be joining an existing ring, whose budget its `maxmemory` flags must not change. */
  readonly withholdsFlags?: boolean;
  /** Set if a larger ring has asked for the only member of `topology`, which then does not serve alone. */
  readonly expectsPeers?: boolean;
  readonly diskListener?: DiskHistoryListener | undefined;
  /** Whether other members may relay a connection whose link fails. Default: always. Tests turn it off to cause lag. */
  readonly usesRelays?: () => boolean;
  /** The protocol number to announce. Default: this release's. The simulator imitates other releases with it. */
  readonly protocol?: number;
  /** Creates the peer transport. The node closes it on shutdown. */
  transport(identity: PeerIdentity): Transport;
}

export interface RingParts {
  readonly node: TorcNode;
  readonly ring: RingView;
  readonly changes: TopologyEditor;
  readonly peers: Peers;
  readonly gossip: GossipHost;
  readonly slowMembers: SlowMembers;
  readonly users: SharedDocumentExchange | undefined;
  readonly functions: SharedDocumentExchange | undefined;
  readonly uses: MultiSlotUsageExchange;
  readonly levels: RingLevels;
  readonly indexes: SharedDocumentExchange;
  /** Returns `undefined` until the member connects to its peers. */
  readonly eviction: () => EvictionPeers | undefined;
  readonly scripts: ScriptBroadcast;
  readonly horizon: TombstoneHorizon;
  readonly recoveryStatus: RecoveryStatus;
  readonly falseRing: FalseRingCheck;
  readonly peerBoots: PeerBootIds;
  readonly lostWrites: LostWritesFile;
  readonly uncertainWrites: LostWritesFile;
  readonly forks: ForkReporter;
  /** This is the first start of a directory that was restored from a backup. */
  readonly isRestored: boolean;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly affinity: LeaderToClientAffinity;
  readonly leaderPlacement: LeaderPlacementPolicy;
  readonly transactions: TransactionHost;
  readonly scans: RingScan;
  readonly names: RingNames;
  readonly snapshots: RingSnapshots;
  readonly keyCounts: RingCount;
  readonly searches: RingSearch;
  readonly feeds: RingFeeds;
  readonly reports: PeerDashboardReports;
  /** Starts replication and routing. `runner` executes the commands that are routed to this member. */
  begin(runner: CommandRunner): void;
}
