/** TORC.GET key [LEVEL level]: the values of a key, and the context for a write that supersedes them. */
import { encodeClock } from '@torc/base/record/clock-codec';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Command } from '../command.ts';
import { hexText } from '../hex.ts';
import { askedLevel } from '../ring/level-of.ts';
import { recordHere } from '../ring/record-here.ts';
import { ringOnly } from '../ring/ring-only.ts';

export const torcGet: Command = {
  name: 'torc.get',
  writes: false,
  arity: -2,
  flags: ['readonly'],
  keys: [1, 1, 1],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  categories: ['string'],
  since: '0.1.0',
  summary: 'Answers a context for TORC.PUT, then every value that the bucket answers: none, one, or siblings.',
  complexity: 'O(1)',
  syntax: 'key [LEVEL level]',
  run(session): void {
    const { db, host, reply } = session;
    if (host === undefined) return ringOnly(session);
    const level = askedLevel(session, 2);
    if (typeof level === 'object') return reply.error(level.problem);
    const record = recordHere(session);
    answer(reply, record, host.ring.live(db, record));
  },
};

function answer(reply: ReplyBuffer, record: TorcRecord | undefined, live: readonly Sibling[]): void {
  reply.array(1 + live.length);
  reply.text(hexText(encodeClock(record?.clock ?? [])));
  for (const { value } of live) reply.bulk(value, 0, value.length);
}
