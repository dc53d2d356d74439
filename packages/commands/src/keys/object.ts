/** OBJECT and its subcommands, which report how a value is stored. */
import { wallMsFromStamp } from '@torc/base/record/dot';
import { HASH, JSON_DOCUMENT, LIST, PAGED_STRING, SET, SORTED_SET, STRING } from '@torc/base/record/value-type';
import { hashEncodingOf } from '@torc/collections/types/hash';
import { setEncodingOf } from '@torc/collections/types/set';
import type { Call } from '../call.ts';
import { openCollectionOfAnyType } from '../collection-access.ts';
import { parseInt64 } from '../values/int64.ts';
import { readKey, lastWriteStampOfKey } from '../key-access.ts';
import type { ContainerCommandRow } from '../table/row.ts';

/** Redis calls a string up to this length `embstr`. */
const MAX_EMBEDDED_BYTES = 44;

const NO_LFU =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';

export const object: ContainerCommandRow = {
  name: 'object',
  since: '2.2.3',
  summary: 'Inspects how a value is stored.',
  helpSince: '6.2.0',
  shared: {
    flags: ['readonly'],
    keySpecs: [{ flags: ['RO'], first: 2 }],
    tips: ['nondeterministic_output'],
    syntax: 'key',
  },
  subcommands: {
    encoding: {
      summary: 'Returns the encoding that Redis would use for such a value.',
      run(call): void {
        const { reply, view } = call;
        if (!readKey(call, 2)) return reply.null();
        reply.text(
          view.type === STRING ? encodingOf(view.bytes, view.valueStart, view.valueEnd) : collectionEncoding(call),
        );
      },
    },
    freq: {
      since: '4.0.0',
      summary: 'Returns the number of recent reads and writes, up to 255, under an LFU eviction policy.',
      run(call): void {
        const { db, node, reply } = call;
        if (!readKey(call, 2)) return reply.null();
        if (!node.evictor.settings.budgetOf(db).policy.endsWith('lfu')) return reply.error(NO_LFU);
        reply.integer(node.evictor.readsOf(db, call.copy(2))?.reads ?? 0);
      },
    },
    idletime: {
      summary: 'Returns the seconds since the last write or, under an LRU or LFU eviction policy, the last read.',
      run(call): void {
        const { node, reply } = call;
        if (!readKey(call, 2)) return reply.null();
        const unwrittenMs = node.wallMs() - wallMsFromStamp(lastWriteStampOfKey(call, 2));
        const unreadMs = node.evictor.readsOf(call.db, call.copy(2))?.idleMs ?? Infinity;
        reply.integer(Math.max(0, Math.floor(Math.min(unwrittenMs, unreadMs) / 1000)));
      },
    },
    refcount: {
      summary: 'Returns the reference count of a value, which is always 1.',
      run(call): void {
        if (readKey(call, 2)) call.reply.integer(1);
        else call.reply.null();
      },
    },
  },
};

/** Without a leader the collection cannot be opened, and counts as large. */
function collectionEncoding(call: Call): string {
  const { type } = call.view;
  if (type === PAGED_STRING || type === JSON_DOCUMENT) return 'raw';
  const collection = call.keyspace.mayBeStale ? undefined : openCollectionOfAnyType(call, 2);
  if (type === HASH) return collection === undefined ? 'hashtable' : hashEncodingOf(collection);
  if (type === SET) return collection === undefined ? 'hashtable' : setEncodingOf(collection);
  if (type === SORTED_SET) return collection?.head.isHashed === false ? 'listpack' : 'skiplist';
  return type === LIST ? 'quicklist' : 'stream';
}

function encodingOf(bytes: Uint8Array, start: number, end: number): string {
  if (parseInt64(bytes, start, end) !== undefined) return 'int';
  return end - start <= MAX_EMBEDDED_BYTES ? 'embstr' : 'raw';
}
