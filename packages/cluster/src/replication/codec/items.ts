/**
 * The items in lists of messages about leaders, each written and read field by field in the same order. `before` is the
 * item before in the same list: what is the same there is not written again.
 */
import { assert } from '@torc/base/assert';
import type { ItemReader } from './item-reader.ts';
import type { ItemWriter } from './item-writer.ts';
import { LEADER_LIMITS as LIMITS } from './limits.ts';
import type { CopyState } from '../marks.ts';
import type {
  Ack,
  Claim,
  CommandName,
  FrameCommand,
  Hint,
  Inquiry,
  Inventory,
  Join,
  KeptReply,
  NamedCommand,
  Offer,
  Piece,
  Question,
  Reason,
  Refusal,
  Taken,
  Vote,
} from '../messages.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

/** What a follower has, in answer to a question. */
type Held = Ack['inventories'][number];

/** In this order from 0 in the protocol. */
const STATES: readonly [CopyState, ...CopyState[]] = ['whole', 'behind', 'empty', 'old', 'damaged'];
const REASONS: readonly [Reason, ...Reason[]] = ['term', 'ahead', 'lease', 'placement', 'cannot'];

export function writeClaim(writer: ItemWriter, claim: Claim, before: Claim | undefined): void {
  writeQuestion(writer, claim, before);
  writer.position(claim.position, before?.position);
  writer.flag(claim.asks);
  writer.term(claim.released, before?.released);
}

export function readClaim(reader: ItemReader, before: Claim | undefined): Claim {
  return {
    ...readQuestion(reader, before),
    position: reader.position(before?.position),
    asks: reader.flag(),
    released: someTerm(reader.term(before?.released)),
  };
}

export function writeVote(writer: ItemWriter, vote: Vote, before: Vote | undefined): void {
  assert(vote.asked === (vote.inventory === undefined), 'a vote says what the voter has if it is a promise');
  writeQuestion(writer, vote, before);
  if (writer.flag(vote.inventory !== undefined)) writeInventory(writer, vote.inventory as Inventory, before?.inventory);
}

export function readVote(reader: ItemReader, before: Vote | undefined): Vote {
  const { partition, term } = readQuestion(reader, before);
  const inventory = reader.flag() ? readInventory(reader, before?.inventory) : undefined;
  return { partition, term, asked: inventory === undefined, inventory };
}

export function writeRefusal(writer: ItemWriter, refusal: Refusal, before: Refusal | undefined): void {
  writeQuestion(writer, refusal, before);
  writer.oneOf(REASONS, refusal.reason, before?.reason);
  writer.term(refusal.promised, before?.promised);
  writer.number(refusal.placement, before?.placement);
  writer.durationMs(refusal.waitMs, before?.waitMs);
}

export function readRefusal(reader: ItemReader, before: Refusal | undefined): Refusal {
  return {
    ...readQuestion(reader, before),
    reason: reader.oneOf(REASONS, before?.reason),
    promised: reader.term(before?.promised),
    placement: reader.number(before?.placement),
    waitMs: reader.durationMs(before?.waitMs),
  };
}

export function writeFrameCommand(writer: ItemWriter, command: FrameCommand, before: FrameCommand | undefined): void {
  writer.partition(command.partition, before?.partition);
  writeName(writer, command.name, before?.name);
  writer.blob(command.reply);
}

export function readFrameCommand(reader: ItemReader, before: FrameCommand | undefined): FrameCommand {
  const partition = reader.partition(before?.partition);
  return { partition, name: readName(reader, before?.name), reply: readReply(reader) };
}

export function writeQuestion(writer: ItemWriter, question: Question, before: Question | undefined): void {
  writer.partition(question.partition, before?.partition);
  writer.term(question.term, before?.term);
}

export function readQuestion(reader: ItemReader, before: Question | undefined): Question {
  return {
    partition: reader.partition(before?.partition),
    term: reader.term(before?.term),
  };
}

export function writeInquiry(writer: ItemWriter, inquiry: Inquiry, before: Inquiry | undefined): void {
  writeQuestion(writer, inquiry, before);
  if (writer.flag(inquiry.from !== undefined)) writer.blob(inquiry.from as Uint8Array);
}

export function readInquiry(reader: ItemReader, before: Inquiry | undefined): Inquiry {
  const question = readQuestion(reader, before);
  return { ...question, from: reader.flag() ? reader.blob() : undefined };
}

export function writeOffer(writer: ItemWriter, offer: Offer, before: Offer | undefined): void {
  writeQuestion(writer, offer, before);
  writer.blob(offer.changes);
  if (writer.flag(offer.next !== undefined)) writer.blob(offer.next as Uint8Array);
}

export function readOffer(reader: ItemReader, before: Offer | undefined): Offer {
  const question = readQuestion(reader, before);
  return { ...question, changes: reader.blob(), next: reader.flag() ? reader.blob() : undefined };
}

