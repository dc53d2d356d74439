/** JSON.GET and JSON.MGET, which return JSON text. */
import { JSON_DOCUMENT } from '@torc/base/record/value-type';
import { type Layout, writeWithLayout } from '@torc/json/layout';
import type { Path } from '@torc/json/path';
import { select } from '@torc/json/select';
import { quote } from '@torc/json/strings';
import type { JsonText, Span } from '@torc/json/text';
import { JsonWriter } from '@torc/json/writer';
import { argLength, argText, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, openCollectionOfAnyType } from '../collection-access.ts';
import { abortCommand, TorcLimitError } from '../errors.ts';
import { countHitOrMiss } from '../key-access.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { jsonCommandHandler, lookUpText, noSuchPath, pathArg, rejectUnsupportedOption, textOf } from './documents.ts';

/** The limit of a reply. Overlapping matches and indentation can make the text far larger than its document. */
const MAX_RESULT_BYTES = 32 * 1024 * 1024;
const MAX_PATHS = 1024;

const NOTHING = new Uint8Array(0);
const COMPACT: Layout = { indent: NOTHING, newline: NOTHING, space: NOTHING };

interface PathInArg {
  readonly arg: number;
  readonly path: Path;
}

const jsonGet: CommandTableRow = {
  name: 'json.get',
  since: '8.0.0',
  summary: 'Returns the values at one or more paths of a JSON document, as JSON text.',
  complexity: 'O(N)',
  syntax: 'key [INDENT indent] [NEWLINE newline] [SPACE space] [path] ...',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...jsonCommandHandler(function* (call) {
    const { layout, pathArgs } = parseOptions(call);
    const paths: PathInArg[] = [];
    for (const arg of pathArgs) {
      if (paths.push({ arg, path: pathArg(call, arg) }) > 1) yield;
    }
    const text = lookUpText(call, 1);
    if (text === undefined) return call.reply.null();
    const [{ arg, path }] = paths as [PathInArg];
    let result = paths.length > 1 ? yield* resultsByPath(call, text, paths) : yield* resultOf(text, path);
    if (result === undefined) return call.reply.error(noSuchPath(call, arg));
    if (layout !== COMPACT) {
      const output = new JsonWriter(2 * result.length, MAX_RESULT_BYTES);
      yield* writeWithLayout(output, result, layout);
      result = output.written;
    }
    call.reply.bulk(result, 0, result.length);
  }),
};

/** Options and paths may come in any order. Without a path, `pathArgs` has the index after the last argument. */
function parseOptions(call: Call): { readonly layout: Layout; readonly pathArgs: readonly number[] } {
  const { count } = call.args;
  let layout = COMPACT;
  const pathArgs: number[] = [];
  if (count > MAX_PATHS + 2) throw new TorcLimitError(`ERR JSON.GET takes at most ${MAX_PATHS} paths and options`);
  for (let arg = 2; arg < count; arg += 1) {
    rejectUnsupportedOption(call, arg);
    const option = (['indent', 'newline', 'space'] as const).find((word) => call.isWord(arg, word));
    if (option !== undefined) {
      arg += 1;
      if (arg === count) abortCommand(SYNTAX_ERROR);
      layout = { ...layout, [option]: argBytes(call, arg).view() };
      // Old clients send NOESCAPE to get non-ASCII characters unescaped, as they always are.
    } else if (!call.isWord(arg, 'noescape')) pathArgs.push(arg);
  }
  return { layout, pathArgs: pathArgs.length > 0 ? pathArgs : [count] };
}

/** Returns an array of the matches. For a legacy path it returns the first, or `undefined` if there is none. */
function* resultOf(text: JsonText, { isLegacy, steps }: Path): TimeSlicedSteps<Uint8Array | undefined> {
  const matches = yield* select(text, steps);
  const [first] = matches;
  if (isLegacy) return first && text.bytesOf(first);
  const output = new JsonWriter(2 + (first === undefined ? 0 : first.end - first.start), MAX_RESULT_BYTES);
  yield* writeArray(output, text, matches);
  return output.written;
}

/** Returns an object with a member for each distinct path. Paths count as legacy only if all of them are. */
function* resultsByPath(call: Call, text: JsonText, paths: readonly PathInArg[]): TimeSlicedSteps<Uint8Array> {
  const areLegacy = paths.every(({ path }) => path.isLegacy);
  const output = new JsonWriter(256, MAX_RESULT_BYTES);
  const written = new Set<string>();
  for (const { arg, path } of paths) {
    const name = argText(call.args, arg);
    if (written.has(name)) continue;
    output.ascii(written.size === 0 ? '{' : ',');
    written.add(name);
    output.raw(yield* quote(argBytes(call, arg).view()));
    output.ascii(':');
    const matches = yield* select(text, path.steps);
    if (areLegacy) output.raw(text.bytesOf(matches[0] ?? abortCommand(noSuchPath(call, arg))));
    else yield* writeArray(output, text, matches);
    if (output.shouldYield()) yield;
  }
  output.ascii('}');
  return output.written;
}

function* writeArray(output: JsonWriter, text: JsonText, spans: readonly Span[]): TimeSlicedSteps {
  output.ascii('[');
  for (const [index, { start, end }] of spans.entries()) {
    if (index > 0) output.ascii(',');
    output.copy(text.bytes, start, end);
    if (output.shouldYield()) yield;
  }
  output.ascii(']');
}

const jsonMget: CommandTableRow = {
  name: 'json.mget',
  since: '8.0.0',
  summary: 'Returns the values at one path of several JSON documents. A key of another type gives null.',
  complexity: 'O(N)',
  syntax: 'key ... path',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], last: -2 }],
  ...jsonCommandHandler(function* (call) {
    const { args, reply } = call;
    const last = args.count - 1;
    const path = pathArg(call, last);
    const pace = new YieldPacer();
    reply.array(last - 1);
    for (let arg = 1; arg < last; arg += 1) {
      const collection = openCollectionOfAnyType(call, arg);
      const { live, type } = call.view;
      countHitOrMiss(call, arg, live);
      const text = collection !== undefined && type === JSON_DOCUMENT ? textOf(collection) : undefined;
      const result = text && (yield* resultOf(text, path));
      if (result === undefined) reply.null();
      else reply.bulk(result, 0, result.length);
      if (argLength(args, last) > 1 || pace.shouldYield(text?.bytes.length ?? 0)) yield;
    }
  }),
};

export const JSON_GET_COMMANDS: readonly CommandTableRow[] = [jsonGet, jsonMget];
