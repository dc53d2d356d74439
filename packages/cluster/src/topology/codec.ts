/**
 * Encodes and decodes the topology: `docs/internals/formats/topology.md`. The encoding is canonical, so equal
 * topologies have equal bytes. Input that is malformed, not canonical or not a valid topology throws a `CodecError`.
 *
 * Numbers are little-endian. A replica refers to its node by its index in the member list, so it takes two bytes.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, equalBytes, printableText, readU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError } from '@torc/base/errors';
import {
  readAscii,
  readList,
  readName,
  readReplicationFactor,
  writeName,
  writeReplicationFactor,
} from './codec-fields.ts';
import { validationErrorsOf } from './validation.ts';
import { readTopologyV3Fields, writeTopologyV3Fields } from './membership-codec.ts';
import { TOPOLOGY_LIMITS } from './limits.ts';
import {
  allowsMembershipChanges,
  usesTopologyVoting,
  MIN_FORMAT_FOR_REPLICATION_CHANGES,
  MIN_FORMAT_FOR_SHARDING_LAYOUT_CHANGES,
  partitionCountOf,
  MIN_FORMAT_FOR_UNSHARDED_DBS,
  type Bucket,
  type Member,
  type MemberState,
  type TopologyHistoryEntry,
  type PlacementClassWithReplicas,
  type PartitionPlacement,
  type PlacedReplica,
  type Topology,
} from './topology.ts';

const MAGIC = 'TORCTOPO';
/**
 * The latest version of the topology encoding. Version 2 added the history of topology changes. Version 3 added
 * membership changes. Version 4 added unsharded databases. Version 5 adds no bytes: it says that collections are
 * allowed, and is used with format numbers up to 5. Version 6 adds none either: it keeps releases that ignore the
 * labels of layout changes out of the ring. Version 7 added changes of the replication factor, and is also used with
 * format number 8, which allows commands across slots.
 */
const VERSION = 7;
const LAYOUT_CHANGES_VERSION = 6;
const COLLECTIONS_VERSION = 5;
const CRC_BYTES = 4;
/** A state is encoded as its index in this list. */
const STATES: readonly MemberState[] = ['joining', 'active', 'leaving'];
const REPLICA_FULL = 0;
const REPLICA_REBUILDING = 1;
/** A replica that is being rebuilt and does not count towards majorities yet. */
const REPLICA_ADDED = 2;
const REPLICA_SURVIVOR = 3;
const RULES: readonly Bucket['conflict'][] = ['latest', 'siblings'];

/**
 * Every message and vote of an agreement has the current topology, the proposed one, or both. These caches let a node
 * encode and decode each of them once.
 */
const encodings = new WeakMap<Topology, Uint8Array>();
const lastDecoded: { readonly bytes: Uint8Array; readonly topology: Topology }[] = [];
const KEPT_DECODED = 2;

/** `topology` must be valid. */
export function encodeTopology(topology: Topology): Uint8Array {
  const bytes = encodings.getOrInsertComputed(topology, () => encode(topology));
  return bytes.slice();
}

/** Throws a `CodecError` for invalid input. The result keeps no reference to `bytes`. */
export function decodeTopology(bytes: Uint8Array): Topology {
  const known = lastDecoded.find((one) => equalBytes(one.bytes, 0, one.bytes.length, bytes, 0, bytes.length));
  if (known !== undefined) return known.topology;
  const topology = decode(bytes);
  if (lastDecoded.unshift({ bytes: new Uint8Array(bytes), topology }) > KEPT_DECODED) lastDecoded.pop();
  return topology;
}

function encode(topology: Topology): Uint8Array {
  const writer = new ByteWriter(4096);
  writer.raw(asciiBytes(MAGIC));
  writer.u8(versionOf(topology));
  writer.u8(topology.partitionBits);
  writer.u16(topology.formatNumber);
  writer.u53(topology.epoch);
  writer.u32(topology.nextActor);
  writeName(writer, topology.clusterId);
  writer.u16(topology.members.length);
  for (const member of topology.members) writeMember(writer, member);
  writer.u8(topology.voters.length);
  for (const actor of topology.voters) writer.u32(actor);
  const places = new Map(topology.members.map(({ actor }, place) => [actor, place]));
  writer.u8(topology.classes.length);
  for (const placed of topology.classes) writeClass(writer, placed, places);
  writer.u16(topology.buckets.length);
  for (const { db, conflict, placementClass, name } of topology.buckets) {
    writer.u16(db);
    writer.u8(RULES.indexOf(conflict));
    writer.u8(topology.classes.findIndex((one) => one.name === placementClass));
    writeName(writer, name);
  }
  if (usesTopologyVoting(topology)) writeHistory(writer, topology.history ?? []);
  if (allowsMembershipChanges(topology)) writeTopologyV3Fields(writer, topology, places);
  writer.u32(crc32c(writer.bytes, 0, writer.end));
  return writer.bytes.slice(0, writer.end);
}

