/**
 * Changes canonical text by replacing ranges of it. All ranges refer to the original text, so the edits of several
 * matches cannot disturb each other.
 */
import { CLOSE_OBJECT, COLON, COMMA, OPEN_OBJECT } from './characters.ts';
import { STEP_BYTES, type Steps } from './steps.ts';
import type { JsonText, Span } from './text.ts';
import { JsonWriter } from './writer.ts';

interface Range {
  readonly start: number;
  readonly end: number;
}

/** A string must be ASCII. It takes far less memory than a short array. */
type Part = Uint8Array | string;

/** Replaces a range, which may be empty, with the concatenation of `parts`. */
export interface Splice extends Range {
  readonly parts: readonly Part[];
}

const COMMA_BYTES = Uint8Array.of(COMMA);
const COLON_BYTES = Uint8Array.of(COLON);

/** Returns the new text. A splice that repeats another, or lies within another's range, has no effect. */
export function* applySplices(text: JsonText, splices: readonly Splice[]): Steps<Uint8Array> {
  const { bytes } = text;
  const output = new JsonWriter(splices[0]?.parts.reduce((sum, { length }) => sum + length, bytes.length) ?? 0);
  let at = 0;
  for (const { start, end, parts } of yield* outermost(text, splices)) {
    output.copy(bytes, at, start);
    for (const part of parts) {
      if (typeof part === 'string') output.ascii(part);
      else output.raw(part);
    }
    at = end;
    if (output.shouldYield()) yield;
  }
  output.copy(bytes, at, bytes.length);
  return output.written;
}

/** Sorts ranges by position, and drops those that repeat another or lie within another. */
export function* outermost<Item extends Range>(text: JsonText, ranges: readonly Item[]): Steps<readonly Item[]> {
  if (ranges.length < 2) return ranges;
  // One sort of all ranges could not pause.
  const groups = Array.from({ length: Math.floor(text.bytes.length / STEP_BYTES) + 1 }, (): Item[] => []);
  for (const range of ranges) {
    groups[Math.floor(range.start / STEP_BYTES)]?.push(range);
    if (text.spend()) yield;
  }
  const kept: Item[] = [];
  for (const group of groups) {
    for (const range of group.sort((a, b) => a.start - b.start || b.end - a.end)) {
      const previous = kept.at(-1);
      if (previous === undefined || (range.start >= previous.end && range.start > previous.start)) kept.push(range);
      if (text.spend()) yield;
    }
  }
  return kept;
}

export function replacement({ start, end }: Range, ...parts: readonly Part[]): Splice {
  return { start, end, parts };
}

/** Inserts text before the last byte of a container or string, after a comma if the container has children. */
export function appending(text: JsonText, span: Span, ...parts: readonly Uint8Array[]): Splice {
  const needsComma = text.isContainer(span) && span.end - span.start > 2;
  return { start: span.end - 1, end: span.end - 1, parts: needsComma ? [COMMA_BYTES, ...parts] : parts };
}

/** The object must not have a member of this name. */
export function addingMember(text: JsonText, object: Span, quotedName: Uint8Array, value: Uint8Array): Splice {
  return appending(text, object, quotedName, COLON_BYTES, value);
}

/** `elements` are one or more values, separated by commas. */
export function insertionBefore({ start }: Span, elements: Uint8Array): Splice {
  return { start, end: start, parts: [elements, COMMA_BYTES] };
}

/** Removes the adjacent children from `first` to `last`, with one of the commas around them. */
export function removal({ bytes }: JsonText, first: Span, last: Span = first): Splice {
  if (bytes[last.end] === COMMA) return { start: first.nameStart, end: last.end + 1, parts: [] };
  return { start: first.nameStart - Number(bytes[first.nameStart - 1] === COMMA), end: last.end, parts: [] };
}

/** Removes values other than the root. They must be the result of `outermost`. */
export function* removals(text: JsonText, spans: readonly Span[]): Steps<Splice[]> {
  const splices: Splice[] = [];
  let first: Span | undefined;
  for (const [index, span] of spans.entries()) {
    first ??= span;
    // Neighbours are removed together, because they share a comma.
    if (spans[index + 1]?.nameStart !== span.end + 1) {
      splices.push(removal(text, first, span));
      first = undefined;
    }
    if (text.spend()) yield;
  }
  return splices;
}

/** Writes the result of a merge patch (RFC 7396). Without a `target`, the patch applies to a missing value. */
export function* writeMerged(
  output: JsonWriter,
  text: JsonText,
  target: Span | undefined,
  patchText: JsonText,
  patch: Span,
): Steps {
  if (patchText.kindOf(patch) !== 'object') return output.copy(patchText.bytes, patch.start, patch.end);
  const changes = yield* patchText.membersByName(patch);
  output.u8(OPEN_OBJECT);
  const firstStart = output.end;
  const writeMember = function* (owner: JsonText, member: Span, change: Span | undefined): Steps {
    if (change !== undefined && patchText.kindOf(change) === 'null') return;
    if (output.end > firstStart) output.u8(COMMA);
    output.copy(owner.bytes, member.nameStart, change === undefined ? member.end : member.start);
    if (change !== undefined) yield* writeMerged(output, text, owner === text ? member : undefined, patchText, change);
  };
  for (const member of target !== undefined && text.kindOf(target) === 'object' ? text.children(target) : []) {
    if (member === undefined) {
      yield;
      continue;
    }
    const name = text.keyOf(member);
    yield* writeMember(text, member, changes.get(name));
    changes.delete(name);
  }
  for (const change of changes.values()) {
    yield* writeMember(patchText, change, change);
    if (patchText.spend()) yield;
  }
  output.u8(CLOSE_OBJECT);
}
