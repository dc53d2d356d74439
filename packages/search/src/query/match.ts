/** Tests a row against a query. Tags, words and numbers are compared in the row's bytes, without allocating. */
import { GAP, type Row, VECTOR, WORD } from '../index/row.ts';
import type { Clause, Leaf, VectorProbe } from './tree.ts';

/** The distance in words between two fields, or two texts of an array. */
const GAP_WORDS = 100;
/** The fixed cost of testing an entry with a pattern, in the steps of `Row.countSteps`. */
const PATTERN_STEPS = 16;

/** The row must not be a failed one, which would match a negation. */
export function matches(clause: Clause, row: Row): boolean {
  switch (clause.kind) {
    case 'leaf':
      for (const field of clause.fields) {
        row.seek(field.number);
        while (row.next()) if (matchesEntry(clause, row)) return true;
      }
      return false;
    case 'and':
      for (const child of clause.children) if (!matches(child, row)) return false;
      return true;
    case 'or':
      for (const child of clause.children) if (matches(child, row)) return true;
      return false;
    case 'phrase':
      return clause.children.every((word) => matches(word, row)) && areAdjacent(clause.children, row);
    case 'not':
      return !matches(clause.child, row);
    case 'weighted':
      return matches(clause.child, row);
    case 'near':
      return distanceOf(clause.probe, row) !== undefined;
    case 'all':
    case 'optional':
      return true;
  }
}

/** Tests the entry at the row's cursor. */
export function matchesEntry({ entryKind, from, to, accepts }: Leaf, row: Row): boolean {
  if (row.kind !== entryKind || isBelow(row, from) || (to !== undefined && !isBelow(row, to))) return false;
  if (accepts === undefined) return true;
  row.countSteps(PATTERN_STEPS + row.end - row.start);
  return accepts(row.text());
}

/** Returns `undefined` if the row has no vector within the probe's radius. */
export function distanceOf({ field, distance, radius }: VectorProbe, row: Row): number | undefined {
  let nearest: number | undefined;
  row.seek(field.number);
  while (row.next()) {
    if (row.kind !== VECTOR) continue;
    const found = distance(row.bytes, row.start);
    if (found <= (nearest ?? radius)) nearest = found;
  }
  return nearest;
}

/** Returns the positions of the words that a leaf matches, in ascending order. They run through all `TEXT` fields. */
export function positionsOf(leaf: Leaf, row: Row): number[] {
  const positions: number[] = [];
  let position = 0;
  for (const field of leaf.scoredFields) {
    if (field.type !== 'TEXT') continue;
    const isSearched = leaf.fields.includes(field);
    row.seek(field.number);
    while (row.next()) {
      position += row.kind === WORD ? 1 : row.kind === GAP ? GAP_WORDS : 0;
      if (isSearched && matchesEntry(leaf, row)) positions.push(position);
    }
    position += GAP_WORDS;
  }
  return positions;
}

function areAdjacent(words: readonly Leaf[], row: Row): boolean {
  let ends: Set<number> | undefined;
  for (const word of words) {
    const before = ends;
    ends = new Set(positionsOf(word, row).filter((position) => before?.has(position - 1) ?? true));
    if (ends.size === 0) return false;
  }
  return true;
}

function isBelow({ bytes, start, end }: Row, bound: string): boolean {
  const length = Math.min(end - start, bound.length);
  for (let i = 0; i < length; i += 1) {
    const difference = (bytes[start + i] as number) - bound.charCodeAt(i);
    if (difference !== 0) return difference < 0;
  }
  return end - start < bound.length;
}
