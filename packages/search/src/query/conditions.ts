/** Parses the conditions on fields other than `TEXT`: lists of tags, comparisons, ranges, circles and vectors. */
import { latin1Bytes } from '@torc/base/bytes';
import { METRES_PER_UNIT } from '@torc/base/geo/area';
import { isValidPosition } from '@torc/base/geo/geohash';
import { boundedNumber } from '../arguments.ts';
import { quoted, refuse } from '../errors.ts';
import type { Field } from '../index/schema.ts';
import { distanceFrom, roundDistance, storedVector, vectorBytes } from '../index/vectors.ts';
import { foldCase, isSpace, unescaped } from '../index/words.ts';
import type { Scanner } from '../scanner.ts';
import { numberIn } from '../values.ts';
import { type Bound, circle, patternLeaf, rangeLeaf } from './leaves.ts';
import { type Clause, combined, NOTHING, type VectorProbe } from './tree.ts';

const LOWEST: Bound = { value: Number.NEGATIVE_INFINITY, isExclusive: false };
const HIGHEST: Bound = { value: Number.POSITIVE_INFINITY, isExclusive: false };

/**
 * Returns the queried field if it has this type. In dialect 1, any other field gives `undefined` and matches nothing.
 */
export type FieldOfType = (type: Field['type']) => Field | undefined;

/** Parses what follows `{`. */
export function parseTags(scanner: Scanner, field: Field | undefined): Clause {
  const tags: Clause[] = [];
  do {
    scanner.countClause();
    const before = scanner.accept('*');
    if (scanner.match(/w'[^']*'\s*[|}]/y) !== undefined) refuseWildcardPattern();
    const tag = scanner.peek() === '"' ? unescaped(scanner.quotation()) : (scanner.parameter() ?? bareTag(scanner));
    const after = scanner.acceptAdjacent('*');
    if (field === undefined) continue;
    if (tag === '' && !before && !after) requireEmptyValues([field]);
    const scope = { fields: [field], scoredFields: [field] };
    tags.push(patternLeaf(scope, field.flags.has('CASESENSITIVE') ? tag : foldCase(tag), { before, after }));
  } while (scanner.accept('|'));
  scanner.expect('}');
  return combined('or', tags);
}

/** Parses the number that follows a comparison operator. */
export function parseComparison(scanner: Scanner, field: Field, operator: string): Clause {
  const bound = { value: parseNumber(scanner), isExclusive: operator.length === 1 };
  const range = rangeLeaf(field, operator.startsWith('<') ? LOWEST : bound, operator.startsWith('>') ? HIGHEST : bound);
  return operator === '!=' ? { kind: 'not', child: range } : range;
}

/** Parses what follows `[`: one number, two bounds, or a longitude, a latitude, a radius and its unit. */
export function parseRange(scanner: Scanner, fieldOfType: FieldOfType): Clause {
  const min = parseBound(scanner);
  const max = scanner.peek() === ']' && !min.isExclusive ? min : parseBound(scanner);
  if (scanner.accept(']')) {
    const field = fieldOfType('NUMERIC');
    return field === undefined ? NOTHING : rangeLeaf(field, min, max);
  }
  if (min.isExclusive || max.isExclusive || scanner.peek() === '') scanner.fail('expected ]');
  const centre = { longitude: min.value, latitude: max.value };
  const radius = parseNumber(scanner);
  const unit = parseArgument(scanner, 'a unit');
  scanner.expect(']');
  const metres = METRES_PER_UNIT.find(([name]) => name === unit.toLowerCase())?.[1];
  if (metres === undefined) refuse(`Invalid GeoFilter unit ${quoted(unit)}: use m, km, ft or mi`);
  if (!isValidPosition(centre)) refuse(`Invalid GeoFilter longitude,latitude pair ${min.value},${max.value}`);
  if (radius <= 0) refuse('Invalid GeoFilter radius: it must be positive');
  const field = fieldOfType('GEO');
  return field === undefined ? NOTHING : circle(field, centre, radius * metres);
}

/** Parses what follows `[VECTOR_RANGE`. */
export function parseVectorRange(scanner: Scanner, field: Field): VectorProbe {
  const radius = boundedNumber('VECTOR_RANGE', parseArgument(scanner, 'a radius'), Number.POSITIVE_INFINITY);
  const probe = parseVector(scanner, field, radius);
  scanner.expect(']');
  return probe;
}

export function parseVector(scanner: Scanner, field: Field, radius: number): VectorProbe {
  const space = field.vector ?? refuse(`Expected a VECTOR field, which ${quoted(field.name)} is not`);
  const blob = scanner.parameter() ?? scanner.fail('expected the parameter that holds the vector');
  if (blob.length !== vectorBytes(space)) {
    refuse(`query vector blob size (${blob.length}) does not match index's expected size (${vectorBytes(space)})`);
  }
  const vector = storedVector(space, latin1Bytes(blob)) ?? refuse('the query vector has an element that is not finite');
  return { field, distance: distanceFrom(space, vector), radius: roundDistance(space, radius) };
}

/** Reads a parameter, or a literal number or name. */
export function parseArgument(scanner: Scanner, what: string): string {
  return scanner.parameter() ?? scanner.match(/[\w.+\x80-\xff-]+/y) ?? scanner.fail(`expected ${what}`);
}

export function requireEmptyValues(fields: readonly Field[]): void {
  if (!fields.some(({ flags }) => flags.has('INDEXEMPTY'))) {
    refuse('an empty string can be searched only in a field with INDEXEMPTY');
  }
}

export function refuseWildcardPattern(): never {
  return refuse("wildcard patterns (w'...') are not supported: use a prefix, a suffix or an infix");
}

/** Reads a tag without quotes. It may contain spaces and punctuation, apart from the syntax of the list. */
function bareTag(scanner: Scanner): string {
  const { text, at: start } = scanner;
  for (let at = start; at < text.length && !'|{}*'.includes(text.charAt(at)); at += 1) {
    const isBlank = isSpace(text.charCodeAt(at));
    if (text[at] === '\\' && at + 1 < text.length) at += 1;
    if (!isBlank) scanner.at = at + 1;
  }
  return scanner.at > start ? unescaped(text.slice(start, scanner.at)) : scanner.fail('expected a tag');
}

function parseBound(scanner: Scanner): Bound {
  const isExclusive = scanner.accept('(');
  const value = parseNumber(scanner);
  scanner.accept(',');
  return { value, isExclusive };
}

function parseNumber(scanner: Scanner): number {
  const sign = scanner.match(/[+-](?=\$)/y) === '-' ? -1 : 1;
  const text = parseArgument(scanner, 'a number');
  return sign * (numberIn(text) ?? scanner.fail(`${quoted(text)} is not a number`));
}
