/** MEMORY USAGE key [SAMPLES count]. */
import { type Command, SYNTAX_ERROR, NOT_AN_INTEGER } from '../../../command.ts';
import { readKey } from '../../../key-access.ts';

/** The header of an entry and of a record with one sibling and one interval. */
const RECORD_BYTES = 80;

export const memoryUsage: Command = {
  name: 'memory|usage',
  writes: false,
  arity: -3,
  flags: ['readonly'],
  keys: [2, 2, 1],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  group: 'server',
  since: '4.0.0',
  summary: 'Answers how many bytes a key and its value take in a table or a memtable, about.',
  complexity: 'O(N)',
  syntax: 'key [SAMPLES count:integer]',
  run(session): void {
    const { args, reply, view } = session;
    for (let at = 3; at < args.count; at += 2) {
      if (!session.isWord(at, 'samples') || at + 1 >= args.count) return reply.error(SYNTAX_ERROR);
      const samples = session.int64(at + 1);
      if (samples === undefined) return reply.error(NOT_AN_INTEGER);
      if (samples < 0) return reply.error(SYNTAX_ERROR);
    }
    if (!readKey(session, 2)) return reply.null();
    reply.integer(
      (args.ends[2] as number) - (args.starts[2] as number) + view.valueEnd - view.valueStart + RECORD_BYTES,
    );
  },
};
