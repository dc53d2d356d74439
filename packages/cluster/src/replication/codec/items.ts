/**
 * The encodings of list items. Each pair of functions writes and reads the same fields in the same order. `before` is
 * the previous item of the list, whose values are the defaults.
 */
import { assert } from '@torc/base/assert';
import type { MessageItemReader } from './item-reader.ts';
import type { MessageItemWriter } from './item-writer.ts';
import { REPLICATION_LIMITS as LIMITS } from './limits.ts';
import type { ReplicaDataStatus } from '../persisted-state.ts';
import type {
  Ack,
  VoteRequest,
  RequestId,
  ReplicatedRequest,
  Hint,
  ProbeRequest,
  ReplicaStateForNewLeader,
  CatchUpMessage,
  SavedReply,
  LoggedRequest,
  FollowerRecordsToMerge,
  FullCopyChunk,
  PartitionTerm,
  RefusalReason,
  VoteRefusal,
  HintCommitAck,
  Vote,
} from '../messages.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

type ProbeReply = Ack['inventories'][number];

/** A replica state or a refusal reason is encoded as its index in the corresponding list below. */
const STATES: readonly [ReplicaDataStatus, ...ReplicaDataStatus[]] = ['whole', 'behind', 'empty', 'old', 'damaged'];
const REASONS: readonly [RefusalReason, ...RefusalReason[]] = ['term', 'ahead', 'lease', 'placement', 'cannot'];

export function writeVoteRequest(
  writer: MessageItemWriter,
  request: VoteRequest,
  before: VoteRequest | undefined,
): void {
  writePartitionTerm(writer, request, before);
  writer.position(request.position, before?.position);
  writer.flag(request.isPreVote);
  writer.term(request.released, before?.released);
}

export function readVoteRequest(reader: MessageItemReader, before: VoteRequest | undefined): VoteRequest {
  return {
    ...readPartitionTerm(reader, before),
    position: reader.position(before?.position),
    isPreVote: reader.flag(),
    released: someTerm(reader.term(before?.released)),
  };
}

export function writeVote(writer: MessageItemWriter, vote: Vote, before: Vote | undefined): void {
  assert(vote.isPreVote === (vote.inventory === undefined), 'a vote has an inventory, and a pre-vote has none');
  writePartitionTerm(writer, vote, before);
  if (writer.flag(vote.inventory !== undefined))
    writeInventory(writer, vote.inventory as ReplicaStateForNewLeader, before?.inventory);
}

export function readVote(reader: MessageItemReader, before: Vote | undefined): Vote {
  const { partition, term } = readPartitionTerm(reader, before);
  const inventory = reader.flag() ? readInventory(reader, before?.inventory) : undefined;
  return { partition, term, isPreVote: inventory === undefined, inventory };
}

export function writeVoteRefusal(
  writer: MessageItemWriter,
  refusal: VoteRefusal,
  before: VoteRefusal | undefined,
): void {
  writePartitionTerm(writer, refusal, before);
  writer.oneOf(REASONS, refusal.reason, before?.reason);
  writer.term(refusal.promised, before?.promised);
  writer.number(refusal.placement, before?.placement);
  writer.durationMs(refusal.waitMs, before?.waitMs);
}

export function readVoteRefusal(reader: MessageItemReader, before: VoteRefusal | undefined): VoteRefusal {
  return {
    ...readPartitionTerm(reader, before),
    reason: reader.oneOf(REASONS, before?.reason),
    promised: reader.term(before?.promised),
    placement: reader.number(before?.placement),
    waitMs: reader.durationMs(before?.waitMs),
  };
}

export function writeReplicatedRequest(
  writer: MessageItemWriter,
  request: ReplicatedRequest,
  before: ReplicatedRequest | undefined,
): void {
  writer.partition(request.partition, before?.partition);
  writeRequestId(writer, request.id, before?.id);
  writer.blob(request.reply);
}

export function readReplicatedRequest(
  reader: MessageItemReader,
  before: ReplicatedRequest | undefined,
): ReplicatedRequest {
  const partition = reader.partition(before?.partition);
  return { partition, id: readRequestId(reader, before?.id), reply: readReply(reader) };
}

export function writePartitionTerm(
  writer: MessageItemWriter,
  probe: PartitionTerm,
  before: PartitionTerm | undefined,
): void {
  writer.partition(probe.partition, before?.partition);
  writer.term(probe.term, before?.term);
}

export function readPartitionTerm(reader: MessageItemReader, before: PartitionTerm | undefined): PartitionTerm {
  return {
    partition: reader.partition(before?.partition),
    term: reader.term(before?.term),
  };
}

export function writeProbeRequest(
  writer: MessageItemWriter,
  probe: ProbeRequest,
  before: ProbeRequest | undefined,
): void {
  writePartitionTerm(writer, probe, before);
  if (writer.flag(probe.from !== undefined)) writer.blob(probe.from as Uint8Array);
}

export function readProbeRequest(reader: MessageItemReader, before: ProbeRequest | undefined): ProbeRequest {
  const probe = readPartitionTerm(reader, before);
  return { ...probe, from: reader.flag() ? reader.blob() : undefined };
}

export function writeFollowerRecordsToMerge(
  writer: MessageItemWriter,
  offer: FollowerRecordsToMerge,
  before: FollowerRecordsToMerge | undefined,
): void {
  writePartitionTerm(writer, offer, before);
  writer.blob(offer.changes);
  if (writer.flag(offer.next !== undefined)) writer.blob(offer.next as Uint8Array);
}

export function readFollowerRecordsToMerge(
  reader: MessageItemReader,
  before: FollowerRecordsToMerge | undefined,
): FollowerRecordsToMerge {
  const probe = readPartitionTerm(reader, before);
  return { ...probe, changes: reader.blob(), next: reader.flag() ? reader.blob() : undefined };
}

