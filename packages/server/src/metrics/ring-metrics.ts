/** Metrics of a ring member: its view of the other members, its replicas, request outcomes and queue sizes. */
import { SLOWNESS_CAUSES } from '@torc/ring/membership/slow-members';
import type { FailureDomainStatus } from '@torc/control/status/failure-domain-status';
import { replicationBacklogCountsOf } from '@torc/control/status/ring-status';
import type { RequestOutcomeMetricLabel, ReadOrWrite } from '@torc/ring/routing/request-counts';
import { ERROR_PREFIX_BY_REJECTION_CODE } from '@torc/commands/render';
import { type Metric, defineMetrics, type Sample, fillMissingCountsWithZero } from './metric.ts';
import type { MetricsSnapshot } from './metrics-snapshot.ts';

type Ring = NonNullable<MetricsSnapshot['ring']>;

const KINDS: readonly ReadOrWrite[] = ['read', 'write'];
const RECOVERY_STATES: readonly Ring['recoveryStatus'][] = ['new', 'sound', 'suspect'];
const HEALTHS: readonly string[] = ['alive', 'suspect', 'down'];
const OPEN_STATES: readonly string[] = ['running', 'paused', 'cancelling'];
const VERDICTS = ['equal', 'differs', 'unknown'] as const;
const EXCHANGE_ENDS: readonly string[] = ['equal', 'complete', 'aborted'];

/** The failure outcomes of requests. Their counters are exported with value 0 even before they first occur. */
const FAILURES = [...(Object.keys(ERROR_PREFIX_BY_REJECTION_CODE) as RequestOutcomeMetricLabel[]), 'other'] as const;
const ENDS: Readonly<Record<ReadOrWrite, readonly RequestOutcomeMetricLabel[]>> = {
  read: ['answered', ...FAILURES],
  write: ['applied', 'unknown', ...FAILURES],
};

