/** Encodes and decodes gossip messages: `docs/internals/protocols/gossip-messages.md`. */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { SLOWNESS_CAUSES, type SlownessCause, type SlownessReport } from '../failure/slowness.ts';
import {
  SUSPICIONS_TO_MARK_DOWN,
  type GossipEntry,
  type GossipedMemberStatus,
  GOSSIP_TYPES,
  type GossipMessage,
  HEALTH_STATES,
  MAX_ENTRIES_PER_MESSAGE,
} from './messages.ts';

const RELEASE_BYTES = 32;
const QUESTION_MARK = 0x3f;

/** The first byte of a slowness report. Only this byte is present if it is `NO_REPORT`. */
const [NO_REPORT, HEALTHY, SLOW, RECOVERING] = [0, 1, 2, 3];

/** Protocol 6 knows only these causes. `loss` follows its fields, and is `network` to such a reader. */
const FIRST_CAUSES: readonly SlownessCause[] = SLOWNESS_CAUSES.slice(0, 4);

/** A scratch buffer. Each message is built here and then copied, so it needs only one allocation of the exact size. */
const SCRATCH = new Uint8Array(4096);

export function encodeGossip({ type, third, entries }: GossipMessage): Uint8Array {
  assert(entries.length > 0 && entries.length <= MAX_ENTRIES_PER_MESSAGE, 'a gossip message has 1 to 16 entries');
  const writer = new ByteWriter(SCRATCH);
  writer.u8(GOSSIP_TYPES.indexOf(type) + 1);
  writer.varint(third);
  writer.u8(entries.length);
  for (const entry of entries) writeEntry(writer, entry);
  return writer.bytes.slice(0, writer.end);
}

/** Throws a `CodecError` for a malformed message. */
export function decodeGossip(bytes: Uint8Array): GossipMessage {
  const reader: ByteReader = new ByteReader('a gossip message', bytes);
  const type = reader.choice(GOSSIP_TYPES, 'type', 1);
  const third = reader.varint();
  const count = reader.u8();
  reader.require(count > 0 && count <= MAX_ENTRIES_PER_MESSAGE, 'a gossip message has no entries, or too many');
  const entries: GossipEntry[] = [];
  while (entries.length < count) entries.push(readEntry(reader));
  reader.finish();
  return { type, third, entries };
}

function writeEntry(writer: ByteWriter, { actor, incarnation, counter, health, accusers, facts }: GossipEntry): void {
  assert(accusers.length <= SUSPICIONS_TO_MARK_DOWN, 'an entry names two accusers at most');
  writer.varint(actor);
  writer.varint(incarnation);
  writer.varint(counter);
  writer.u8(HEALTH_STATES.indexOf(health));
  writer.u8(accusers.length);
  for (const accuser of accusers) writer.varint(accuser);
  const lengthAt = writer.grow(1);
  writeStatus(writer, facts);
  writer.bytes[lengthAt] = writer.end - lengthAt - 1;
}

function readEntry(reader: ByteReader): GossipEntry {
  const [actor, incarnation, counter] = [reader.varint(), reader.varint(), reader.varint()];
  // Reject the maximum incarnation number: refuting a suspicion requires a higher one, so the member could never refute
  // it.
  reader.require(incarnation < Number.MAX_SAFE_INTEGER, 'incarnation number too large');
  const health = reader.choice(HEALTH_STATES, 'health');
  const count = reader.u8();
  reader.require(count <= SUSPICIONS_TO_MARK_DOWN, 'too many accusers');
  const accusers: number[] = [];
  while (accusers.length < count) accusers.push(reader.varint());
  const end = reader.u8() + reader.at;
  const facts = readStatus(reader, end);
  reader.require(reader.at <= end, 'the node details in a gossip entry exceed their declared length');
  // Skip fields that a later release may have added.
  if (reader.at < end) reader.raw(end - reader.at);
  return { actor, incarnation, counter, health, accusers, facts };
}

