/**
 * Opens the collection that a command's argument names. A command that writes runs in a write set, so its edits take
 * effect together when it returns, or not at all if it throws. An error reply does not undo them: validate first.
 */
import type { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from './call.ts';
import { CommandAborted, WRONG_TYPE, TorcLimitError } from './errors.ts';
import { countHitOrMiss, countWrite, removeKey, holdReplyUntilReadValueCommits } from './key-access.ts';
import { notifyKeyspaceEvent } from './pubsub/notify.ts';
import { YieldPacer } from './slicing/yield-pacer.ts';
import type { TimeSlicedSteps } from './slicing/sliced.ts';

/** With more inputs, none remembers its recent pages, because these would keep too many copies alive. */
const MAX_REMEMBERING_INPUTS = 8;

/** Opens the collections in the arguments from `first` up to `end`, which then stay open together. */
export function* openCollectionsOfInputKeys<Source extends { readonly collection: Collection } | undefined>(
  { node }: Call,
  first: number,
  end: number,
  open: (arg: number) => Source,
): TimeSlicedSteps<Source[]> {
  if (end - first > node.limits.combinedKeys) {
    throw new TorcLimitError(
      `ERR a command may combine at most ${node.limits.combinedKeys} keys: store partial results, and combine those`,
    );
  }
  const sources: Source[] = [];
  const pace = new YieldPacer();
  for (let arg = first; arg < end; arg += 1) {
    const source = open(arg);
    if (end - first > MAX_REMEMBERING_INPUTS) source?.collection.head.stopRememberingPages();
    sources.push(source);
    if (pace.shouldYield(0)) yield;
  }
  return sources;
}

/** Opens a collection for a write. Returns `undefined` if the key has no value, and aborts if it has another type. */
export function openCollection(call: Call, arg: number, template: EmptyCollectionTemplate): Collection | undefined {
  const collection = openCollectionOfAnyType(call, arg);
  if (call.view.live && call.view.type !== template.type) throw new CommandAborted(WRONG_TYPE);
  if (collection !== undefined) countWrite(call, arg, call.db);
  return collection;
}

/** Returns `undefined` if the key has no value, or is a string without pages. `call.view` has the type and expiry. */
export function openCollectionOfAnyType(call: Call, arg: number, db: number = call.db): Collection | undefined {
  const { args, keyspace, view } = call;
  const collection = keyspace.openCollection(
    db,
    args.bytes,
    args.starts[arg] as number,
    args.ends[arg] as number,
    view,
  );
  holdReplyUntilReadValueCommits(call);
  return collection;
}

/** Like `openCollection`, and counts a hit or a miss for INFO. */
export function lookUpCollection(call: Call, arg: number, template: EmptyCollectionTemplate): Collection | undefined {
  const collection = openCollectionOfAnyType(call, arg);
  const { live, type } = call.view;
  countHitOrMiss(call, arg, live);
  if (live && type !== template.type) throw new CommandAborted(WRONG_TYPE);
  return collection;
}

/** Returns an empty collection without an expiry. Its first edit replaces the key's value, if there is one. */
export function newCollection(call: Call, arg: number, template: EmptyCollectionTemplate): Collection {
  const { args, db, keyspace } = call;
  countWrite(call, arg, db);
  return keyspace.newCollection(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, template);
}

export function openOrCreateCollection(call: Call, arg: number, template: EmptyCollectionTemplate): Collection {
  return openCollection(call, arg, template) ?? newCollection(call, arg, template);
}

/** Reports a change of a collection, preceded by the event `new` if the change has created the key. */
export function notifyCollectionChange(call: Call, event: KeyEvent, arg: number, collection: Collection): void {
  if (collection.isNew) notifyKeyspaceEvent(call, 'new', arg);
  notifyKeyspaceEvent(call, event, arg);
}

/** Deletes the key if the collection's first tree is empty. The collection must not be edited afterwards. */
export function deleteIfEmpty(call: Call, arg: number, collection: Collection): void {
  if (collection.tree(0).count > 0) return;
  collection.releaseIfEmpty();
  if (removeKey(call, arg)) notifyKeyspaceEvent(call, 'del', arg);
}

export function argBytes({ args }: Call, arg: number): ByteSpan {
  return new ByteSpan(args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

/** Like `argBytes`, for an element, field or value that will be stored. Throws a `Refusal` if it is too long. */
export function argBytesWithinValueSizeLimit(call: Call, arg: number): ByteSpan {
  const span = argBytes(call, arg);
  if (span.length > call.node.limits.valueBytes) call.keyspace.requireSizes(0, span.length);
  return span;
}

export function replyWithBulkString(reply: ReplyBuffer, { bytes, start, end, words }: ByteSpan): void {
  reply.bulk(bytes, start, end, words);
}
