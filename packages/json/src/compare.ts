/** Compares JSON values, which may be in different texts. */
import { compareBytes, equalBytes } from '@torc/base/bytes';
import { STEP_BYTES, type Steps } from './steps.ts';
import type { JsonText, Kind, Span } from './text.ts';

export interface Value {
  readonly text: JsonText;
  readonly span: Span;
}

/** Deep equality, in which the order of members does not matter. An integer does not equal a double. */
export function* areEqual(a: Value, b: Value): Steps<boolean> {
  if (a.span.end - a.span.start !== b.span.end - b.span.start) return false;
  if (yield* haveSameBytes(a, b)) return true;
  const kind = a.text.kindOf(a.span);
  if (!a.text.isContainer(a.span) || kind !== b.text.kindOf(b.span)) return false;
  // The lengths are equal, so `b` has no further child if it has all those of `a`.
  const members = kind === 'object' ? yield* b.text.membersByName(b.span) : undefined;
  const elements = b.text.children(b.span);
  for (const span of a.text.children(a.span)) {
    if (span === undefined) {
      yield;
      continue;
    }
    const other = members === undefined ? yield* nextChild(elements) : members.get(a.text.keyOf(span));
    if (other === undefined || !(yield* areEqual({ text: a.text, span }, { text: b.text, span: other }))) return false;
  }
  return true;
}

/**
 * Returns a negative number, zero or a positive number, or NaN if the values differ and have no order. Numbers of both
 * kinds are ordered by value, strings by code point, and `false` is less than `true`.
 */
export function* compareValues(a: Value, b: Value): Steps<number> {
  const kind = a.text.kindOf(a.span);
  const otherKind = b.text.kindOf(b.span);
  if (isNumeric(kind) && isNumeric(otherKind)) {
    const [x, y] = [a.text.numberOf(a.span), b.text.numberOf(b.span)];
    return x < y ? -1 : Number(x > y);
  }
  if (kind !== otherKind) return Number.NaN;
  if (kind === 'boolean') return Number(a.text.isTrue(a.span)) - Number(b.text.isTrue(b.span));
  if (kind !== 'string') return (yield* areEqual(a, b)) ? 0 : Number.NaN;
  const [x, y] = [yield* a.text.stringOf(a.span), yield* b.text.stringOf(b.span)];
  for (let at = 0; ; at += STEP_BYTES) {
    const end = at + STEP_BYTES;
    const order = compareBytes(x, at, Math.min(end, x.length), y, at, Math.min(end, y.length));
    if (order !== 0 || end > x.length) return order;
    yield;
  }
}

export function isNumeric(kind: Kind): boolean {
  return kind === 'integer' || kind === 'number';
}

/** The values must have the same length. */
function* haveSameBytes(a: Value, b: Value): Steps<boolean> {
  const shift = b.span.start - a.span.start;
  for (let at = a.span.start; at < a.span.end; at += STEP_BYTES) {
    const end = Math.min(at + STEP_BYTES, a.span.end);
    if (a.text.spend(end - at)) yield;
    if (!equalBytes(a.text.bytes, at, end, b.text.bytes, at + shift, end + shift)) return false;
  }
  return true;
}

function* nextChild(children: Iterator<Span | undefined, void>): Steps<Span | undefined> {
  for (let next = children.next(); next.done !== true; next = children.next()) {
    if (next.value !== undefined) return next.value;
    yield;
  }
  return undefined;
}
