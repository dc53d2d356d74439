/** What all JSON commands share: their arguments, their errors, and reading and storing a document's text. */
import type { Collection } from '@torc/collections/collection';
import {
  EMPTY_JSON_DOCUMENT_TEMPLATE,
  readDocumentText,
  writeDocumentText,
} from '@torc/collections/types/json-document';
import { JsonError, JsonLimitError } from '@torc/json/limits';
import { type Minified, minify } from '@torc/json/minify';
import { type Path, parsePath } from '@torc/json/path';
import { select } from '@torc/json/select';
import { JsonText, type Kind, type Span } from '@torc/json/text';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, lookUpCollection, notifyCollectionChange } from '../collection-access.ts';
import { abortCommand, CommandAborted, TorcLimitError } from '../errors.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';

export const NO_SUCH_KEY = "ERR could not perform this operation on a key that doesn't exist";

/** The kind of value that a command works on. `number` includes integers. */
export type WantedKind = Exclude<Kind, 'integer' | 'null'>;

/**
 * A full disk admits the commands that only remove values. These rewrite the rest of the document, so a few of them on
 * a larger one would use up the reserve that deletes and compactions need.
 */
const MAX_FULL_DISK_BYTES = 64 * 1024;

/** Each match of an edit holds a few hundred bytes of heap until the command ends. */
const MAX_EDITED_MATCHES = 256 * 1024;

const LEGACY_ROOT: Path = { isLegacy: true, steps: [] };

/** Like `timeSlicedCommandHandler`, and turns a `JsonError` into an error reply. */
export function jsonCommandHandler(steps: (call: Call) => TimeSlicedSteps): Pick<CommandTableRow, 'run'> {
  return timeSlicedCommandHandler((call) => abortingOnJsonError(steps(call)));
}

export function* abortingOnJsonError<Result>(steps: TimeSlicedSteps<Result>): TimeSlicedSteps<Result> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    throw new (error instanceof JsonLimitError ? TorcLimitError : CommandAborted)(`ERR ${error.message}`);
  }
}

/** An omitted path is the root. */
export function pathArg(call: Call, arg: number): Path {
  return arg < call.args.count ? parsePath(argBytes(call, arg).view()) : LEGACY_ROOT;
}

export function valueArg(call: Call, arg: number): TimeSlicedSteps<Minified> {
  return minify(argBytes(call, arg).view());
}

/** Aborts if the argument is an option of Redis that Torc lacks. */
export function rejectUnsupportedOption(call: Call, arg: number): void {
  const option = ['format', 'fpha'].find((word) => call.isWord(arg, word));
  if (option !== undefined) throw new TorcLimitError(`ERR the option ${option.toUpperCase()} is not supported`);
}

/** Aborts if the call has more than `count` arguments, including its name. */
export function rejectArgsFrom(call: Call, count: number): void {
  if (call.args.count <= count) return;
  rejectUnsupportedOption(call, count);
  abortCommand(SYNTAX_ERROR);
}

export function hasKind(kind: Kind, wanted: WantedKind): boolean {
  return kind === wanted || (kind === 'integer' && wanted === 'number');
}

/** The error for a legacy path that selects no value of the wanted kind. Clients look for "does not exist". */
export function noSuchPath(call: Call, arg: number, wanted?: WantedKind): string {
  const kind = wanted === undefined ? '' : `, or is not ${/^[ao]/.test(wanted) ? 'an' : 'a'} ${wanted}`;
  return `ERR Path '${arg < call.args.count ? call.text(arg) : '.'}' does not exist${kind}`;
}

export function textOf(document: Collection): JsonText {
  return new JsonText(readDocumentText(document));
}

export function* selectForEdit(text: JsonText, steps: Path['steps']): TimeSlicedSteps<Span[]> {
  const matches = yield* select(text, steps);
  if (matches.length <= MAX_EDITED_MATCHES) return matches;
  throw new TorcLimitError(`ERR the path of a write may select at most ${MAX_EDITED_MATCHES} values: use slices`);
}

export function lookUpText(call: Call, arg: number): JsonText | undefined {
  const document = lookUpCollection(call, arg, EMPTY_JSON_DOCUMENT_TEMPLATE);
  return document && textOf(document);
}

/**
 * Replaces the text of the document in argument `arg`. Spans of the old text are invalid afterwards. Pass `old` for an
 * edit, which may keep a size that `--max-value-bytes` no longer allows.
 */
export function storeText(
  call: Call,
  arg: number,
  document: Collection,
  text: Uint8Array,
  event: KeyEvent,
  old?: JsonText,
): void {
  const { engine } = call.node;
  call.keyspace.requireSizes(0, text.length, old?.bytes.length);
  // Across slots, the document may be on another node's disk.
  if (text.length > MAX_FULL_DISK_BYTES && engine.isFull && call.origin.crossSlot === undefined) engine.admit(false);
  writeDocumentText(document, text);
  notifyCollectionChange(call, event, arg, document);
}
