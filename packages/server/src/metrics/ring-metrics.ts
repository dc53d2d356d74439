/** Metrics of a member of a ring: the others as it sees them, its replicas, what became of requests, how full its queues are. */
import { unconvergedOf } from '@torc/node/admin/ring-status';
import type { EndedHow, RequestKind } from '@torc/node/routing/request-counts';
import { REJECTION_CODES } from '@torc/commands/render';
import { type Metric, metricsOf, type Sample, withZeros } from './metric.ts';
import type { Observation } from './observation.ts';

type Ring = NonNullable<Observation['ring']>;

const KINDS: readonly RequestKind[] = ['read', 'write'];
const RECOVERY_STATES: readonly Ring['recoveryStatus'][] = ['new', 'sound', 'suspect'];
const HEALTHS: readonly string[] = ['alive', 'suspect', 'down'];
const OPEN_STATES: readonly string[] = ['running', 'paused', 'cancelling'];
const VERDICTS = ['equal', 'differs', 'unknown'] as const;
const EXCHANGE_ENDS: readonly string[] = ['equal', 'complete', 'aborted'];

/** Outcomes that are shown as 0 before their first request. */
const FAILURES = [...(Object.keys(REJECTION_CODES) as EndedHow[]), 'needs-register', 'elsewhere', 'other'] as const;
const ENDS: Readonly<Record<RequestKind, readonly EndedHow[]>> = {
  read: ['answered', ...FAILURES],
  write: ['applied', 'unknown', ...FAILURES],
};

