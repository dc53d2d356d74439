/** Evaluates a path on a document. */
import { compareValues, type Value } from './compare.ts';
import { JsonLimitError, MAX_MATCHES, MIN_NESTED_MATCHES } from './limits.ts';
import type { Comparison, Condition, Operand, PathStep, Selector } from './path.ts';
import type { Steps } from './steps.ts';
import { JsonText, type Span } from './text.ts';

/**
 * Returns the values that the steps of a path select, in the order of Redis: a descent visits a value before its
 * children, and a union follows the order of its selectors. A value can occur twice, or contain another.
 */
export function* select(
  text: JsonText,
  steps: readonly PathStep[],
  from: Span = text.root,
  maxMatches: number = MAX_MATCHES,
): Steps<Span[]> {
  let spans = [from];
  for (const { descends, selectors } of steps) {
    if (spans.length === 0) break;
    const parents = descends ? yield* containersWithin(text, spans, { spans: [], maxMatches }) : spans;
    const found: Matches = { spans: [], maxMatches };
    for (const parent of parents) {
      for (const selector of selectors) {
        if (text.spend()) yield;
        yield* applySelector(text, selector, parent, found);
      }
    }
    spans = found.spans;
  }
  return spans;
}

interface Matches {
  readonly spans: Span[];
  readonly maxMatches: number;
}

/** The child that a filter tests, and the limit for the paths in that filter. */
interface Candidate {
  readonly span: Span;
  readonly maxMatches: number;
}

/** Lists the arrays and objects among `spans` and their descendants, in preorder. */
function* containersWithin(text: JsonText, spans: Iterable<Span | undefined>, found: Matches): Steps<Span[]> {
  for (const span of spans) {
    if (span === undefined || text.spend()) yield;
    if (span === undefined || !text.isContainer(span)) continue;
    add(found, span);
    yield* containersWithin(text, text.children(span), found);
  }
  return found.spans;
}

function* applySelector(text: JsonText, selector: Selector, parent: Span, found: Matches): Steps {
  if (selector.kind === 'name') return add(found, yield* text.member(parent, selector.quotedName));
  if (selector.kind === 'wildcard' || selector.kind === 'filter') {
    const maxMatches = Math.max(MIN_NESTED_MATCHES, found.maxMatches / 2);
    for (const span of text.children(parent)) {
      if (span === undefined) yield;
      else if (selector.kind === 'wildcard') add(found, span);
      else if (yield* holds(text, selector.condition, { span, maxMatches })) add(found, span);
    }
    return;
  }
  if (text.kindOf(parent) !== 'array') return;
  if (selector.kind === 'slice') return yield* applySlice(text, selector, parent, found);
  const index = selector.index < 0 ? selector.index + (yield* text.childCount(parent)) : selector.index;
  if (index >= 0) add(found, yield* text.element(parent, index));
}

function* applySlice(text: JsonText, slice: Selector & { kind: 'slice' }, array: Span, found: Matches): Steps {
  const count = slice.start < 0 || slice.end < 0 ? yield* text.childCount(array) : 0;
  const start = slice.start < 0 ? Math.max(0, slice.start + count) : slice.start;
  const end = slice.end < 0 ? slice.end + count : slice.end;
  let index = 0;
  for (const child of text.children(array)) {
    if (index >= end) return;
    if (child === undefined) {
      yield;
      continue;
    }
    if (index >= start && (index - start) % slice.stride === 0) add(found, child);
    index += 1;
  }
}

function add({ spans, maxMatches }: Matches, span: Span | undefined): void {
  if (span === undefined || spans.push(span) <= maxMatches) return;
  const path = maxMatches < MAX_MATCHES ? 'a JSON path at this depth of filters' : 'a JSON path';
  throw new JsonLimitError(`${path} may select at most ${maxMatches} values`);
}

function* holds(text: JsonText, condition: Condition, current: Candidate): Steps<boolean> {
  if (text.spend()) yield;
  if (condition.kind === 'not') return !(yield* holds(text, condition.condition, current));
  if (condition.kind === 'exists') return (yield* valuesOf(text, condition.operand, current)).spans.length > 0;
  if (condition.kind === 'compare') return yield* comparisonHolds(text, condition, current);
  const decisive = condition.kind === 'or';
  for (const part of condition.conditions) if ((yield* holds(text, part, current)) === decisive) return decisive;
  return !decisive;
}

const ACCEPTS_ORDER: Readonly<Record<Comparison, (order: number) => boolean>> = {
  '==': (order) => order === 0,
  '!=': (order) => order !== 0,
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
};

/** A comparison holds if it does for any pair of values. It therefore fails if an operand selects nothing. */
function* comparisonHolds(
  text: JsonText,
  condition: Condition & { kind: 'compare' },
  current: Candidate,
): Steps<boolean> {
  const left = yield* valuesOf(text, condition.left, current);
  const right = yield* valuesOf(text, condition.right, current);
  for (const leftSpan of left.spans) {
    const a: Value = { text: left.text, span: leftSpan };
    for (const span of right.spans) {
      if (text.spend(leftSpan.end - leftSpan.start + span.end - span.start + COMPARISON_BYTES)) yield;
      if (ACCEPTS_ORDER[condition.comparison](yield* compareValues(a, { text: right.text, span }))) return true;
    }
  }
  return false;
}

/** The fixed cost of a comparison, in scanned bytes. */
const COMPARISON_BYTES = 128;

function* valuesOf(text: JsonText, operand: Operand, current: Candidate): Steps<{ text: JsonText; spans: Span[] }> {
  if (operand.kind !== 'literal') {
    const from = operand.kind === 'root' ? text.root : current.span;
    return { text, spans: yield* select(text, operand.steps, from, current.maxMatches) };
  }
  const literal = new JsonText(operand.bytes);
  return { text: literal, spans: [literal.root] };
}