function writeStatus(writer: ByteWriter, facts: GossipedMemberStatus): void {
  writer.varint(facts.epoch);
  writer.varint(facts.formatNumber);
  writer.varint(facts.commandsPerSecond);
  writer.varint(facts.freeMiB);
  writer.varint(facts.hints);
  writer.varint(facts.oldestStamp);
  writer.varint(facts.horizon);
  const length = Math.min(facts.release.length, RELEASE_BYTES);
  writer.u8(length);
  for (let at = 0; at < length; at += 1) {
    const code = facts.release.charCodeAt(at);
    writer.u8(isPrintable(code) ? code : QUESTION_MARK);
  }
  if (facts.throttlePercent > 0 || facts.slowness !== undefined) writer.u8(facts.throttlePercent);
  if (facts.slowness !== undefined) writeSlowness(writer, facts.slowness);
}

function writeSlowness(writer: ByteWriter, { cpuPool, cpuQuotaPercent, delays, verdict }: SlownessReport): void {
  writer.u8(verdict === undefined ? HEALTHY : verdict.isRecovering ? RECOVERING : SLOW);
  for (const cause of FIRST_CAUSES) writer.varint((delays[cause] ?? -1) + 1);
  writer.varint(cpuPool);
  writer.varint(cpuQuotaPercent);
  if (verdict !== undefined) {
    writer.u8(FIRST_CAUSES.indexOf(verdict.cause === 'loss' ? 'network' : verdict.cause) + 1);
    writer.varint(verdict.delay);
  }
  writer.varint((delays.loss ?? -1) + 1);
  if (verdict?.cause === 'loss') writer.u8(1);
}

function readStatus(reader: ByteReader, end: number): GossipedMemberStatus {
  const [epoch, formatNumber, commandsPerSecond] = [reader.varint(), reader.varint(), reader.varint()];
  const [freeMiB, hints, oldestStamp, horizon] = [reader.varint(), reader.varint(), reader.varint(), reader.varint()];
  const length = reader.u8();
  reader.require(length <= RELEASE_BYTES, 'the Torc release name in a gossip entry is too long');
  let release = '';
  while (release.length < length) {
    const code = reader.u8();
    reader.require(isPrintable(code), 'the Torc release name in a gossip entry is not printable ASCII');
    release += String.fromCharCode(code);
  }
  const throttlePercent = reader.at < end ? Math.min(reader.u8(), 100) : 0;
  const slowness = reader.at < end ? readSlowness(reader, end) : undefined;
  const load = { commandsPerSecond, freeMiB, hints, oldestStamp, horizon, throttlePercent };
  return { epoch, formatNumber, release, ...load, ...(slowness && { slowness }) };
}

function readSlowness(reader: ByteReader, end: number): SlownessReport | undefined {
  const state = reader.u8();
  reader.require(state <= RECOVERING, 'unknown state in a slowness report');
  if (state === NO_REPORT) return undefined;
  const delays: Partial<Record<SlownessCause, number>> = {};
  const readDelay = (cause: SlownessCause): void => {
    const delay = reader.varint() - 1;
    if (delay >= 0) delays[cause] = delay;
  };
  for (const cause of FIRST_CAUSES) readDelay(cause);
  const report = { delays, cpuPool: reader.varint(), cpuQuotaPercent: reader.varint() };
  const verdict =
    state === HEALTHY
      ? undefined
      : { cause: reader.choice(FIRST_CAUSES, 'cause of slowness', 1), delay: reader.varint() };
  if (reader.at < end) readDelay('loss');
  if (verdict === undefined) return report;
  if (reader.at < end && reader.u8() === 1) verdict.cause = 'loss';
  return { ...report, verdict: { ...verdict, isRecovering: state === RECOVERING } };
}

function isPrintable(code: number): boolean {
  return code >= 0x20 && code <= 0x7e;
}