export function writeFullCopyChunk(
  writer: MessageItemWriter,
  piece: FullCopyChunk,
  before: FullCopyChunk | undefined,
): void {
  writePartitionTerm(writer, piece, before);
  writer.blob(piece.changes);
  writer.flag(piece.isFirst);
  writer.flag(piece.inPlace);
}

export function readFullCopyChunk(reader: MessageItemReader, before: FullCopyChunk | undefined): FullCopyChunk {
  return {
    ...readPartitionTerm(reader, before),
    changes: reader.blob(),
    isFirst: reader.flag(),
    inPlace: reader.flag(),
  };
}

export function writeCatchUpMessage(
  writer: MessageItemWriter,
  catchUp: CatchUpMessage,
  before: CatchUpMessage | undefined,
): void {
  writePartitionTerm(writer, catchUp, before);
  writer.position(catchUp.since, before?.since);
  writer.blob(catchUp.changes);
  writer.number(catchUp.requestsSince, before?.requestsSince);
  writer.list(catchUp.requests, writeLoggedRequest);
}

export function readCatchUpMessage(reader: MessageItemReader, before: CatchUpMessage | undefined): CatchUpMessage {
  return {
    ...readPartitionTerm(reader, before),
    since: reader.position(before?.since),
    changes: reader.blob(),
    requestsSince: reader.number(before?.requestsSince),
    requests: reader.list(readLoggedRequest),
  };
}

function writeLoggedRequest(
  writer: MessageItemWriter,
  request: LoggedRequest,
  before: LoggedRequest | undefined,
): void {
  writeRequestId(writer, request.id, before?.id);
  writer.number(request.stamp, before?.stamp);
  writer.blob(request.reply);
}

function readLoggedRequest(reader: MessageItemReader, before: LoggedRequest | undefined): LoggedRequest {
  const id = readRequestId(reader, before?.id);
  return { id, stamp: reader.number(before?.stamp), reply: readReply(reader) };
}

function readReply(reader: MessageItemReader): SavedReply {
  const reply = reader.blob();
  reader.require(reply.length <= LIMITS.replyBytes, 'a replicated command reply is too large');
  return reply;
}

export function writeHint(writer: MessageItemWriter, hint: Hint, before: Hint | undefined): void {
  writer.partition(hint.partition, before?.partition);
  writeRequestId(writer, hint.id, before?.id);
  writer.number(hint.stamp, before?.stamp);
  writer.blob(hint.changes);
}

export function readHint(reader: MessageItemReader, before: Hint | undefined): Hint {
  return {
    partition: reader.partition(before?.partition),
    id: readRequestId(reader, before?.id),
    stamp: reader.number(before?.stamp),
    changes: reader.briefBlob(),
  };
}

export function writeHintCommitAck(
  writer: MessageItemWriter,
  taken: HintCommitAck,
  before: HintCommitAck | undefined,
): void {
  writeRequestId(writer, taken.id, before?.id);
  writer.position(taken.at, before?.at);
}

export function readHintCommitAck(reader: MessageItemReader, before: HintCommitAck | undefined): HintCommitAck {
  return { id: readRequestId(reader, before?.id), at: reader.position(before?.at) };
}

/**
 * Writes a request id as three fields: node, boot number and counter. A node's counters are consecutive, so most ids
 * can be derived from the previous id in the list. A field that can be derived takes only one bit.
 */
export function writeRequestId(writer: MessageItemWriter, id: RequestId, before: RequestId | undefined): void {
  writer.number(id.node, before?.node);
  writer.number(id.boot, before?.boot);
  writer.number(id.count, following(before));
}

export function readRequestId(reader: MessageItemReader, before: RequestId | undefined): RequestId {
  return {
    node: reader.number(before?.node),
    boot: reader.number(before?.boot),
    count: reader.number(following(before)),
  };
}

function following(before: RequestId | undefined): number {
  return before === undefined || before.count === Number.MAX_SAFE_INTEGER ? 0 : before.count + 1;
}

export function writeProbeReply(writer: MessageItemWriter, reply: ProbeReply, before: ProbeReply | undefined): void {
  writePartitionTerm(writer, reply, before);
  writeInventory(writer, reply.inventory, before?.inventory);
}

export function readProbeReply(reader: MessageItemReader, before: ProbeReply | undefined): ProbeReply {
  return {
    ...readPartitionTerm(reader, before),
    inventory: readInventory(reader, before?.inventory),
  };
}

function writeInventory(
  writer: MessageItemWriter,
  inventory: ReplicaStateForNewLeader,
  before: ReplicaStateForNewLeader | undefined,
): void {
  writer.oneOf(STATES, inventory.state, before?.state);
  writer.position(inventory.commit, before?.commit);
  writer.blob(inventory.tail);
  writer.number(inventory.base, before?.base);
}

function readInventory(
  reader: MessageItemReader,
  before: ReplicaStateForNewLeader | undefined,
): ReplicaStateForNewLeader {
  return {
    state: reader.oneOf(STATES, before?.state),
    commit: reader.position(before?.commit),
    tail: reader.blob(),
    base: reader.number(before?.base),
  };
}

export function writePartitionNumber(writer: MessageItemWriter, partition: number, before: number | undefined): void {
  writer.partition(partition, before);
}

export function readPartitionNumber(reader: MessageItemReader, before: number | undefined): number {
  return reader.partition(before);
}

/** Converts `NO_TERM`, which stands for an absent term on the wire, to `undefined`. */
function someTerm(term: Term): Term | undefined {
  return compareTerms(term, NO_TERM) === 0 ? undefined : term;
}
