/**
 * Encodes the sections that version 3 of the topology encoding adds: member addresses, each partition's target
 * replicas, membership changes, and cluster-wide settings (labels).
 */
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import {
  readAscii,
  readList,
  readName,
  readReplicationFactor,
  writeAscii,
  writeName,
  writeReplicationFactor,
} from './codec-fields.ts';
import { TOPOLOGY_LIMITS } from './limits.ts';
import { MEMBER_CHANGE_KINDS, MEMBER_CHANGE_STATES, type MemberChange } from './member-change.ts';
import type { Topology } from './topology.ts';

/**
 * Writes the sections that version 3 of the topology encoding adds. `places` maps a member's numeric id to its index in
 * the member list.
 */
export function writeTopologyV3Fields(
  writer: ByteWriter,
  topology: Topology,
  places: ReadonlyMap<number, number>,
): void {
  const { members, classes, changes = [], labels = [] } = topology;
  for (const { address = '' } of members) writeText(writer, address);
  for (const home of classes.flatMap(({ homes = [] }) => homes)) {
    writer.u8(home.length);
    for (const actor of home) writer.u16(places.get(actor) as number);
  }
  writer.u8(changes.length);
  for (const change of changes) writeChange(writer, change);
  writer.u8(labels.length);
  for (const { key, value } of labels) {
    writeName(writer, key);
    writeText(writer, value);
  }
}

/**
 * Reads the sections that version 3 of the topology encoding adds. `body` is the topology decoded from the preceding
 * sections. Returns the complete topology.
 */
export function readTopologyV3Fields(reader: ByteReader, body: Topology): Topology {
  const members = body.members.map((member) => {
    const address = readText(reader);
    return address === '' ? member : { ...member, address };
  });
  const readActor = (): number => {
    const member = members[reader.u16()];
    if (member === undefined) throw reader.error('a planned replica in the topology refers to an unknown member');
    return member.actor;
  };
  const classes = body.classes.map((placed) => ({
    ...placed,
    homes: placed.placements.map(() => readList(reader, reader.u8(), readActor)),
  }));
  const changes = readList(reader, reader.u8(), () => readChange(reader));
  const labels = readList(reader, reader.u8(), () => ({ key: readName(reader), value: readText(reader) }));
  return { ...body, members, classes, changes, labels };
}

function writeChange(writer: ByteWriter, change: MemberChange): void {
  writer.u32(change.id);
  writer.u8(MEMBER_CHANGE_KINDS.indexOf(change.kind));
  writer.u8(MEMBER_CHANGE_STATES.indexOf(change.state));
  writer.u8(Number(change.isDead));
  writer.u16(change.weight);
  writer.u16(change.formerWeight);
  writer.u32(change.replicas);
  writer.u53(change.bytes);
  for (const name of [change.node, change.replacement, change.by]) writeName(writer, name);
  writer.u8(change.log.length);
  for (const { wallMs, text } of change.log) {
    writer.u53(wallMs);
    writeText(writer, text);
  }
  if (change.factors === undefined) return;
  writeReplicationFactor(writer, change.factors.from);
  writeReplicationFactor(writer, change.factors.to);
}

function readChange(reader: ByteReader): MemberChange {
  const change: MemberChange = {
    id: reader.u32(),
    kind: reader.choice(MEMBER_CHANGE_KINDS, 'kind of change'),
    state: reader.choice(MEMBER_CHANGE_STATES, 'state of a change'),
    isDead: reader.choice([false, true], 'flag'),
    weight: reader.u16(),
    formerWeight: reader.u16(),
    replicas: reader.u32(),
    bytes: reader.u53(),
    node: readName(reader),
    replacement: readName(reader),
    by: readName(reader),
    log: readList(reader, reader.u8(), () => ({ wallMs: reader.u53(), text: readText(reader) })),
  };
  if (change.kind !== 'replicas') return change;
  return { ...change, factors: { from: readReplicationFactor(reader), to: readReplicationFactor(reader) } };
}

function writeText(writer: ByteWriter, text: string): void {
  writer.u16(text.length);
  writeAscii(writer, text);
}

function readText(reader: ByteReader): string {
  const length = reader.u16();
  if (length > TOPOLOGY_LIMITS.labelBytes) throw reader.error(`text too long: ${length} bytes`);
  return readAscii(reader, length);
}
