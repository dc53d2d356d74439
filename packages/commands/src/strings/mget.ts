/** MGET key [key …]. */
import { MOST_REPLY_BYTES } from '@torc/wire/resp/reply-buffer';
import { lookUpKey, readKey } from '../key-access.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';

/** Of an element beside its value: a length and line ends. */
const ELEMENT_BYTES = 24;

/** From the first value of this size on it is worth to look how long the reply becomes, before anything of it is copied. */
const LARGE_BYTES = 64 * 1024;

export const mget: Row = {
  name: 'mget',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'], last: -1 }],
  tips: ['request_policy:multi_shard'],
  since: '1.0.0',
  summary: 'Returns the values of several keys; atomically on a lone node.',
  complexity: 'O(N)',
  syntax: 'key ...',
  run(session): void {
    const { args, reply, view } = session;
    reply.array(args.count - 1);
    let isSized = false;
    for (let at = 1; at < args.count; at += 1) {
      if (!lookUpKey(session, at)) {
        reply.null();
        continue;
      }
      if (!isSized && view.valueEnd - view.valueStart >= LARGE_BYTES) {
        isSized = true;
        reply.reserveValues(sizeFrom(session, at));
        readKey(session, at);
      }
      reply.bulk(view.bytes, view.valueStart, view.valueEnd);
    }
  },
};

/** Bytes of the reply's elements from this argument on, about. */
function sizeFrom(session: Session, first: number): number {
  const { args, view } = session;
  let bytes = 0;
  for (let at = first; at < args.count && bytes <= MOST_REPLY_BYTES; at += 1) {
    bytes += ELEMENT_BYTES;
    if (readKey(session, at)) bytes += view.valueEnd - view.valueStart;
  }
  return bytes;
}