export const RING_METRICS: readonly Metric<Ring>[] = defineMetrics({
  torc_ring_member_up: {
    help: '1 if this node can reach the given member. The metric includes this node itself. Different nodes may report different values for about a second, or throughout a network partition.',
    labels: ['member'],
    read: ({ members }) => members.map(({ node, isUp }) => [{ member: node }, Number(isUp)]),
  },
  torc_ring_domain_up: {
    help: '1 if this node can reach any member in the given data centre or zone. An empty zone stands for the whole data centre. Zones are listed only if their data centre has several.',
    labels: ['dc', 'zone'],
    read: perDomain(({ isDown }) => Number(!isDown)),
  },
  torc_ring_domain_replicas: {
    help: 'Voting replicas in the given data centre or zone. Falls to 0 after an evacuation or a fence.',
    labels: ['dc', 'zone'],
    read: perDomain(({ replicas }) => replicas),
  },
  torc_ring_domain_partitions_at_risk: {
    help: 'Partitions that would lose their majority with the given data centre or zone. Always 0 with fewer than three replicas, and for a data centre that is the only one or has its own replica count.',
    labels: ['dc', 'zone'],
    read: perDomain(({ partitionsAtRisk }) => partitionsAtRisk),
  },
  torc_ring_survivable_host_failures: {
    help: 'Further hosts that may fail while every partition keeps its majority. Replicas that are down or being rebuilt count as failed.',
    read: ({ failureDomains }) => failureDomains.survives.hosts,
  },
  torc_gossip_members: {
    help: 'Members in each gossip state, including this node. All nodes agree within about a second, except during a network partition.',
    labels: ['health'],
    read: ({ members }) =>
      HEALTHS.map((health) => [{ health }, members.filter(({ gossip }) => gossip.health === health).length]),
  },
  torc_gossip_sent_bytes_total: {
    help: 'Gossip bytes sent by this node: about 5 kB/s for any ring size, and more while a change propagates.',
    read: ({ gossip }) => gossip.sentBytes,
  },
  torc_gossip_denials_total: {
    help: 'Times that this node refuted a report that it is suspect or down. Rises when the node stalls or is unreachable.',
    read: ({ gossip }) => gossip.denials,
  },
  torc_gossip_stretch_ratio: {
    help: 'Factor (1 to 8) by which this node extends its failure detection timeouts because its own event loop is lagging.',
    read: ({ gossip }) => gossip.stretch,
  },
  torc_ring_slow: {
    help: 'Whether this node avoids leading because it is, or recently was, much slower than the other members. The series of the cause is 1.',
    labels: ['cause'],
    read: ({ members, node }) => {
      const verdict = members.find((one) => one.node === node)?.gossip.facts?.slowness?.verdict;
      return SLOWNESS_CAUSES.map((cause) => [{ cause }, Number(cause === verdict?.cause)]);
    },
  },
  torc_ring_standing: {
    help: 'Recovery status of this node: the series of the current status is 1. new: the node has not contacted its peers yet; suspect: it may be missing acknowledged writes; sound: it may vote.',
    labels: ['standing'],
    read: ({ recoveryStatus }) => RECOVERY_STATES.map((one) => [{ standing: one }, Number(one === recoveryStatus)]),
  },
  torc_ring_epoch: {
    help: 'Version of the ring topology on this node. All members agree within about a second.',
    read: ({ epoch }) => epoch,
  },
  torc_ring_seats: {
    help: 'Partition replicas on this node.',
    read: ({ members, node }) => members.find((one) => one.node === node)?.seats ?? 0,
  },
  torc_ring_filling_seats: {
    help: 'Replicas on this node that are being rebuilt after a lost disk, an outdated copy, damage or a long outage. They do not count towards a quorum. The count falls to 0 as rebuilds finish; a rebuild needs a partition leader.',
    read: ({ members, node }) => members.find((one) => one.node === node)?.fillingSeats ?? 0,
  },
  torc_ring_displaced_replicas: {
    help: 'Replicas in the whole ring that were moved to spare nodes because a member was down. Falls to 0 within minutes after all members are back.',
    read: ({ moves }) => Object.values(moves.displaced).reduce((sum, count) => sum + count, 0),
  },
  torc_ring_moves: {
    help: 'Replicas in the whole ring that are being moved from a down member to a spare node, or back again.',
    read: ({ moves }) => moves.underWay,
  },
  torc_ring_changes: {
    help: 'Unfinished membership changes, by state. torc moves shows what each is waiting for.',
    labels: ['state'],
    read: ({ changes }) => OPEN_STATES.map((state) => [{ state }, changes.filter((one) => one.state === state).length]),
  },
  torc_ring_change_left_replicas: {
    help: 'Replicas that unfinished membership changes still have to move. Falls steadily while they run.',
    read: ({ changes }) => changes.reduce((sum, { replicasLeft }) => sum + replicasLeft, 0),
  },
  torc_ring_change_left_bytes: {
    help: 'Estimated bytes that unfinished membership changes still have to move.',
    read: ({ changes }) => changes.reduce((sum, { bytesLeft }) => sum + bytesLeft, 0),
  },
  torc_leader_partitions: {
    help: 'Partitions with a replica on this node, by the role of this node: leads, follows, or none (no known leader, so commands wait).',
    labels: ['role'],
    read: ({ leaders: { leads, follows, leaderless } }) => ({ leads, follows, none: leaderless }),
  },
  torc_leader_behind_partitions: {
    help: 'Partitions led by this node in which the replica on the given member is behind. That replica does not count towards a quorum until it has caught up.',
    labels: ['member'],
    read: (ring) => perOtherMember(ring, ring.leaders.behind),
  },
  torc_leader_missed_writes: {
    help: 'Writes that the given member has missed in partitions led by this node. This is a lower bound, because the count restarts when a partition gets a new leader. Falls to 0 as the member catches up.',
    labels: ['member'],
    read: (ring) => perOtherMember(ring, ring.leaders.missed),
  },
  torc_ring_unconverged: {
    help: 'Number of pending items on this node that block torc converge: lagging followers, replicas without a leader, hints, partitions with a replica moved to a spare node, and followers with differing data. The ring has converged when this is 0 on all nodes.',
    labels: ['kind'],
    read: ({ leaders, moves }) => {
      const { behind, leaderless, hints } = replicationBacklogCountsOf(leaders);
      const differing = Object.values(leaders.differing).reduce((sum, count) => sum + count, 0);
      return { behind, leaderless, hints, displaced: moves.ledAwayFromHome, differing };
    },
  },
  torc_tree_comparisons_total: {
    help: 'Merkle tree comparisons of partitions led by this node with their followers, by result. differs: a faulty disk or a bug; unknown: the follower was down, behind or damaged.',
    labels: ['verdict'],
    read: ({ comparisons }) => VERDICTS.map((verdict) => [{ verdict }, comparisons[verdict]]),
  },
  torc_leader_terms_total: {
    help: 'Times that this node became the leader of a partition. Normally constant unless a node fails, stops or becomes unreachable.',
    read: ({ leaders }) => leaders.terms,
  },
  torc_leader_elections_total: {
    help: 'Elections that this node started, by cause. hand-over: planned, for a stop or to balance load; placement: the replicas changed; silent-leader: the leader did not respond; no-leader: it disconnected or stepped down.',
    labels: ['cause'],
    read: ({ leaders }) => leaders.elections,
  },
  torc_leader_hints: {
    help: 'Writes stored on this node as hints until a leader commits them. Grows while no majority is reachable.',
    read: ({ leaders }) => leaders.hints,
  },
  torc_leader_hint_bytes: {
    help: 'Size of the keys and records in hints on this node. This size plus about 1 KiB per hint counts against --hint-bytes.',
    read: ({ hints }) => hints.reduce((sum, { bytes }) => sum + bytes, 0),
  },
  torc_leader_oldest_hint_seconds: {
    help: 'Age of the oldest hint on this node, or 0. Once a hint reaches --hint-age, this node accepts no more hints for its partition.',
    read: ({ hints }) => Math.max(0, ...hints.map(({ oldestMs }) => oldestMs / 1000)),
  },
  torc_ring_horizon_timestamp_seconds: {
    help: 'Tombstones written before this Unix time may be discarded by this node; 0 if none may be. The time trails the clock by --tombstone-grace plus a few minutes, and does not advance while a member is down.',
    read: ({ horizonMs }) => horizonMs / 1000,
  },
  torc_leader_sloppy_commands_total: {
    help: 'Commands served from replicas and hints because no leader was available. They are not linearizable.',
    read: ({ leaders }) => leaders.sloppyCommands,
  },
  torc_ring_requests_total: {
    help: 'Single-key requests from clients of this node, by outcome. "answered" and "applied" mean success, "unknown" means that the write may or may not have been applied, and any other value is the reason for a rejection. A command that is sent to several partition leaders counts once per leader.',
    labels: ['request', 'outcome'],
    read: ({ requests }) =>
      KINDS.flatMap((request) =>
        fillMissingCountsWithZero(ENDS[request], requests.ends[request]).map(([outcome, count]) => [
          { request, outcome },
          count,
        ]),
      ),
  },
  torc_ring_requests_carried_total: {
    help: 'Requests by route. here: executed for a client of this node; forwarded: sent to a replica or the leader; for-peer: executed for another node. Cluster-aware clients rarely need forwarding.',
    labels: ['request', 'where'],
    read: ({ requests }) =>
      KINDS.flatMap((request) =>
        Object.entries(requests.routes[request]).map(([where, count]): Sample => [{ request, where }, count]),
      ),
  },
  torc_ring_replica_reads_total: {
    help: 'Requests to other replicas for reads at level one or local_one, by distance: same-zone, other-zone or other-dc. A read asks a further replica if the nearest is late.',
    labels: ['distance'],
    read: ({ requests }) => requests.replicaReads,
  },
  torc_ring_exchanges_total: {
    help: 'Times that a replica on this node synchronized with its leader, by outcome. equal: nothing had to be copied; complete: changes were copied; aborted: the copy was interrupted.',
    labels: ['outcome'],
    read: ({ exchanges }) =>
      fillMissingCountsWithZero(EXCHANGE_ENDS, exchanges).map(([outcome, count]) => [{ outcome }, count]),
  },
  torc_ring_peer_messages_total: {
    help: 'Messages sent to and received from other members. One message can carry many commands or writes.',
    labels: ['direction'],
    read: ({ traffic }) => ({ sent: traffic.sentMessages, received: traffic.receivedMessages }),
  },
  torc_ring_peer_socket_writes_total: {
    help: 'Writes to the sockets of other members. One write can carry many messages.',
    read: ({ traffic }) => traffic.socketWrites,
  },
  torc_ring_peer_queue_bytes: {
    help: 'Bytes queued for sending to a member. bulk: pub/sub messages, which are dropped above 32 MiB; urgent: all other traffic, with a limit of 64 MiB.',
    labels: ['member', 'connection'],
    read: ({ links, nameOf }) =>
      links.flatMap(({ actor, queuedBytes, bulkQueuedBytes }) => [
        [{ member: nameOf(actor), connection: 'urgent' }, queuedBytes],
        [{ member: nameOf(actor), connection: 'bulk' }, bulkQueuedBytes],
      ]),
  },
  torc_ring_peer_relayed: {
    help: '1 while the link to a member is broken, and other members relay the connection.',
    labels: ['member'],
    read: ({ links, nameOf }) => links.map(({ actor, relay }) => [{ member: nameOf(actor) }, relay ? 1 : 0]),
  },
  torc_ring_peer_requests_waiting: {
    help: 'Requests sent to a member that are waiting for a reply. Grows when that member is slow.',
    labels: ['member'],
    read: ({ links, nameOf }) => links.map(({ actor, waiting }) => [{ member: nameOf(actor) }, waiting]),
  },
});

function perDomain(read: (domain: FailureDomainStatus) => number): (ring: Ring) => Sample[] {
  return ({ failureDomains }) => failureDomains.domains.map((one) => [{ dc: one.dc, zone: one.zone ?? '' }, read(one)]);
}

function perOtherMember({ members, node: self }: Ring, counts: Readonly<Record<string, number>>): Sample[] {
  return members.filter(({ node }) => node !== self).map(({ node }) => [{ member: node }, counts[node] ?? 0]);
}
