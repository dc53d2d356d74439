/**
 * Encodes forwarded commands and their results (`docs/internals/protocols/forwarded-commands.md`). Malformed bytes
 * throw a `CodecError`. The byte fields of a decoded message are views of its buffer, not copies.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { type Level, encodeLevel, decodeLevel } from '@torc/base/consistency-level';
import { writeVarint } from '@torc/base/varint';
import type { RequestRole, SlotRanges } from '../request.ts';

const VERSION = 1;
const COMMANDS = 0;
const RESULTS = 1;
const ACCEPTANCES = 2;

const WRITES = 1;
const IS_RETRY = 2;
const IS_FETCH = 4;
const FOLLOWS = 8;
const IS_CROSS_SLOT = 16;
const IS_TRANSACTION_STEP = 32;

/** Upper bound on the size of a message header, of a command without its body, and of a result without its reply. */
export const MAX_COMMAND_MESSAGE_HEADER_BYTES = 56;

export interface ForwardedCommand {
  /**
   * The sequence number of the request at the sending node. The request id consists of this number, the sender's node
   * id, and the id of the sender's current boot.
   */
  readonly count: number;
  /** The attempt number. Only the result of the latest attempt is accepted. */
  readonly attempt: number;
  /**
   * The hash range of the command's keys. It is sent instead of a partition number, because the receiver may number
   * partitions differently during a split.
   */
  readonly rangeId: number;
  /**
   * The coordinator's hybrid logical clock timestamp when it first sent the command to a leader that may have executed
   * it. A retried read has the timestamp of a later write of its chain that may have run, or 0.
   */
  readonly firstSentStamp: number;
  /** The command must start within this many ms of being sent, or not at all. */
  readonly withinMs: number;
  readonly level: Level;
  readonly writes: boolean;
  /** Whether this is a retry of a command that may already have run. */
  readonly isRetry: boolean;
  /**
   * Set for a request that reads raw records from any replica. Its body is a list of keys, and its reply has that
   * replica's records.
   */
  readonly isFetch?: boolean;
  /** If positive, the command runs only after the one that is this many places before it in the message. */
  readonly gap: number;
  readonly body: Uint8Array;
  /** Default: `command`. */
  readonly role?: RequestRole;
  /** With the role `cross-slot`: the slots in which the sender has earlier writes that are still undelivered hints. */
  readonly hintedSlots?: SlotRanges | undefined;
}

/** A withdrawal cancels a command only while it is `queued` behind others, or at any time while it is `uncommitted`. */
export type WithdrawalScope = 'queued' | 'uncommitted';

const NO_BODY = new Uint8Array(0);

/**
 * Returns the entry that withdraws a request. It travels among the commands, so it cannot overtake its request.
 */
export function withdrawalOf(
  { count, rangeId }: Pick<ForwardedCommand, 'count' | 'rangeId'>,
  scope: WithdrawalScope,
): ForwardedCommand {
  const unused = { firstSentStamp: 0, level: 'quorum', writes: false, gap: 0, body: NO_BODY } as const;
  return { ...unused, count, rangeId, attempt: 0, withinMs: 0, isRetry: scope === 'uncommitted' };
}

/** Returns `undefined` if the entry is not a withdrawal. */
export function withdrawalScopeOf({ attempt, isFetch, isRetry }: ForwardedCommand): WithdrawalScope | undefined {
  if (attempt > 0 || isFetch === true) return undefined;
  return isRetry ? 'uncommitted' : 'queued';
}

/**
 * The kinds of result:
 *
 * - `answered`: the command ran, and the reply is included.
 * - `done`: the command ran once, but its reply was lost.
 * - `unknown`: it cannot be determined whether the command ran.
 * - `elsewhere`: the command did not run. `leader` is the partition's leader, or 0 if unknown.
 * - `left`: the command ran on a leader that has since stepped down. The next leader knows whether it took effect.
 * - `short`: the command did not run, because fewer followers are caught up than its consistency level requires.
 * - `fetched`: the request asked a replica for the raw records of some keys, and the reply holds them. The reply is
 *   empty if the node has no complete replica.
 * - `running`: the command is long, or waits for a long one or for the disk. Another result follows.
 * - `behind`: the command did not run, because it must wait for the result of the command that it follows, or for its
 *   sender's hints.
 * - `cross-slot`: the command did not run, because it uses other slots. It must be sent again with that role.
 * - `in-doubt`: the command did not run, because a key has an intent whose outcome cannot be determined now.
 * - `offered`: the command ran, and its reply is sent once it is accepted. `leader` holds the size of the reply.
 * - `pause-writes`: not the result of a command. Its receiver must forward no large write for `leader` ms.
 * - `withdrawn`: the command did not run, because its sender has withdrawn it.
 */
