/**
 * What a node writes down of the protocol, in the same batch as the data that it speaks of.
 *
 * 1. One mark for each stream says how far all partitions go that follow it: a frame writes one mark, however many partitions it has.
 * 2. A copy that follows a stream goes as far as the stream's mark. When it stops following, its position is written down and stays.
 * 3. What a leader says to be committed is true of a partition only from the number of its join on.
 */
import { NOWHERE, type Position } from './position.ts';
import type { Term } from './term.ts';

/** The frames from one node to another, in order and without a hole. The higher name is the newer stream. */
export interface StreamName {
  /** How often the sender has started. */
  readonly boot: number;
  /** Counts its streams since. */
  readonly count: number;
}

/** Below 0: `a` is the older stream. */
export function compareStreams(a: StreamName, b: StreamName): number {
  return a.boot - b.boot || a.count - b.count;
}

export interface StreamMark {
  /** The node whose frames they are; the node itself for its own. */
  readonly from: number;
  readonly name: StreamName;
  /** Of the last frame that was put in place. */
  number: number;
  /** Everything up to this number is committed, in all partitions that the sender leads. */
  committed: number;
  /** Nobody brings a write with a smaller stamp any more: a tombstone below that counts as absent. */
  horizon: number;
}

/**
 * `old`: it has what was written before there were leaders, and a leader may lack some of that (`old-copies.ts`). `whole`: it has everything up to its position. `behind`: a leader is replacing it, part by part; it has no position, so it votes but
 * cannot be elected. `empty`: its disk was lost, or never had it; it does not vote either. `damaged`: it has lost records, but
 * knows how far it went; it cannot be elected, and votes for no copy that is behind that position.
 */
export type CopyState = 'whole' | 'behind' | 'empty' | 'old' | 'damaged';

export interface Copy {
  readonly state: CopyState;
  /** The position: where it stopped, or where it joined `stream`. */
  readonly at: Position;
  /** The last commit that was known before it joined. */
  readonly commit: Position;
  /** As it was before it joined `stream`. */
  readonly horizon: number;
  /** What it follows; a leader's copy follows the leader's own frames. */
  readonly stream: StreamMark | undefined;
}

export interface PartitionMark {
  /** The highest term that this node promised: nothing of a lower one is taken. */
  readonly promised: Term;
  readonly copy: Copy;
}

/**
 * No change of a partition was committed after `from`, up to and including `upTo`. That stays true whatever becomes of
 * the copy that noted it. Frames without changes move positions on, so replicas with equal records rarely have equal
 * commits; without this a start could not tell that they are equal.
 */
export interface QuietSpan {
  readonly from: Position;
  readonly upTo: Position;
}

export function positionOf({ state, at, stream }: Copy): Position {
  if (state === 'behind' || state === 'empty') return NOWHERE;
  return stream === undefined || state === 'damaged'
    ? at
    : { term: at.term, number: Math.max(at.number, stream.number) };
}

/** Up to where a copy is known to be committed. */
export function commitOf({ at, commit, stream }: Copy): Position {
  if (stream === undefined || stream.committed < at.number) return commit;
  return { term: at.term, number: Math.min(stream.committed, stream.number) };
}

/** It never falls. */
export function horizonOf({ horizon, stream }: Copy): number {
  return Math.max(horizon, stream?.horizon ?? 0);
}

/** The copy as it stays when it stops following. */
export function stopped(copy: Copy): Copy {
  const { state, stream } = copy;
  if (stream === undefined) return copy;
  return { state, at: positionOf(copy), commit: commitOf(copy), horizon: horizonOf(copy), stream: undefined };
}
