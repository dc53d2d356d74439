/** The functions of the `string` library that search: `find`, `match`, `gmatch` and `gsub`. */
import { HostFunction, type Arguments } from '../../runtime/host-function.ts';
import { index, toTextSpendingCpuSteps } from '../../runtime/operators.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { LuaTable } from '../../runtime/table.ts';
import {
  firstResultOf,
  isTruthy,
  LuaFunction,
  NO_VALUES,
  typeName,
  type CallResults,
  type Value,
} from '../../runtime/values.ts';
import { StringBuilder } from '../string-builder.ts';
import { Matcher, NO_MATCH } from './matcher.ts';
import type { PatternCache } from './pattern.ts';

/** Matches a pattern that has a special character before its first zero byte. */
const HAS_SPECIALS = /^[^\0^$*+?.([%-]*[$^*+?.([%-]/;
/** JavaScript's own search cannot be interrupted and can take quadratic time, so it gets only a short prefix. */
const MAX_SEARCHED_PREFIX = 16;
const ITERATOR_BYTES = 256;
const ITERATOR_BYTES_PER_PATTERN_BYTE = 192;

export function find(args: Arguments, runtime: Runtime, patterns: PatternCache): CallResults {
  const subject = args.string(0);
  const pattern = args.string(1);
  const from = startOffset(args, subject);
  runtime.spendOnScan(pattern);
  if (isTruthy(args.values[3]) || !HAS_SPECIALS.test(pattern)) {
    const start = findPlain(runtime, subject, pattern, from);
    return start < 0 ? undefined : [start + 1, start + pattern.length];
  }
  return search(runtime, patterns, subject, pattern, from, (matcher, start, end) =>
    matcher.captureCount === 0 ? [start + 1, end] : [start + 1, end, ...matcher.captures(start, end)],
  );
}

export function match(args: Arguments, runtime: Runtime, patterns: PatternCache): CallResults {
  const subject = args.string(0);
  return search(runtime, patterns, subject, args.string(1), startOffset(args, subject), (matcher, start, end) =>
    matcher.captures(start, end),
  );
}

export function gmatch(args: Arguments, runtime: Runtime, patterns: PatternCache): Value {
  const subject = args.string(0);
  const pattern = args.string(1);
  // The iterator keeps its compiled pattern even after the cache has dropped it.
  runtime.allocate(ITERATOR_BYTES + pattern.length * ITERATOR_BYTES_PER_PATTERN_BYTE);
  const matcher = new Matcher(runtime, subject, patterns.get(pattern, runtime));
  let from = 0;
  return new HostFunction(runtime, () => {
    for (let start = from; start <= subject.length; start += 1) {
      const end = matcher.matchAt(start);
      if (end === NO_MATCH) continue;
      from = Math.max(end, start + 1);
      return matcher.captures(start, end);
    }
    return NO_VALUES;
  });
}

export function gsub(args: Arguments, runtime: Runtime, patterns: PatternCache): CallResults {
  const subject = args.string(0);
  const pattern = args.string(1);
  const maxCount = args.int32(3, subject.length + 1);
  const replacement = toTextSpendingCpuSteps(runtime, args.values[2]) ?? args.values[2];
  if (!(typeof replacement === 'string' || replacement instanceof LuaTable || replacement instanceof LuaFunction)) {
    throw args.error(2, 'string/function/table expected');
  }
  const isAnchored = pattern.startsWith('^');
  const matcher = new Matcher(runtime, subject, patterns.get(isAnchored ? pattern.slice(1) : pattern, runtime));
  const result = new StringBuilder(runtime);
  let count = 0;
  let copied = 0;
  for (let start = 0; start <= (isAnchored ? 0 : subject.length) && count < maxCount;) {
    const end = matcher.matchAt(start);
    if (end !== NO_MATCH) {
      count += 1;
      result.add(subject.slice(copied, start));
      const whole = subject.slice(start, end);
      if (typeof replacement === 'string') expand(result, replacement, whole, (at) => matcher.capture(at, start, end));
      else result.add(lookUp(runtime, replacement, matcher, start, end) ?? whole);
      copied = end;
    }
    start = Math.max(end, start + 1);
  }
  result.add(subject.slice(copied));
  return [result.finish(), count];
}

/** Adds a replacement string, in which `%0` is the whole match and `%1` to `%9` are the captures. */
function expand(
  result: StringBuilder,
  template: string,
  whole: string,
  capture: (at: number) => string | number,
): void {
  let copied = 0;
  for (let at = template.indexOf('%'); at >= 0; at = template.indexOf('%', copied)) {
    result.add(template.slice(copied, at));
    const char = template.charAt(at + 1) || '\0';
    if (char >= '1' && char <= '9') result.add(String(capture(Number(char) - 1)));
    else result.add(char === '0' ? whole : char);
    copied = at + 2;
  }
  result.add(template.slice(copied));
}

/** Returns the replacement that a table or function gives for a match, or `undefined` to keep the match. */
function lookUp(
  runtime: Runtime,
  source: LuaTable | LuaFunction,
  matcher: Matcher,
  start: number,
  end: number,
): string | undefined {
  const args = source instanceof LuaTable ? [matcher.capture(0, start, end)] : matcher.captures(start, end);
  const caller = runtime.enterHostFrame();
  const value = source instanceof LuaTable ? index(runtime, source, args[0]) : firstResultOf(source.invoke(args));
  runtime.frame = caller;
  const text = toTextSpendingCpuSteps(runtime, value);
  if (text === undefined && isTruthy(value)) throw runtime.error(`invalid replacement value (a ${typeName(value)})`);
  return text;
}

function search(
  runtime: Runtime,
  patterns: PatternCache,
  subject: string,
  pattern: string,
  from: number,
  toResults: (matcher: Matcher, start: number, end: number) => CallResults,
): CallResults {
  const isAnchored = pattern.startsWith('^');
  const matcher = new Matcher(runtime, subject, patterns.get(isAnchored ? pattern.slice(1) : pattern, runtime));
  for (let start = from; start <= (isAnchored ? from : subject.length); start += 1) {
    const end = matcher.matchAt(start);
    if (end !== NO_MATCH) return toResults(matcher, start, end);
  }
  return undefined;
}

function findPlain(runtime: Runtime, subject: string, needle: string, from: number): number {
  const prefix = needle.slice(0, MAX_SEARCHED_PREFIX);
  for (let at = from; ;) {
    const start = subject.indexOf(prefix, at);
    runtime.spend(1 + (((start < 0 ? subject.length : start) - at + needle.length) >>> 3));
    if (start < 0 || subject.startsWith(needle, start)) return start;
    at = start + 1;
  }
}

/** Converts the optional third argument, a position that counts from the end if it is negative, to an offset. */
function startOffset(args: Arguments, subject: string): number {
  const position = args.integer(2, 1);
  return Math.max(0, Math.min(subject.length, position < 0 ? subject.length + position : position - 1));
}
