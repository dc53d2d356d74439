/**
 * What nodes say to each other about leaders. Claims, votes and refusals may be lost, late and doubled. A frame comes on a stream: in order,
 * and when one is missing the stream has ended. Acknowledgements of a stream come back in order, too.
 *
 * Each list is for many partitions, so an election of all partitions of a node is one message to each peer.
 */
import type { Changes, Keys } from './changes.ts';
import type { Entries } from './codec/entries.ts';
import type { CopyState, StreamName } from './marks.ts';
import type { Position } from './position.ts';
import type { Term } from './term.ts';

export interface VoteRequest {
  readonly partition: number;
  readonly term: Term;
  readonly position: Position;
  /** Whether the node would vote; nothing is promised. */
  readonly isPreVote: boolean;
  /** The leader of this term handed over: the leases that it had mean nothing any more. */
  readonly released: Term | undefined;
}

/** What a replica has. It stays true until the leader of the term that was promised changes it. */
export interface Inventory {
  readonly state: CopyState;
  readonly commit: Position;
  /** The keys in what it does not know to be committed. */
  readonly tail: Keys;
  /** Of an old copy: what it had when its node started, as a number (`Replica.base`). 0: that is not known. */
  readonly base: number;
}

export interface Vote {
  readonly partition: number;
  readonly term: Term;
  readonly isPreVote: boolean;
  /** With a promise only. */
  readonly inventory: Inventory | undefined;
}

/**
 * `term`: a higher one is promised. `ahead`: the voter's copy goes further, and it claims now. `lease`: a leader may still count on the
 * voter. `placement`: one of the two knows newer replicas. `cannot`: the voter has no vote.
 */
export type RefusalReason = 'term' | 'ahead' | 'lease' | 'placement' | 'cannot';

export interface VoteRefusal {
  readonly partition: number;
  /** Of the claim. */
  readonly term: Term;
  readonly reason: RefusalReason;
  /** The highest term that the voter knows. */
  readonly promised: Term;
  /** The newest placement that the voter knows. */
  readonly placement: number;
  /** With `lease`: how long it still runs. */
  readonly waitMs: number;
}

/** Of a command that one node forwarded to another. It keeps its name when it is sent again. */
export interface RequestId {
  readonly node: number;
  readonly boot: number;
  readonly count: number;
}

/** What a command answered, as its leader wrote it. Empty: it is not kept, since it is large, or can be known without being told. */
export type KeptReply = Uint8Array;

export interface LoggedRequest {
  readonly id: RequestId;
  readonly reply: KeptReply;
  /** Of the leader that carried it out, or a later one. */
  readonly stamp: number;
}

export interface CatchUp {
  readonly partition: number;
  readonly term: Term;
  /** All that the follower lacked up to this commit of its own, and the keys of its tail as the leader has them. */
  readonly since: Position;
  readonly changes: Changes;
  /** What the leader knows to have been carried out after `since`, and from which stamp on it knows all. */
  readonly requests: readonly LoggedRequest[];
  readonly requestsSince: number;
}

/** A part of a copy that is replaced as a whole. A `Join` ends it. */
export interface Piece {
  readonly partition: number;
  readonly term: Term;
  /** None in the first one: what the leader does not know to be committed comes between that and the others. */
  readonly changes: Changes;
  readonly isFirst: boolean;
  /** A majority without this follower has all that it ever acknowledged. Otherwise its old copy stays until all of the new one is there. */
  readonly inPlace: boolean;
}

/** "What do you have?": the follower promises the term, and then its inventory stays true. */
export interface PartitionTerm {
  readonly partition: number;
  readonly term: Term;
}

/** What a leader asks: for an inventory, or for the records of an old copy. */
export interface ProbeRequest extends PartitionTerm {
  /** The records from this key on are to come, or from the beginning where it has no bytes. Undefined: the inventory. */
  readonly from: Uint8Array | undefined;
}

/** A page of an old copy. */
export interface Offer extends PartitionTerm {
  readonly changes: Changes;
  /** Where the next page begins; undefined: this was the last. */
  readonly next: Uint8Array | undefined;
}

/** A forwarded command whose changes are among the entries of the same frame. */
export interface FrameRequest {
  readonly partition: number;
  readonly id: RequestId;
  /** For the node that forwarded it, if this leader dies before it answers. */
  readonly reply: KeptReply;
}

export interface Frame {
  readonly type: 'frame';
  readonly stream: StreamName;
  readonly number: number;
  /** Everything up to here is committed in all partitions that the sender leads. */
  readonly committed: number;
  /** The sender's monotonic clock. */
  readonly sentMs: number;
  /** Above every stamp that the sender gave before. */
  readonly stamp: number;
  /** Of the stream, where it has risen; otherwise 0. */
  readonly horizon: number;
  /** Partitions that the sender has stopped leading. Comes before everything else in the frame. */
  readonly left: readonly number[];
  readonly entries: Entries;
  readonly requests: readonly FrameRequest[];
  readonly probes: readonly ProbeRequest[];
  readonly pieces: readonly Piece[];
  readonly catchUps: readonly CatchUp[];
  /** Partitions that the receiver is to lead; the sender has stopped. */
  readonly handOvers: readonly PartitionTerm[];
  /** Old copies, of which everything is committed: they are whole with this frame, or are replaced from it on. */
  readonly settled: readonly number[];
  /** For the stream in the other direction: an acknowledgement that has nothing more to say. */
  receipt: Receipt | undefined;
}

/** Bits of a node's condition: reasons why it should not lead. */
export const DISK_FULL = 1;
export const STOPPING = 2;

export interface Ack {
  readonly type: 'ack';
  readonly stream: StreamName;
  /** Everything up to here is on the disk, but for partitions in `apart`. */
  readonly number: number;
  /** `sentMs` of the newest frame. */
  readonly echoMs: number;
  /** Partitions of this stream that the sender does not follow, and what it promised there. */
  readonly rejected: readonly PartitionTerm[];
  readonly inventories: readonly { readonly partition: number; readonly term: Term; readonly inventory: Inventory }[];
  readonly offers: readonly Offer[];
  /** Of the sender: `DISK_FULL`, `STOPPING`, or 0. */
  readonly condition: number;
}

export type Receipt = Pick<Ack, 'stream' | 'number' | 'echoMs'>;

export interface Ballot {
  readonly type: 'ballot';
  readonly voteRequests: readonly VoteRequest[];
  readonly votes: readonly Vote[];
  readonly refusals: readonly VoteRefusal[];
}

/** A write that was taken without the leader. */
export interface Hint {
  /** Of its command: whichever way it reaches the leader first, it is carried out once. */
  readonly id: RequestId;
  readonly partition: number;
  /** Of the write. */
  readonly stamp: number;
  /** The whole record. */
  readonly changes: Changes;
}

/** The leader has committed a hint, or something newer, at this position. */
export interface Taken {
  readonly id: RequestId;
  readonly at: Position;
}

/** Lost and doubled like ballots: hints are given again until they are taken. */
export interface HintMessage {
  readonly type: 'hints';
  /** For the receiver's disk, and what is on the sender's. */
  readonly keep: readonly Hint[];
  readonly kept: readonly RequestId[];
  /** For a leader, and what it has. */
  readonly give: readonly Hint[];
  readonly taken: readonly Taken[];
}

export type Message = Frame | Ack | Ballot | HintMessage;