export const RING_METRICS: readonly Metric<Ring>[] = metricsOf({
  torc_ring_member_up: {
    help: 'Whether this node reaches a member, itself included. Nodes may differ for a second, and when the network is cut.',
    labels: ['member'],
    read: ({ members }) => members.map(({ node, isUp }) => [{ member: node }, Number(isUp)]),
  },
  torc_gossip_members: {
    help: 'Members by their health in gossip, this node included. All nodes agree within a second or so, unless the network is cut.',
    labels: ['health'],
    read: ({ members }) =>
      HEALTHS.map((health) => [{ health }, members.filter(({ gossip }) => gossip?.health === health).length]),
  },
  torc_gossip_sent_bytes_total: {
    help: 'Bytes of gossip that this node sent. The rate does not grow with the ring: about 5 kB a second, and more while news spreads.',
    read: ({ gossip }) => gossip.sentBytes,
  },
  torc_gossip_denials_total: {
    help: 'How often this node denied that it is suspect or down. It grows when the node stalls or is cut off.',
    read: ({ gossip }) => gossip.denials,
  },
  torc_gossip_stretch_ratio: {
    help: 'By how much this node stretches the timeouts of its failure detector, because its own event loop ran late: 1 to 8.',
    read: ({ gossip }) => gossip.stretch,
  },
  torc_ring_standing: {
    help: '1 for the recovery status of this node. new: it has not met the others, suspect: it may lack acknowledged writes. Only a sound one votes.',
    labels: ['standing'],
    read: ({ recoveryStatus }) => RECOVERY_STATES.map((one) => [{ standing: one }, Number(one === recoveryStatus)]),
  },
  torc_ring_epoch: {
    help: 'The topology that this node has. All members have the same within a second or so.',
    read: ({ epoch }) => epoch,
  },
  torc_ring_seats: {
    help: 'Copies of partitions that this node holds.',
    read: ({ members, node }) => members.find((one) => one.node === node)?.seats ?? 0,
  },
  torc_ring_filling_seats: {
    help: 'Of those, the ones that are being rebuilt and do not count: after a lost disk, an old copy, damage or a long absence. It falls to 0 while their partitions have leaders.',
    read: ({ members, node }) => members.find((one) => one.node === node)?.fillingSeats ?? 0,
  },
  torc_ring_displaced_replicas: {
    help: 'Replicas that spares keep for members that were away, in the whole ring. It falls to 0 within minutes after all members are back.',
    read: ({ moves }) => Object.values(moves.displaced).reduce((sum, count) => sum + count, 0),
  },
  torc_ring_moves: {
    help: 'Replicas that are on their way to a spare, or back, in the whole ring.',
    read: ({ moves }) => moves.underWay,
  },
  torc_ring_changes: {
    help: 'Changes of members that have not ended, by their state. torc moves says what each waits for.',
    labels: ['state'],
    read: ({ changes }) => OPEN_STATES.map((state) => [{ state }, changes.filter((one) => one.state === state).length]),
  },
  torc_ring_change_left_replicas: {
    help: 'Replicas that the open changes of members still have to move. It falls steadily while they run.',
    read: ({ changes }) => changes.reduce((sum, { replicasLeft }) => sum + replicasLeft, 0),
  },
  torc_ring_change_left_bytes: {
    help: 'The bytes of those replicas, as the plans have estimated them.',
    read: ({ changes }) => changes.reduce((sum, { bytesLeft }) => sum + bytesLeft, 0),
  },
  torc_leader_partitions: {
    help: 'Partitions of which this node has a copy, by its role: it leads, it follows, or it knows of no leader (none). Commands on keys of the last wait.',
    labels: ['role'],
    read: ({ leaders: { leads, follows, leaderless } }) => [
      [{ role: 'leads' }, leads],
      [{ role: 'follows' }, follows],
      [{ role: 'none' }, leaderless],
    ],
  },
  torc_leader_behind_partitions: {
    help: 'Of the partitions that this node leads, those in which the replica of a member is behind. Until it has caught up, that member does not count for majorities.',
    labels: ['member'],
    read: ({ leaders, members, node }) => {
      const others = members.filter((member) => member.node !== node);
      return others.map((member) => [{ member: member.node }, leaders.behind[member.node] ?? 0]);
    },
  },
  torc_leader_missed_writes: {
    help: 'Writes that those partitions took without the member, at least: a new leader counts from 0. It falls to 0 as the member catches up.',
    labels: ['member'],
    read: ({ leaders, members, node }) => {
      const others = members.filter((member) => member.node !== node);
      return others.map((member) => [{ member: member.node }, leaders.missed?.[member.node] ?? 0]);
    },
  },
  torc_ring_unconverged: {
    help: "This node's share of the count of torc converge: followers that are behind, replicas without a leader, hints, partitions with a spare, followers that were found to differ. The ring has converged when it is 0 on all nodes.",
    labels: ['kind'],
    read: ({ leaders, moves }) => {
      const { behind, leaderless, hints } = unconvergedOf(leaders);
      const differing = Object.values(leaders.differing ?? {}).reduce((sum, count) => sum + count, 0);
      const counts = { behind, leaderless, hints, displaced: moves.ledAwayFromHome, differing };
      return Object.entries(counts).map(([kind, count]) => [{ kind }, count]);
    },
  },
  torc_tree_comparisons_total: {
    help: 'Comparisons of a partition that this node leads with a follower, by verdict. differs means a faulty disk or a bug; unknown, that the follower was down, behind or damaged.',
    labels: ['verdict'],
    read: ({ comparisons }) => VERDICTS.map((verdict) => [{ verdict }, comparisons[verdict]]),
  },
  torc_leader_terms_total: {
    help: 'How often this node began to lead a partition. It stands still while no node dies, stops or falls silent.',
    read: ({ leaders }) => leaders.terms,
  },
  torc_leader_hints: {
    help: 'Writes that this node keeps as hints until a leader has committed them. It grows while no majority can be reached.',
    read: ({ leaders }) => leaders.hints,
  },
  torc_leader_hint_bytes: {
    help: 'Keys and records of those hints. With about 1 KiB more for each they count against --hint-bytes.',
    read: ({ hints }) => hints.reduce((sum, { bytes }) => sum + bytes, 0),
  },
  torc_leader_oldest_hint_seconds: {
    help: 'The age of the oldest of them; 0 without any. From --hint-age on, its partition takes no more hints here.',
    read: ({ hints }) => Math.max(0, ...hints.map(({ oldestMs }) => oldestMs / 1000)),
  },
  torc_ring_horizon_timestamp_seconds: {
    help: 'This node may forget tombstones from before this time; 0: none. It follows the clock by --tombstone-grace and some minutes, and stands still while a member is away.',
    read: ({ horizonMs }) => horizonMs / 1000,
  },
  torc_leader_sloppy_commands_total: {
    help: 'Commands that found no leader and were served from copies and hints. They are not linearizable.',
    read: ({ leaders }) => leaders.sloppyCommands,
  },
  torc_ring_requests_total: {
    help: 'Requests on single keys by clients of this node, by outcome: answered and applied are good, unknown may or may not have been written, anything else is why it was rejected. A command is one request for each leader that it involves.',
    labels: ['request', 'outcome'],
    read: ({ requests }) =>
      KINDS.flatMap((request) =>
        withZeros(ENDS[request], requests.ends[request]).map(([outcome, count]) => [{ request, outcome }, count]),
      ),
  },
  torc_ring_requests_carried_total: {
    help: 'Where requests went: here, carried out for a client of this node; forwarded, handed to a replica or to the leader; for-peer, carried out for another node. A client that knows the ring hardly needs forwarding.',
    labels: ['request', 'where'],
    read: ({ requests }) =>
      KINDS.flatMap((request) =>
        Object.entries(requests.routes[request]).map(([where, count]): Sample => [{ request, where }, count]),
      ),
  },
  torc_ring_exchanges_total: {
    help: 'Joins of replicas here with a leader: equal without a change, complete with changes, aborted for a copy that broke off.',
    labels: ['outcome'],
    read: ({ exchanges }) => withZeros(EXCHANGE_ENDS, exchanges).map(([outcome, count]) => [{ outcome }, count]),
  },
  torc_ring_peer_queue_bytes: {
    help: 'Bytes that wait to go out to a member: all traffic is urgent, bulk is always 0. At 64 MiB more is refused.',
    labels: ['member', 'connection'],
    read: ({ links, nameOf }) =>
      links.flatMap(({ actor, queuedBytes }) => [
        [{ member: nameOf(actor), connection: 'urgent' }, queuedBytes],
        [{ member: nameOf(actor), connection: 'bulk' }, 0],
      ]),
  },
  torc_ring_peer_requests_waiting: {
    help: 'Requests to a member that have no reply yet. It grows when that member is slow.',
    labels: ['member'],
    read: ({ links, nameOf }) => links.map(({ actor, waiting }) => [{ member: nameOf(actor) }, waiting]),
  },
});