export function writePiece(writer: ItemWriter, piece: Piece, before: Piece | undefined): void {
  writeQuestion(writer, piece, before);
  writer.blob(piece.changes);
  writer.flag(piece.isFirst);
  writer.flag(piece.inPlace);
}

export function readPiece(reader: ItemReader, before: Piece | undefined): Piece {
  return {
    ...readQuestion(reader, before),
    changes: reader.blob(),
    isFirst: reader.flag(),
    inPlace: reader.flag(),
  };
}

export function writeJoin(writer: ItemWriter, join: Join, before: Join | undefined): void {
  writeQuestion(writer, join, before);
  writer.position(join.since, before?.since);
  writer.blob(join.changes);
  writer.number(join.commandsSince, before?.commandsSince);
  writer.list(join.commands, writeCommand);
}

export function readJoin(reader: ItemReader, before: Join | undefined): Join {
  return {
    ...readQuestion(reader, before),
    since: reader.position(before?.since),
    changes: reader.blob(),
    commandsSince: reader.number(before?.commandsSince),
    commands: reader.list(readCommand),
  };
}

function writeCommand(writer: ItemWriter, command: NamedCommand, before: NamedCommand | undefined): void {
  writeName(writer, command.name, before?.name);
  writer.number(command.stamp, before?.stamp);
  writer.blob(command.reply);
}

function readCommand(reader: ItemReader, before: NamedCommand | undefined): NamedCommand {
  const name = readName(reader, before?.name);
  return { name, stamp: reader.number(before?.stamp), reply: readReply(reader) };
}

function readReply(reader: ItemReader): KeptReply {
  const reply = reader.blob();
  reader.require(reply.length <= LIMITS.replyBytes, 'a reply that is too large');
  return reply;
}

export function writeHint(writer: ItemWriter, hint: Hint, before: Hint | undefined): void {
  writer.partition(hint.partition, before?.partition);
  writeName(writer, hint.name, before?.name);
  writer.number(hint.stamp, before?.stamp);
  writer.blob(hint.changes);
}

export function readHint(reader: ItemReader, before: Hint | undefined): Hint {
  return {
    partition: reader.partition(before?.partition),
    name: readName(reader, before?.name),
    stamp: reader.number(before?.stamp),
    changes: reader.blob(),
  };
}

export function writeTaken(writer: ItemWriter, taken: Taken, before: Taken | undefined): void {
  writeName(writer, taken.name, before?.name);
  writer.position(taken.at, before?.at);
}

export function readTaken(reader: ItemReader, before: Taken | undefined): Taken {
  return { name: readName(reader, before?.name), at: reader.position(before?.at) };
}

/** Three fields. Commands of one node are counted, so the next one mostly says nothing of itself. */
export function writeName(writer: ItemWriter, name: CommandName, before: CommandName | undefined): void {
  writer.number(name.node, before?.node);
  writer.number(name.boot, before?.boot);
  writer.number(name.count, following(before));
}

export function readName(reader: ItemReader, before: CommandName | undefined): CommandName {
  return {
    node: reader.number(before?.node),
    boot: reader.number(before?.boot),
    count: reader.number(following(before)),
  };
}

function following(before: CommandName | undefined): number {
  return before === undefined || before.count === Number.MAX_SAFE_INTEGER ? 0 : before.count + 1;
}

export function writeHeld(writer: ItemWriter, held: Held, before: Held | undefined): void {
  writeQuestion(writer, held, before);
  writeInventory(writer, held.has, before?.has);
}

export function readHeld(reader: ItemReader, before: Held | undefined): Held {
  return {
    ...readQuestion(reader, before),
    has: readInventory(reader, before?.has),
  };
}

function writeInventory(writer: ItemWriter, inventory: Inventory, before: Inventory | undefined): void {
  writer.oneOf(STATES, inventory.state, before?.state);
  writer.position(inventory.commit, before?.commit);
  writer.blob(inventory.tail);
  writer.number(inventory.base, before?.base);
}

function readInventory(reader: ItemReader, before: Inventory | undefined): Inventory {
  return {
    state: reader.oneOf(STATES, before?.state),
    commit: reader.position(before?.commit),
    tail: reader.blob(),
    base: reader.number(before?.base),
  };
}

/** A partition that a node leads no more. */
export function writeLeft(writer: ItemWriter, partition: number, before: number | undefined): void {
  writer.partition(partition, before);
}

export function readLeft(reader: ItemReader, before: number | undefined): number {
  return reader.partition(before);
}

/** No leader leads in `NO_TERM`: it stands for none. */
function someTerm(term: Term): Term | undefined {
  return compareTerms(term, NO_TERM) === 0 ? undefined : term;
}
