/** SET key value with all of its options. */
import { type Command, SYNTAX_ERROR } from '../../command.ts';
import { writeArg, updateKey, KEEP, WRITE } from '../../key-access.ts';
import type { Session } from '../../session.ts';
import { StringOptions } from './string-options.ts';

/** Used within one call at a time, by all sessions. */
const options = new StringOptions();

export const set: Command = {
  name: 'set',
  writes: true,
  arity: -3,
  flags: ['denyoom'],
  keys: [1, 1, 1],
  keySpecs: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      first: 1,
      last: 0,
      step: 1,
      notes: 'RW and ACCESS due to the optional `GET` argument',
    },
  ],
  group: 'string',
  categories: ['string'],
  since: '1.0.0',
  summary:
    'Sets a key: if asked only when it is (XX) or is not (NX) there, answering what it was (GET), and when it expires.',
  complexity: 'O(1)',
  syntax:
    'key value [NX | XX] [GET] [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time | KEEPTTL]',
  run(session): void {
    const { args, reply } = session;
    if (args.count === 3) {
      writeArg(session, 1, 2);
      return reply.ok();
    }
    if (!options.parse(session, 3, true)) return reply.error(SYNTAX_ERROR);
    const expiresAtMs = options.expiresAtMs(session, 'set');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    perform(session, expiresAtMs);
  },
};

function perform(session: Session, expiresAtMs: number): void {
  const { args, reply } = session;
  const { answersOld, condition, keepsExpiry } = options;
  if (!answersOld && !keepsExpiry && condition === undefined) {
    writeArg(session, 1, 2, expiresAtMs);
    return reply.ok();
  }
  let old: Uint8Array | undefined;
  const wrote = updateKey(session, 1, (current, next) => {
    old = answersOld && current.live ? current.bytes.slice(current.valueStart, current.valueEnd) : undefined;
    if (condition !== undefined && current.live !== (condition === 'present')) return KEEP;
    const kept = current.live ? current.expiresAtMs : 0;
    next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, keepsExpiry ? kept : expiresAtMs);
    return WRITE;
  });
  if (old !== undefined) reply.bulk(old, 0, old.length);
  else if (wrote && !answersOld) reply.ok();
  else reply.null();
}
