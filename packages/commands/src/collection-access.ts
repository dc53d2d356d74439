/**
 * Opens the collection that a command's argument names. A command that writes runs in a write set, so its edits take
 * effect together when it returns, or not at all if it throws. An error reply does not undo them: validate first.
 */
import type { Collection } from '@torc/collections/collection';
import { Span } from '@torc/collections/pages/span';
import type { CollectionShape } from '@torc/collections/shape';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from './call.ts';
import { CommandAborted, WRONG_TYPE } from './errors.ts';
import { countLookup, removeKey, holdReplyForRead } from './key-access.ts';
import { notify } from './pubsub/notify.ts';
import { YieldPacer } from './slicing/yield-pacer.ts';
import type { Steps } from './slicing/sliced.ts';

/** An open collection takes a few KiB of memory (`docs/reference/limits.md`). */
const MAX_SOURCES = 16_384;

/** Opens the collections in the arguments from `first` up to `end`, which then stay open together. */
export function* openSources<Source>(first: number, end: number, open: (arg: number) => Source): Steps<Source[]> {
  if (end - first > MAX_SOURCES) {
    throw new CommandAborted(
      `ERR a command may combine at most ${MAX_SOURCES} keys: store partial results, and combine those`,
    );
  }
  const sources: Source[] = [];
  const pace = new YieldPacer();
  for (let arg = first; arg < end; arg += 1) {
    sources.push(open(arg));
    if (pace.shouldYield(0)) yield;
  }
  return sources;
}

/** Returns `undefined` if the key has no value, and aborts the command if it has another type. */
export function openCollection(call: Call, arg: number, shape: CollectionShape): Collection | undefined {
  const collection = openAnyCollection(call, arg);
  if (call.view.live && call.view.type !== shape.type) throw new CommandAborted(WRONG_TYPE);
  return collection;
}

/** Returns `undefined` if the key has no value, or is a string. `call.view` has the type and the expiry. */
export function openAnyCollection(call: Call, arg: number, db: number = call.db): Collection | undefined {
  const { args, keyspace, view } = call;
  const collection = keyspace.openCollection(
    db,
    args.bytes,
    args.starts[arg] as number,
    args.ends[arg] as number,
    view,
  );
  holdReplyForRead(call);
  return collection;
}

/** Like `openCollection`, and counts a hit or a miss for INFO. */
export function lookUpCollection(call: Call, arg: number, shape: CollectionShape): Collection | undefined {
  const collection = openAnyCollection(call, arg);
  const { live, type } = call.view;
  countLookup(call, arg, live);
  if (live && type !== shape.type) throw new CommandAborted(WRONG_TYPE);
  return collection;
}

/** Returns an empty collection without an expiry. Its first edit replaces the key's value, if there is one. */
export function newCollection({ args, db, keyspace }: Call, arg: number, shape: CollectionShape): Collection {
  return keyspace.newCollection(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, shape);
}

export function openOrCreate(call: Call, arg: number, shape: CollectionShape): Collection {
  return openCollection(call, arg, shape) ?? newCollection(call, arg, shape);
}

/** Reports a change of a collection, preceded by the event `new` if the change has created the key. */
export function notifyChange(call: Call, event: KeyEvent, arg: number, collection: Collection): void {
  if (collection.isNew) notify(call, 'new', arg);
  notify(call, event, arg);
}

/** Deletes the key if the collection's first tree is empty. The collection must not be edited afterwards. */
export function deleteIfEmpty(call: Call, arg: number, collection: Collection): void {
  if (collection.tree(0).count > 0) return;
  collection.releaseIfEmpty();
  if (removeKey(call, arg)) notify(call, 'del', arg);
}

export function argSpan({ args }: Call, arg: number): Span {
  return new Span(args.bytes, args.starts[arg] as number, args.ends[arg] as number);
}

/** Like `argSpan`, for an element, field or value that will be stored. Throws a `Refusal` if it is too long. */
export function elementSpan(call: Call, arg: number): Span {
  const span = argSpan(call, arg);
  if (span.length > call.node.limits.valueBytes) call.keyspace.requireSizes(0, span.length);
  return span;
}

export function replySpan(reply: ReplyBuffer, { bytes, start, end, words }: Span): void {
  reply.bulk(bytes, start, end, words);
}
