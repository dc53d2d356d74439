/** Messages about leaders as fast-check draws them: often with what the item before has, as real ones. */
import fc from 'fast-check';
import { pack } from '../../../src/replication/codec/entries.ts';
import type {
  Ack,
  Ballot,
  Claim,
  CommandName,
  Frame,
  Hint,
  HintMessage,
  Inquiry,
  Inventory,
  Join,
  Message,
  Offer,
  Piece,
  Question,
  Refusal,
  Taken,
  Vote,
} from '../../../src/replication/messages.ts';
import type { Position } from '../../../src/replication/position.ts';
import { NO_TERM, type Term } from '../../../src/replication/term.ts';

function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record<T>(model, { noNullPrototype: true });
}

/** Small ones often, so that neighbours are alike; and every length that a number can have. */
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
const position: fc.Arbitrary<Position> = record({ term, number });
/** A leader that has led, so not `NO_TERM`. */
const released: fc.Arbitrary<Term | undefined> = fc.option(
  term.filter(({ placement, count, node }) => placement + count + node > 0),
  { nil: undefined },
);

const inventory: fc.Arbitrary<Inventory> = record({
  state: fc.constantFrom('whole', 'behind', 'empty', 'old', 'damaged'),
  commit: position,
  tail: bytes,
  base: number,
});

const claim: fc.Arbitrary<Claim> = record({ partition, term, position, asks: fc.boolean(), released });

const vote: fc.Arbitrary<Vote> = record({ partition, term, inventory: fc.option(inventory, { nil: undefined }) }).map(
  (drawn) => ({ ...drawn, asked: drawn.inventory === undefined }),
);

const refusal: fc.Arbitrary<Refusal> = record({
  partition,
  term,
  reason: fc.constantFrom('term', 'ahead', 'lease', 'placement', 'cannot'),
  promised: fc.oneof(fc.constant(NO_TERM), term),
  placement: number,
  waitMs: timeMs,
});

const question: fc.Arbitrary<Question> = record({ partition, term });
const someBytes: fc.Arbitrary<Uint8Array | undefined> = fc.option(bytes, { nil: undefined });
const inquiry: fc.Arbitrary<Inquiry> = record({ partition, term, from: someBytes });
const offer: fc.Arbitrary<Offer> = record({ partition, term, changes: bytes, next: someBytes });
const name: fc.Arbitrary<CommandName> = record({ node: number, boot: number, count: number });
const entries = fc.array(record({ partition: fc.nat(), changes: bytes })).map(pack);
const join: fc.Arbitrary<Join> = record({
  partition,
  term,
  since: position,
  changes: bytes,
  commands: fc.array(record({ name, stamp: number, reply: bytes }), { maxLength: 5 }),
  commandsSince: number,
});
const hint: fc.Arbitrary<Hint> = record({ name, partition, stamp: number, changes: bytes });
const taken: fc.Arbitrary<Taken> = record({ name, at: position });
const piece: fc.Arbitrary<Piece> = record({
  partition,
  term,
  changes: bytes,
  isFirst: fc.boolean(),
  inPlace: fc.boolean(),
});

const frame: fc.Arbitrary<Frame> = record({
  type: fc.constant('frame'),
  stream: record({ boot: number, count: number }),
  number,
  committed: number,
  sentMs: timeMs,
  stamp: number,
  left: fc.array(partition),
  entries,
  commands: fc.array(record({ partition, name, reply: bytes })),
  receipt: fc.option(record({ stream: record({ boot: number, count: number }), number, echoMs: timeMs }), {
    nil: undefined,
  }),
  questions: fc.array(inquiry),
  pieces: fc.array(piece),
  joins: fc.array(join),
  yours: fc.array(question),
  horizon: number,
  settled: fc.array(partition),
});

const ack: fc.Arbitrary<Ack> = record({
  type: fc.constant('ack'),
  stream: record({ boot: number, count: number }),
  number,
  echoMs: timeMs,
  condition: fc.nat(3),
  apart: fc.array(question),
  inventories: fc.array(record({ partition, term, has: inventory })),
  offers: fc.array(offer),
});

const ballot: fc.Arbitrary<Ballot> = record({
  type: fc.constant('ballot'),
  claims: fc.array(claim),
  votes: fc.array(vote),
  refusals: fc.array(refusal),
});

const hints: fc.Arbitrary<HintMessage> = record({
  type: fc.constant('hints'),
  keep: fc.array(hint),
  kept: fc.array(name),
  give: fc.array(hint),
  taken: fc.array(taken),
});

export const message: fc.Arbitrary<Message> = fc.oneof(frame, ack, ballot, hints);
