/** The messages by which a leader compares a partition with a follower. Only nodes with the feature `trees` get them. */
import type { Reply, Request } from './envelope.ts';

/** Which records are read, and how. */
export interface TreeSubject {
  /** As the messages about leaders number them: u32. */
  readonly partition: number;
  /** In which the sender leads it: u53 each. */
  readonly term: { readonly placement: number; readonly count: number; readonly node: number };
  /** The receiver has joined; otherwise its copy is being replaced. */
  readonly isCaughtUp: boolean;
  readonly isUrgent: boolean;
  /** Tombstones with smaller stamps are left out: u53. */
  readonly horizon: number;
  /** The secret of the digests: u32 each. The first also names the comparison. */
  readonly key0: number;
  readonly key1: number;
}

/** Answered with the children of the root. */
export interface BuildTree extends Request, TreeSubject {
  readonly kind: 'build-tree';
}

/** Answered with the children of these nodes. */
export interface OpenTree extends Request {
  readonly kind: 'open-tree';
  readonly key0: number;
  readonly nodes: readonly number[];
}

export interface TreeNodes extends Reply {
  readonly kind: 'tree-nodes';
  /** Those that have records: u32 each. */
  readonly nodes: readonly { readonly node: number; readonly low: number; readonly high: number }[];
}

/** Asks for the keys below these leaves. */
export interface DigestKeys extends Request, TreeSubject {
  readonly kind: 'digest-keys';
  readonly leaves: readonly number[];
}

export interface KeysDigested extends Reply {
  readonly kind: 'key-digests';
  /** The engine's keys, in order. */
  readonly digests: readonly { readonly key: Uint8Array; readonly low: number; readonly high: number }[];
  /** More keys follow the last one. */
  readonly isCut: boolean;
}

export type TreeMessage = BuildTree | OpenTree | TreeNodes | DigestKeys | KeysDigested;