function decode(bytes: Uint8Array): Topology {
  if (bytes.length < MAGIC.length + 1 + CRC_BYTES) throw new CodecError(`topology too short: ${bytes.length} bytes`);
  const reader = new ByteReader('a topology', bytes, 0, bytes.length - CRC_BYTES);
  if (printableText(reader.raw(MAGIC.length)) !== MAGIC)
    throw new CodecError('not a topology: the data does not begin with TORCTOPO');
  const version = reader.u8();
  if (version < 1 || version > VERSION) {
    throw new CodecError(`unsupported topology version ${version}; this release reads versions 1 to ${VERSION}`);
  }
  const sum = readU32(bytes, bytes.length - CRC_BYTES);
  if (sum !== crc32c(bytes, 0, bytes.length - CRC_BYTES)) throw new CodecError('topology checksum mismatch');
  const body = readBody(reader);
  const whole = allowsMembershipChanges(body) ? readTopologyV3Fields(reader, body) : body;
  const topology: Topology = version >= COLLECTIONS_VERSION ? { ...whole, allowsCollections: true } : whole;
  if (version !== versionOf(topology))
    throw new CodecError('malformed topology: the version in its header does not match its contents');
  if (!reader.isDone) throw new CodecError(`unexpected data after the topology, at byte ${reader.at}`);
  const faults = validationErrorsOf(topology);
  if (faults.length > 0) throw new CodecError(`invalid topology: ${faults.slice(0, 3).join('; ')}`);
  return topology;
}

function versionOf(topology: Topology): number {
  if (topology.allowsCollections === true) {
    if (topology.formatNumber >= MIN_FORMAT_FOR_REPLICATION_CHANGES) return VERSION;
    return topology.formatNumber >= MIN_FORMAT_FOR_SHARDING_LAYOUT_CHANGES
      ? LAYOUT_CHANGES_VERSION
      : COLLECTIONS_VERSION;
  }
  if (topology.formatNumber >= MIN_FORMAT_FOR_UNSHARDED_DBS) return 4;
  return allowsMembershipChanges(topology) ? 3 : usesTopologyVoting(topology) ? 2 : 1;
}

function readBody(reader: ByteReader): Topology {
  const partitionBits = reader.u8();
  const formatNumber = reader.u16();
  const epoch = reader.u53();
  const nextActor = reader.u32();
  const clusterId = readName(reader);
  const members = readList(reader, reader.u16(), () => readMember(reader));
  const voters = readList(reader, reader.u8(), () => reader.u32());
  const classes = readList(reader, reader.u8(), () => readClass(reader, partitionBits, members));
  const buckets = readList(reader, reader.u16(), () => readBucket(reader, classes));
  const history = usesTopologyVoting({ formatNumber }) ? readList(reader, reader.u8(), () => readChange(reader)) : [];
  const body = { clusterId, formatNumber, epoch, partitionBits, nextActor, members, voters, classes, buckets };
  return history.length === 0 ? body : { ...body, history };
}

function writeHistory(writer: ByteWriter, history: readonly TopologyHistoryEntry[]): void {
  writer.u8(history.length);
  for (const { epoch, wallMs, by, text } of history) {
    writer.u53(epoch);
    writer.u53(wallMs);
    writeName(writer, by);
    writeName(writer, text);
  }
}

function readChange(reader: ByteReader): TopologyHistoryEntry {
  const [epoch, wallMs, by] = [reader.u53(), reader.u53(), readName(reader)];
  return { epoch, wallMs, by, text: readAscii(reader, reader.u8()) };
}

function writeMember(writer: ByteWriter, { actor, weight, state, id, host, rack, dc }: Member): void {
  writer.u32(actor);
  writer.u16(weight);
  writer.u8(STATES.indexOf(state));
  for (const name of [id, host, rack, dc]) writeName(writer, name);
}

function readMember(reader: ByteReader): Member {
  const actor = reader.u32();
  const weight = reader.u16();
  const state = reader.choice(STATES, 'state');
  const id = readName(reader);
  return { actor, weight, state, id, host: readName(reader), rack: readName(reader), dc: readName(reader) };
}

function writeClass(writer: ByteWriter, placed: PlacementClassWithReplicas, places: ReadonlyMap<number, number>): void {
  writeName(writer, placed.name);
  writeReplicationFactor(writer, placed);
  for (const { number, replicas } of placed.placements) {
    writer.u32(number);
    writer.u8(replicas.length);
    for (const replica of replicas) writer.u16((places.get(replica.actor) as number) * 4 + stateOf(replica));
  }
}

function readClass(reader: ByteReader, partitionBits: number, members: readonly Member[]): PlacementClassWithReplicas {
  const name = readName(reader);
  const factor = readReplicationFactor(reader);
  // `readList` checks the count against the remaining bytes before allocating; a placement takes at least five bytes.
  const placements = readList(reader, partitionCountOf({ partitionBits }, name), () => readPlacement(reader, members));
  return { name, ...factor, placements };
}

function stateOf({ rebuilding, counted, survivor }: PlacedReplica): number {
  if (survivor === true) return REPLICA_SURVIVOR;
  if (!counted) return REPLICA_ADDED;
  return rebuilding ? REPLICA_REBUILDING : REPLICA_FULL;
}

function readPlacement(reader: ByteReader, members: readonly Member[]): PartitionPlacement {
  const number = reader.u32();
  const count = reader.u8();
  if (count > TOPOLOGY_LIMITS.replicas) throw reader.error(`too many replicas: ${count}`);
  const replicas = readList(reader, count, (): PlacedReplica => {
    const word = reader.u16();
    const member = members[word >>> 2];
    if (member === undefined)
      throw reader.error(`a replica refers to member ${word >>> 2}, but there are only ${members.length}`);
    const state = word & 3;
    if (state === REPLICA_SURVIVOR) return { actor: member.actor, rebuilding: false, counted: true, survivor: true };
    return { actor: member.actor, rebuilding: state !== REPLICA_FULL, counted: state !== REPLICA_ADDED };
  });
  return { number, replicas };
}

function readBucket(reader: ByteReader, classes: readonly PlacementClassWithReplicas[]): Bucket {
  const db = reader.u16();
  const conflict = reader.choice(RULES, 'rule');
  const placementClass = reader.choice(classes, 'class').name;
  return { db, conflict, placementClass, name: readName(reader) };
}
