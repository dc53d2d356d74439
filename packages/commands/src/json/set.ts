/** JSON.SET, JSON.MSET and JSON.MERGE, which can create a document, and JSON.DEL, which can delete one. */
import { EMPTY_JSON_DOCUMENT_TEMPLATE } from '@torc/collections/types/json-document';
import {
  addingMember,
  applySplices,
  outermost,
  removals,
  replacement,
  type Splice,
  writeMerged,
} from '@torc/json/edit';
import { checkDepth } from '@torc/json/limits';
import type { Minified } from '@torc/json/minify';
import { isSingular, type Path } from '@torc/json/path';
import { select } from '@torc/json/select';
import { JsonText, type Span } from '@torc/json/text';
import { JsonWriter } from '@torc/json/writer';
import { argLength } from '../args.ts';
import type { Call } from '../call.ts';
import { newCollection, openCollection } from '../collection-access.ts';
import { abortCommand, wrongArity } from '../errors.ts';
import { removeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { type CommandTableRow, OK_REPLY } from '../table/row.ts';
import {
  jsonCommandHandler,
  noSuchPath,
  pathArg,
  rejectArgsFrom,
  selectForEdit,
  storeText,
  textOf,
  valueArg,
} from './documents.ts';
import { requireJsonFormat } from './ring-formats.ts';

interface Assignment {
  readonly event: 'json.set' | 'json.mset' | 'json.merge';
  readonly condition?: 'nx' | 'xx' | undefined;
}

const jsonSet: CommandTableRow = {
  name: 'json.set',
  since: '8.0.0',
  summary: 'Sets the values at a path of a JSON document, adds a member to an object, or creates a document.',
  complexity: 'O(N)',
  syntax: 'key path value [NX | XX]',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  replyIfChanged: OK_REPLY,
  ...jsonCommandHandler(function* (call) {
    const condition = (['nx', 'xx'] as const).find((word) => call.args.count > 4 && call.isWord(4, word));
    rejectArgsFrom(call, condition === undefined ? 4 : 5);
    replyWithOutcome(call, yield* assign(call, 1, { event: 'json.set', condition }));
  }),
};

const jsonMerge: CommandTableRow = {
  ...jsonSet,
  name: 'json.merge',
  summary: 'Applies a merge patch (RFC 7396) to the values at a path of a JSON document.',
  syntax: 'key path value',
  arity: -4,
  ...jsonCommandHandler(function* (call) {
    rejectArgsFrom(call, 4);
    replyWithOutcome(call, yield* assign(call, 1, { event: 'json.merge' }));
  }),
};

const jsonMset: CommandTableRow = {
  name: 'json.mset',
  since: '8.0.0',
  summary: 'Sets values in several JSON documents atomically. If a path cannot be set, none is.',
  complexity: 'O(N)',
  syntax: '{key path value} ...',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'], last: -1, step: 3 }],
  ...jsonCommandHandler(function* (call) {
    const { args } = call;
    if (args.count % 3 !== 1) return call.reply.error(wrongArity(jsonMset));
    const pace = new YieldPacer();
    for (let arg = 1; arg < args.count; arg += 3) {
      if (!(yield* assign(call, arg, { event: 'json.mset' }))) abortCommand(noSuchPath(call, arg + 1));
      if (argLength(args, arg + 1) > 1 || pace.shouldYield(argLength(args, arg + 2))) yield;
    }
    call.reply.ok();
  }),
};

function replyWithOutcome({ reply }: Call, isSet: boolean): void {
  if (isSet) reply.ok();
  else reply.null();
}

/** The key, path and value are in the arguments from `arg` on. Returns whether the document was written. */
function* assign(call: Call, arg: number, { event, condition }: Assignment): TimeSlicedSteps<boolean> {
  const path = pathArg(call, arg + 1);
  const document = openCollection(call, arg, EMPTY_JSON_DOCUMENT_TEMPLATE);
  if (document === undefined) requireJsonFormat(call);
  const value = yield* valueArg(call, arg + 2);
  const isRoot = path.steps.length === 0;
  if (document === undefined) {
    if (condition === 'xx') return false;
    if (!isRoot) abortCommand('ERR new objects must be created at the root');
    storeText(call, arg, newCollection(call, arg, EMPTY_JSON_DOCUMENT_TEMPLATE), value.bytes, event);
    return true;
  }
  if (isRoot && event !== 'json.merge') {
    if (condition !== 'nx') storeText(call, arg, document, value.bytes, event);
    return condition !== 'nx';
  }
  const text = textOf(document);
  const matches = yield* outermost(text, yield* selectForEdit(text, path.steps));
  if (condition === (matches.length > 0 ? 'nx' : 'xx')) return false;
  const splices =
    matches.length > 0 ? yield* replacements(text, matches, value, event) : yield* additions(text, path, value);
  if (splices.length > 0) storeText(call, arg, document, yield* applySplices(text, splices), event, text);
  return splices.length > 0;
}

function* replacements(
  text: JsonText,
  matches: readonly Span[],
  value: Minified,
  event: Assignment['event'],
): TimeSlicedSteps<Splice[]> {
  const patch = new JsonText(value.bytes);
  // All merged values share one buffer, whose limit bounds their sum.
  const merged = event === 'json.merge' ? new JsonWriter(value.bytes.length) : undefined;
  const splices: Splice[] = [];
  for (const match of matches) {
    checkDepth(match.depth + value.depth);
    const start = merged?.end;
    if (merged !== undefined) yield* writeMerged(merged, text, match, patch, patch.root);
    splices.push(replacement(match, merged?.bytes.subarray(start, merged.end) ?? value.bytes));
    if (text.spend() || merged?.shouldYield() === true) yield;
  }
  return splices;
}

/** Adds the member that the path's last step names, if the rest of the path selects an object. */
function* additions(text: JsonText, path: Path, value: Minified): TimeSlicedSteps<Splice[]> {
  if (!isSingular(path))
    abortCommand('ERR wrong static path: a path that adds a value may have only names and indexes');
  const last = path.steps.at(-1)?.selectors[0];
  if (last?.kind !== 'name') abortCommand('ERR array index out of range');
  const [parent] = yield* select(text, path.steps.slice(0, -1));
  if (parent === undefined || text.kindOf(parent) !== 'object') return [];
  checkDepth(parent.depth + 1 + value.depth);
  return [addingMember(text, parent, last.quotedName, value.bytes)];
}

const jsonDel: CommandTableRow = {
  name: 'json.del',
  since: '8.0.0',
  summary: 'Deletes the values at a path of a JSON document, and the key if nothing remains.',
  complexity: 'O(N)',
  syntax: 'key [path]',
  writes: true,
  keySpecs: [{ flags: ['RW', 'delete'] }],
  ...jsonCommandHandler(function* (call) {
    rejectArgsFrom(call, 3);
    const { steps } = pathArg(call, 2);
    const document = openCollection(call, 1, EMPTY_JSON_DOCUMENT_TEMPLATE);
    if (document === undefined) return call.reply.integer(0);
    const text = textOf(document);
    const matches = yield* outermost(text, yield* selectForEdit(text, steps));
    if (matches.length === 0) return call.reply.integer(0);
    const rest = steps.length === 0 ? undefined : yield* applySplices(text, yield* removals(text, matches));
    // As in Redis 8, a root that loses its last child is deleted too.
    if (rest !== undefined && rest.length > '{}'.length) storeText(call, 1, document, rest, 'json.del', text);
    else if (removeKey(call, 1)) notifyKeyspaceEvent(call, 'json.del', 1);
    call.reply.integer(matches.length);
  }),
};

const jsonForget: CommandTableRow = { ...jsonDel, name: 'json.forget', summary: 'Another name for JSON.DEL.' };

export const JSON_SET_COMMANDS: readonly CommandTableRow[] = [jsonDel, jsonForget, jsonMerge, jsonMset, jsonSet];
