/**
 * A parsed query. Its names and parameters are resolved, and its words are normalized.
 *
 * Words, tags, patterns, numbers and places all become one kind of leaf: a range of entries with an optional test. The
 * matcher and the planner both read that leaf, so they cannot disagree about its meaning.
 */
import type { Field } from '../index/schema.ts';
import type { DistanceFunction } from '../index/vectors.ts';

/** Matches a row in which one of the fields has an entry of this kind, in the range, that passes the test. */
export interface Leaf {
  readonly kind: 'leaf';
  readonly fields: readonly Field[];
  readonly entryKind: number;
  readonly from: string;
  /** The exclusive end of the range, if it has one. */
  readonly to: string | undefined;
  readonly accepts: ((value: string) => boolean) | undefined;
  /** The fields whose entries count in the score. As in Redis, a word counts in all `TEXT` fields. */
  readonly scoredFields: readonly Field[];
}

/** A row's distance is that of the nearest vector in the field. */
export interface VectorProbe {
  readonly field: Field;
  readonly distance: DistanceFunction;
  /** The greatest distance that matches. */
  readonly radius: number;
}

export type Clause =
  | Leaf
  | { readonly kind: 'all' }
  | { readonly kind: 'and' | 'or'; readonly children: readonly Clause[] }
  | { readonly kind: 'phrase'; readonly children: readonly Leaf[] }
  | { readonly kind: 'not' | 'optional'; readonly child: Clause }
  | { readonly kind: 'weighted'; readonly child: Clause; readonly weight: number }
  | { readonly kind: 'near'; readonly probe: VectorProbe };

/** A distance that results show as a property. */
export interface NamedDistance {
  readonly name: string;
  readonly probe: VectorProbe;
}

export interface Query {
  readonly filter: Clause;
  readonly distances: readonly NamedDistance[];
  /** With `KNN`, only this many rows match: those that pass the filter and have the lowest first distance. */
  readonly neighbourCount: number | undefined;
}

export const EVERYTHING: Clause = { kind: 'all' };
export const NOTHING: Clause = { kind: 'or', children: [] };

export function combined(kind: 'and' | 'or', children: readonly Clause[]): Clause {
  return children.length === 1 ? (children[0] as Clause) : { kind, children };
}
