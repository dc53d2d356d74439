/**
 * fast-check generators for replication messages. As in real ones, an item often repeats fields of the previous item.
 */
import * as fc from 'fast-check';
import { packEntries } from '../../../src/replication/codec/entries.ts';
import type {
  Ack,
  ElectionMessage,
  VoteRequest,
  RequestId,
  Append,
  Hint,
  HintMessage,
  ProbeRequest,
  ReplicaStateForNewLeader,
  CatchUpMessage,
  Message,
  FollowerRecordsToMerge,
  FullCopyChunk,
  PartitionTerm,
  VoteRefusal,
  HintCommitAck,
  Vote,
} from '../../../src/replication/messages.ts';
import type { LogPosition } from '../../../src/replication/position.ts';
import { NO_TERM, type Term } from '../../../src/replication/term.ts';

function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record<T>(model, { noNullPrototype: true });
}

/** Often small numbers, so that adjacent items match, but also numbers of every encoded length. */
const number: fc.Arbitrary<number> = fc.oneof(
  { weight: 4, arbitrary: fc.nat(2) },
  fc.nat(300),
  fc.maxSafeNat(),
  fc.constant(Number.MAX_SAFE_INTEGER),
);
const partition: fc.Arbitrary<number> = fc.oneof(fc.nat(4), fc.nat(2 ** 14));
const timeMs: fc.Arbitrary<number> = fc.oneof(
  fc.constantFrom(0, 1, 100),
  fc.double({ min: 0, noNaN: true, noDefaultInfinity: true }),
);
const bytes: fc.Arbitrary<Uint8Array> = fc.uint8Array({ maxLength: 200 });

const term: fc.Arbitrary<Term> = record({ placement: number, count: number, node: number });
const position: fc.Arbitrary<LogPosition> = record({ term, number });
/** An optional term whose leader has transferred leadership. It is never `NO_TERM`. */
const released: fc.Arbitrary<Term | undefined> = fc.option(
  term.filter(({ placement, count, node }) => placement + count + node > 0),
  { nil: undefined },
);

const inventory: fc.Arbitrary<ReplicaStateForNewLeader> = record({
  state: fc.constantFrom('whole', 'behind', 'empty', 'old', 'damaged'),
  commit: position,
  tail: bytes,
  base: number,
});

const request: fc.Arbitrary<VoteRequest> = record({ partition, term, position, isPreVote: fc.boolean(), released });

const vote: fc.Arbitrary<Vote> = record({ partition, term, inventory: fc.option(inventory, { nil: undefined }) }).map(
  (drawn) => ({ ...drawn, isPreVote: drawn.inventory === undefined }),
);

const refusal: fc.Arbitrary<VoteRefusal> = record({
  partition,
  term,
  reason: fc.constantFrom('term', 'ahead', 'lease', 'placement', 'cannot'),
  promised: fc.oneof(fc.constant(NO_TERM), term),
  placement: number,
  waitMs: timeMs,
});

const partitionTerm: fc.Arbitrary<PartitionTerm> = record({ partition, term });
const someBytes: fc.Arbitrary<Uint8Array | undefined> = fc.option(bytes, { nil: undefined });
const probe: fc.Arbitrary<ProbeRequest> = record({ partition, term, from: someBytes });
const offer: fc.Arbitrary<FollowerRecordsToMerge> = record({ partition, term, changes: bytes, next: someBytes });
const id: fc.Arbitrary<RequestId> = record({ node: number, boot: number, count: number });
const entries = fc.array(record({ partition: fc.nat(), changes: bytes })).map(packEntries);
const catchUp: fc.Arbitrary<CatchUpMessage> = record({
  partition,
  term,
  since: position,
  changes: bytes,
  requests: fc.array(record({ id, stamp: number, reply: bytes }), { maxLength: 5 }),
  requestsSince: number,
});
const hint: fc.Arbitrary<Hint> = record({ id, partition, stamp: number, changes: bytes });
const taken: fc.Arbitrary<HintCommitAck> = record({ id, at: position });
const piece: fc.Arbitrary<FullCopyChunk> = record({
  partition,
  term,
  changes: bytes,
  isFirst: fc.boolean(),
  inPlace: fc.boolean(),
});

const append: fc.Arbitrary<Append> = record({
  type: fc.constant('append'),
  stream: record({ boot: number, count: number }),
  number,
  committed: number,
  sentMs: timeMs,
  stamp: number,
  left: fc.array(partition),
  entries,
  requests: fc.array(record({ partition, id, reply: bytes })),
  receipt: fc.option(record({ stream: record({ boot: number, count: number }), number, echoMs: timeMs }), {
    nil: undefined,
  }),
  probes: fc.array(probe),
  pieces: fc.array(piece),
  catchUps: fc.array(catchUp),
  handOvers: fc.array(partitionTerm),
  horizon: number,
  settled: fc.array(partition),
});

const ack: fc.Arbitrary<Ack> = record({
  type: fc.constant('ack'),
  stream: record({ boot: number, count: number }),
  number,
  echoMs: timeMs,
  condition: fc.nat(3),
  rejected: fc.array(partitionTerm),
  inventories: fc.array(record({ partition, term, inventory })),
  offers: fc.array(offer),
});

const ballot: fc.Arbitrary<ElectionMessage> = record({
  type: fc.constant('ballot'),
  voteRequests: fc.array(request),
  votes: fc.array(vote),
  refusals: fc.array(refusal),
});

const hints: fc.Arbitrary<HintMessage> = record({
  type: fc.constant('hints'),
  keep: fc.array(hint),
  kept: fc.array(id),
  give: fc.array(hint),
  taken: fc.array(taken),
});

export const arbitraryMessage: fc.Arbitrary<Message> = fc.oneof(append, ack, ballot, hints);
