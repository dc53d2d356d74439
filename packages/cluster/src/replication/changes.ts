/**
 * What the protocol carries without looking at it, and the port through which it reaches the records of a partition.
 */
import { wordsOf } from '@torc/base/bytes';
import type { Entries } from './codec/entries.ts';
import type { PartitionMark, StreamMark } from './marks.ts';
import type { RequestId, Hint } from './messages.ts';
import type { Position } from './position.ts';
import type { Term } from './term.ts';

/** Whole records of a partition, as bytes of the log; applied together or not at all. Also says which keys are absent. */
export type Changes = Uint8Array;

/** Changes where they stand, among others: the hot path makes no array for each entry. */
export interface ChangeRange {
  readonly words: DataView;
  readonly start: number;
  readonly end: number;
}

export function rangeOf(changes: Changes): ChangeRange {
  return { words: wordsOf(changes), start: 0, end: changes.length };
}

export function changesIn({ words, start, end }: ChangeRange): Changes {
  return new Uint8Array(words.buffer, words.byteOffset + start, end - start);
}

/** A list of keys. */
export type Keys = Uint8Array;

/** Memory for keys. Its size stands beside it, since `byteLength` is a call into the runtime. */
export interface KeyRoom {
  readonly words: DataView;
  readonly roomBytes: number;
}

/** Keys from `from` up to, and without, `to`; without `to`, up to the end. */
export interface Range {
  readonly from: Uint8Array;
  readonly to?: Uint8Array;
}

/** A search for the differences between the leader's copy of a partition and a follower's, which goes on by itself. */
export interface Comparison {
  /** In the order of their keys. `all`: the search failed, or is not worth it. Undefined: it is under way. */
  readonly differing: readonly Range[] | 'all' | undefined;
}

/** Asks the host to send a follower the tables of a partition. */
export interface TransferOrder {
  readonly partition: number;
  readonly follower: number;
  readonly term: Term;
  /** Of the frame with the first piece. The follower has acknowledged it. */
  readonly frame: number;
  /** False: the copying has broken off, and nothing more is to be sent. */
  isWanted(): boolean;
}

/** Tables on their way to a follower, by themselves. */
export interface Transfer {
  /** The snapshot is taken. */
  readonly hasBegun: boolean;
  /** The follower has the snapshot, but for these ranges. Undefined: it is under way. */
  readonly left: readonly Range[] | 'failed' | undefined;
}

/** How the host sends whole tables. */
export interface Tables {
  /** Whether this follower can take them, and there is enough here to make it worthwhile. */
  suit(follower: number): boolean;
  send(order: TransferOrder): Transfer;
  /** Whether tables are being put in place in the copy here: nothing else may be written to it now. */
  isInstalling(partition: number): boolean;
}

export interface Page {
  /** Replaces everything in a range of the partition. */
  readonly changes: Changes;
  /** Where the next page begins; undefined: this was the last. */
  readonly next: Uint8Array | undefined;
}

/**
 * The records and marks of the partitions on this node. Every write goes into the batch that is open; all writes of one call into
 * the protocol are in one batch, and a crash keeps all of them or none.
 */
export interface Copies {
  /** The batch that is open. Batches become durable in order; the protocol is told with `durable`. */
  readonly batch: number;
  /** Puts changes in place. `at` is what a start needs to find them again in the log. */
  put(partition: number, changes: Changes, at: Position): void;
  /** As `put` for each entry, in copies that are level with the leader's. */
  putAll(entries: Entries, positionIn: (partition: number) => Position): void;
  /** Writes the keys of the changes in `[start, end)` from `at` on, as far as they fit. Answers where they would end. */
  copyKeys(changes: DataView, start: number, end: number, into: KeyRoom, at: number): number;
  /** The keys of several lists, each once. */
  keysOf(lists: readonly Keys[]): Keys;
  /** The same, in a list for each key. */
  eachKey(lists: readonly Keys[]): Keys[];
  /**
   * What these keys have here now, absent ones too; undefined: something is being loaded, and is there at a later call.
   * Keys of other partitions are left out: lists from before a doubling have some.
   */
  valuesOf(partition: number, keys: readonly Keys[]): Changes | undefined;
  /**
   * A part of the whole partition, or of these ranges of it: from the beginning, or from `next` of the page before.
   * Undefined as above.
   */
  page(partition: number, from: Uint8Array | undefined, within?: readonly Range[]): Page | undefined;
  /**
   * Merges every record of a page with the one that is here, by record rules. `changed` is given what that changed, record by record, and says with which
   * frame it leaves. False: there was no room for all of them.
   */
  gather(partition: number, page: Changes, changed: (changes: Changes) => number): boolean;
  /** This node has no replica of the partition any more. */
  drop(partition: number): void;
  markPartition(partition: number, mark: PartitionMark): void;
  markStream(mark: StreamMark): void;
  keepHint(hint: Hint): void;
  forgetHint(id: RequestId): void;
  /**
   * Merges a hint's record with the one that is here. Gives what it changed; `had`: what is here is as new or newer; `loading`: to be tried again. A
   * change leaves with frame `number`: a read of the key has to wait for that, as for what a command wrote.
   * Older siblings in the hint that are below `horizon`, and not here, are left out.
   */
  merge(partition: number, changes: Changes, number: number, horizon: number): Changes | 'had' | 'loading';
}
