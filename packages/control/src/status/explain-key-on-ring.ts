/** Explains a key on a ring: its partition and leader, each replica's record, and the result of a read. */
import { CodecError } from '@torc/base/errors';
import { ringPositionOf, slotOf } from '@torc/base/position';
import { decodeRecord } from '@torc/base/record/codec';
import type { Dot } from '@torc/base/record/dot';
import type { TorcRecord } from '@torc/base/record/record';
import { quorumRequirementsOf, isQuorumMet } from '@torc/cluster/quorum/requirements';
import { levelText, NAMED_LEVELS, type Level } from '@torc/base/consistency-level';
import { DEFAULT_PLACEMENT_CLASS, type PlacedReplica } from '@torc/cluster/topology/topology';
import { fetchRecord } from '@torc/ring/peers/fetch-record';
import type { KeyLocation } from '@torc/ring/membership/ring-view';
import { confirmPartitionHasLeader } from '@torc/ring/scan/source-check';
import { formatSiblingValue } from '@torc/node/store/explain';
import type { RingMember } from '../member.ts';

/** Returns lines of the form `name: text`, like `explainKey`. */
export async function explainKeyOnRing(
  member: RingMember,
  bucket: number,
  key: Uint8Array,
  level: Level,
  deadlineMs: number,
): Promise<string[]> {
  const { ring } = member;
  const location = ring.locate(bucket, key);
  if (location === undefined) return [`key: there is no database ${bucket}`];
  const position = ringPositionOf(key, 0, key.length);
  const { partition, placement } = location;
  const { placementClass } = location.bucket;
  const ofClass = placementClass === DEFAULT_PLACEMENT_CLASS ? '' : ` of class ${placementClass}`;
  const lines = [
    `key: database ${bucket} (${location.bucket.name}), slot ${slotOf(position)}, position 0x${position.toString(16).padStart(8, '0')}`,
    `conflict rule: ${location.bucket.conflict}`,
    `partition: ${partition}${ofClass}, replica set version ${placement.number}, topology epoch ${ring.epoch}`,
  ];
  const held = await Promise.all(
    placement.replicas.map((replica) => heldAt(member, location, replica, key, deadlineMs)),
  );
  const replicas = placement.replicas.map((replica, at) => replicaLine(member, replica, at, held[at] as string));
  const { leaders, router } = member;
  const led = leaders.partitions.at(bucket, position) ?? 0;
  // If this node has no replica of the partition, it must send a request to find out which node is the leader.
  if (!leaders.hasCompleteReplica(led)) await confirmPartitionHasLeader(member, led, deadlineMs);
  const leader = router.leaderOf(led) ?? router.routes.to(led);
  const term = leaders.leadership?.termOf(led);
  const termText = term === undefined ? '' : `, term ${term.placement}.${term.count}`;
  const leaderLine =
    leader === undefined ? 'leader: none known to this node' : `leader: ${member.ring.nameOf(leader)}${termText}`;
  const impossible = router.routes.impossible(led, level);
  const read =
    impossible === undefined
      ? ledReadLines(member, location, level, leader, held)
      : [`read at level ${levelText(level)}: ${impossible.text}`];
  return [...lines, ...replicas, ...read, leaderLine];
}

/**
 * Describes a read served by the leader: its result, the replicas that hold the same record, and the consistency levels
 * that those replicas satisfy.
 */
function ledReadLines(
  member: RingMember,
  { placement }: KeyLocation,
  level: Level,
  leader: number | undefined,
  held: readonly string[],
): string[] {
  const answered = held[placement.replicas.findIndex(({ actor }) => actor === leader)];
  if (answered === undefined) return [`read at level ${levelText(level)}: no leader is known`];
  const agreeing = placement.replicas.filter((_, at) => held[at] === answered).map(({ actor }) => actor);
  const { ring } = member;
  const replicas = placement.replicas
    .filter(({ counted }) => counted)
    .map(({ actor }) => ({ node: actor, dc: ring.dcOf(actor) }));
  const met = NAMED_LEVELS.filter((named) => {
    const demand = quorumRequirementsOf(named, replicas, ring.dcOf(ring.actor));
    if ('impossible' in demand) return false;
    if (demand.leaderless !== undefined) return isQuorumMet(demand.leaderless, agreeing);
    return agreeing.length >= demand.disks && demand.beyond.every((quorum) => isQuorumMet(quorum, agreeing));
  });
  const names = agreeing.map((actor) => member.ring.nameOf(actor));
  return [
    `read at level ${levelText(level)}: ${answered}`,
    `replicas that match the leader: ${names.join(', ')}`,
    `consistency levels met: ${met.join(', ')}`,
  ];
}

function replicaLine({ ring, peers }: RingMember, replica: PlacedReplica, at: number, held: string): string {
  const { actor, rebuilding } = replica;
  const found = ring.member(actor);
  const isHere = actor === ring.actor;
  const state = !isHere && peers.isDown(actor) ? 'down' : rebuilding ? 'rebuilding' : 'up';
  const place = `${found?.id ?? actor}${isHere ? ' (this node)' : ''}, dc ${found?.dc ?? ''}, rack ${found?.rack ?? ''}`;
  return `replica ${at + 1}: ${place}, ${state}: ${held}`;
}

/** Describes one replica's record, or the reason why it could not be read. */
async function heldAt(
  member: RingMember,
  location: KeyLocation,
  { actor }: PlacedReplica,
  key: Uint8Array,
  deadlineMs: number,
): Promise<string> {
  const { ring, peers, node } = member;
  const { db: bucket } = location.bucket;
  try {
    const reply = await (actor === ring.actor
      ? fetchRecord(node, bucket, key)
      : peers.ask(actor, { kind: 'fetch', bucket, key }, deadlineMs));
    if (typeof reply === 'string') return `did not answer (${reply})`;
    if (reply.kind === 'refused') return `cannot be read (${reply.text})`;
    if (reply.kind !== 'fetched') return 'no record';
    return recordText(member, reply.record === undefined ? undefined : decodeRecord(reply.record));
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return `cannot be read (${error.message})`;
  }
}

function recordText(member: RingMember, record: TorcRecord | undefined): string {
  if (record === undefined) return 'no record';
  const versions = record.siblings.map((sibling) => `${dotText(member, sibling.dot)} ${formatSiblingValue(sibling)}`);
  return versions.join('; ');
}

function dotText({ ring }: RingMember, { actor, stamp }: Dot): string {
  return `${ring.member(actor)?.id ?? actor}:${stamp}`;
}
