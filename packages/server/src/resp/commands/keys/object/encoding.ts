/** OBJECT ENCODING key. */
import type { Command } from '../../../command.ts';
import { parseInt64 } from '../../../values/int64.ts';
import { readKey } from '../../../key-access.ts';

export const objectEncoding: Command = {
  name: 'object|encoding',
  writes: false,
  arity: 3,
  flags: ['readonly'],
  keys: [2, 2, 1],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  group: 'generic',
  categories: ['keyspace'],
  tips: ['nondeterministic_output'],
  since: '2.2.3',
  summary: 'Answers how Redis would keep the value: int, embstr or raw.',
  complexity: 'O(1)',
  syntax: 'key',
  run(session): void {
    const { reply, view } = session;
    if (!readKey(session, 2)) return reply.null();
    reply.text(encodingOf(view.bytes, view.valueStart, view.valueEnd));
  },
};

/** Redis keeps what is short in one piece with its header. */
const MOST_EMBEDDED_BYTES = 44;

function encodingOf(bytes: Uint8Array, start: number, end: number): string {
  if (parseInt64(bytes, start, end) !== undefined) return 'int';
  return end - start <= MOST_EMBEDDED_BYTES ? 'embstr' : 'raw';
}