export const RESULT_KINDS = [
  'answered',
  'done',
  'unknown',
  'elsewhere',
  'left',
  'short',
  'fetched',
  'running',
  'behind',
  'cross-slot',
  'in-doubt',
  'offered',
  'pause-writes',
  'withdrawn',
] as const;

export type ResultKind = (typeof RESULT_KINDS)[number];

export interface ForwardedResult {
  readonly count: number;
  readonly attempt: number;
  readonly kind: ResultKind;
  readonly reply: ByteRange;
  readonly leader: number;
}

export interface CommandsMessage {
  readonly type: 'commands';
  /** A random id of the sender's current boot. */
  readonly bootId: number;
  /** A lower bound on the receiver's monotonic clock at the time of sending. */
  readonly sentMs: number;
  readonly commands: readonly ForwardedCommand[];
}

export interface ResultsMessage {
  readonly type: 'results';
  /** The time on the sending node's monotonic clock when it sent this message. */
  readonly nowMs: number;
  readonly results: readonly ForwardedResult[];
}

/** Identifies one attempt of a request among those of its sender. */
export type AttemptId = Pick<ForwardedResult, 'count' | 'attempt'>;

export interface AcceptancesMessage {
  readonly type: 'acceptances';
  /** The attempts whose offered replies the sender has room for. */
  readonly attempts: readonly AttemptId[];
}

export function writeAcceptances(writer: ByteWriter, attempts: readonly AttemptId[]): void {
  writer.u8(VERSION);
  writer.u8(ACCEPTANCES);
  writer.varint(attempts.length);
  for (const { count, attempt } of attempts) {
    writer.varint(count);
    writer.varint(attempt);
  }
}

/** Writes the message header. It must be followed by `count` calls of `writeCommand`. */
export function writeCommandsHeader(writer: ByteWriter, bootId: number, sentMs: number, count: number): void {
  writer.u8(VERSION);
  writer.u8(COMMANDS);
  writer.varint(bootId);
  writer.varint(sentMs);
  writer.varint(count);
}

export function writeCommand(writer: ByteWriter, command: ForwardedCommand): void {
  const { body, gap, role = 'command' } = command;
  let at = writer.grow(MAX_COMMAND_MESSAGE_HEADER_BYTES + body.length);
  const { bytes } = writer;
  const flags = (command.writes ? WRITES : 0) | (command.isRetry ? IS_RETRY : 0) | (command.isFetch ? IS_FETCH : 0);
  const roleFlag = role === 'command' ? 0 : role === 'cross-slot' ? IS_CROSS_SLOT : IS_TRANSACTION_STEP;
  bytes[at] = flags | roleFlag | (gap > 0 ? FOLLOWS : 0);
  bytes[at + 1] = encodeLevel(command.level);
  at = writeVarint(bytes, at + 2, command.count);
  at = writeVarint(bytes, at, command.attempt);
  at = writeVarint(bytes, at, command.rangeId);
  at = writeVarint(bytes, at, command.firstSentStamp);
  at = writeVarint(bytes, at, command.withinMs);
  if (gap > 0) at = writeVarint(bytes, at, gap);
  at = writeVarint(bytes, at, body.length);
  bytes.set(body, at);
  writer.end = at + body.length;
  if (roleFlag === IS_CROSS_SLOT) writeSlotRanges(writer, command.hintedSlots ?? []);
}

function writeSlotRanges(writer: ByteWriter, ranges: SlotRanges): void {
  writer.varint(ranges.length);
  for (const slot of ranges.flat()) writer.varint(slot);
}

function readSlotRange(reader: ByteReader): [number, number] {
  return [reader.varint(), reader.varint()];
}

