/** Builds the leaves of a query from words, patterns, bounds and circles. */
import { coveringCells, distanceMetres } from '@torc/base/geo/area';
import { type Position, positionOfGeohashScore, scoreRangeOf } from '@torc/base/geo/geohash';
import { MISSING, NUMBER, STEM, WORD } from '../index/row.ts';
import type { Field } from '../index/schema.ts';
import { afterPrefix, insideGrid, numberOfSortable, sortableNumber } from '../index/terms.ts';
import { charactersOf, stemOf } from '../index/words.ts';
import { type Clause, combined, type Leaf } from './tree.ts';

/** The fields that a word or a tag is searched in. */
export type Scope = Pick<Leaf, 'fields' | 'scoredFields'>;

export interface Bound {
  readonly value: number;
  readonly isExclusive: boolean;
}

/** The stars before and after a word. */
export interface Wildcards {
  readonly before: boolean;
  readonly after: boolean;
}

export function exactLeaf(scope: Scope, word: string, entryKind: number = WORD): Leaf {
  return leaf(scope, entryKind, word, `${word}\0`);
}

/** Matches a word, and in stemmed fields every word with the same stem. */
export function stemmedWord(scope: Scope, word: string): Clause {
  const stemmed = { ...scope, fields: scope.fields.filter(({ flags }) => !flags.has('NOSTEM')) };
  if (stemmed.fields.length === 0) return exactLeaf(scope, word);
  const stem = stemOf(word);
  const forms = [exactLeaf(scope, word), exactLeaf(stemmed, stem, STEM)];
  return combined('or', stem === word ? forms : [...forms, exactLeaf(stemmed, stem)]);
}

export function patternLeaf(scope: Scope, part: string, { before, after }: Wildcards): Leaf {
  if (!before) return after ? leaf(scope, WORD, part, afterPrefix(part)) : exactLeaf(scope, part);
  return leaf(scope, WORD, '', undefined, (value) => (after ? value.includes(part) : value.endsWith(part)));
}

/** Matches the words within a Levenshtein distance. */
export function fuzzyLeaf(scope: Scope, word: string, maxEdits: number): Leaf {
  const characters = charactersOf(word);
  return leaf(scope, WORD, '\0', undefined, (value) => isWithinEdits(characters, charactersOf(value), 0, 0, maxEdits));
}

export function rangeLeaf(field: Field, min: Bound, max: Bound): Leaf {
  const from = sortableNumber(min.value) + (min.isExclusive ? '\0' : '');
  return leaf(unscored(field), NUMBER, from, sortableNumber(max.value) + (max.isExclusive ? '' : '\0'));
}

export function circle(field: Field, centre: Position, radiusM: number): Clause {
  const isInside = (value: string): boolean =>
    distanceMetres(centre, positionOfGeohashScore(numberOfSortable(value))) <= radiusM;
  const cells = coveringCells({ centre: insideGrid(centre), outline: { radiusM } }).map((cell) => {
    const [from, to] = scoreRangeOf(cell);
    return leaf(unscored(field), NUMBER, sortableNumber(from), sortableNumber(to), isInside);
  });
  return combined('or', cells);
}

export function missingLeaf(field: Field): Leaf {
  return exactLeaf(unscored(field), '', MISSING);
}

function leaf(
  { fields, scoredFields }: Scope,
  entryKind: number,
  from: string,
  to: string | undefined,
  accepts?: Leaf['accepts'],
): Leaf {
  return { kind: 'leaf', fields, entryKind, from, to, accepts, scoredFields };
}

function unscored(field: Field): Scope {
  return { fields: [field], scoredFields: [] };
}

/** Compares `a` from `i` with `b` from `j`. With at most three edits, trying each is cheaper than filling a table. */
function isWithinEdits(a: ArrayLike<string>, b: ArrayLike<string>, i: number, j: number, edits: number): boolean {
  if (Math.abs(a.length - i - (b.length - j)) > edits) return false;
  let same = 0;
  while (i + same < a.length && a[i + same] === b[j + same]) same += 1;
  if (i + same === a.length || j + same === b.length) return true;
  return (
    edits > 0 &&
    (isWithinEdits(a, b, i + same + 1, j + same + 1, edits - 1) ||
      isWithinEdits(a, b, i + same + 1, j + same, edits - 1) ||
      isWithinEdits(a, b, i + same, j + same + 1, edits - 1))
  );
}