/** Writes the message header. It must be followed by `count` calls of `writeResult`. */
export function writeResultsHeader(writer: ByteWriter, nowMs: number, count: number): void {
  writer.u8(VERSION);
  writer.u8(RESULTS);
  writer.varint(nowMs);
  writer.varint(count);
}

/** A `running` result names no leader. This value in its `leader` field means that the command waits for the disk. */
export const WAITS_FOR_DISK = 1;

export function writeResult(writer: ByteWriter, { count, attempt, kind, leader, reply }: ForwardedResult): void {
  let at = writer.grow(MAX_COMMAND_MESSAGE_HEADER_BYTES);
  const { bytes } = writer;
  at = writeVarint(bytes, at, count);
  at = writeVarint(bytes, at, attempt);
  bytes[at] = kind === 'answered' ? 0 : RESULT_KINDS.indexOf(kind);
  at = writeVarint(bytes, at + 1, leader);
  writer.end = writeVarint(bytes, at, reply.length);
  writer.range(reply);
}

type CommandMessage = CommandsMessage | ResultsMessage | AcceptancesMessage;

export function decodeCommandMessage(bytes: Uint8Array): CommandMessage {
  const reader: ByteReader = new ByteReader('a forwarded-command message', bytes);
  const version = reader.u8();
  if (version !== VERSION) throw reader.error(`unsupported version ${version}; this node supports version ${VERSION}`);
  const message = readMessage(reader);
  reader.require(reader.isDone, 'bytes are left over');
  return message;
}

function readMessage(reader: ByteReader): CommandMessage {
  switch (reader.u8()) {
    case COMMANDS:
      return {
        type: 'commands',
        bootId: reader.varint(),
        sentMs: reader.varint(),
        commands: readList(reader, readCommand),
      };
    case RESULTS:
      return { type: 'results', nowMs: reader.varint(), results: readList(reader, readResult) };
    case ACCEPTANCES:
      return { type: 'acceptances', attempts: readList(reader, readAttemptId) };
    default:
      throw reader.error('unknown message type');
  }
}

function readAttemptId(reader: ByteReader): AttemptId {
  return { count: reader.varint(), attempt: reader.varint() };
}

function readList<T>(reader: ByteReader, read: (reader: ByteReader, index: number) => T): T[] {
  const count = reader.varint();
  // Each item takes at least one byte, so this rejects an impossible count before allocating.
  reader.need(count);
  const items: T[] = [];
  for (let n = 0; n < count; n += 1) items.push(read(reader, n));
  return items;
}

function readCommand(reader: ByteReader, index: number): ForwardedCommand {
  const flags = reader.u8();
  reader.require(flags < IS_CROSS_SLOT + IS_TRANSACTION_STEP, 'unknown flag');
  const level = decodeLevel(reader.u8());
  reader.require(level !== undefined, 'unknown consistency level');
  return {
    count: reader.varint(),
    attempt: reader.varint(),
    rangeId: reader.varint(),
    firstSentStamp: reader.varint(),
    withinMs: reader.varint(),
    level,
    writes: (flags & WRITES) !== 0,
    isRetry: (flags & IS_RETRY) !== 0,
    isFetch: (flags & IS_FETCH) !== 0,
    gap: (flags & FOLLOWS) === 0 ? 0 : readGap(reader, index),
    body: reader.raw(reader.varint()),
    role: flags < IS_CROSS_SLOT ? 'command' : flags < IS_TRANSACTION_STEP ? 'cross-slot' : 'transaction-step',
    hintedSlots: (flags & IS_CROSS_SLOT) === 0 ? undefined : readList(reader, readSlotRange),
  };
}

function readGap(reader: ByteReader, index: number): number {
  const gap = reader.varint();
  reader.require(gap > 0 && gap <= index, 'a command follows one that is not in the message');
  return gap;
}

function readResult(reader: ByteReader): ForwardedResult {
  const count = reader.varint();
  const attempt = reader.varint();
  const kind = RESULT_KINDS[reader.u8()];
  reader.require(kind !== undefined, 'unknown result kind');
  const leader = reader.varint();
  return { count, attempt, kind, leader, reply: reader.range(reader.varint()) };
}
