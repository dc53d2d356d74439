/** MSET and MSETNX: all keys are written or none; across slots of a ring, an error names those that are not. */
import { wrongArity } from '../errors.ts';
import { writeArg, requireSizes, readKey } from '../key-access.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';

const mset: Row = {
  name: 'mset',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '1.0.1',
  summary: 'Sets several keys: atomically on a lone node, and within one slot on a ring.',
  complexity: 'O(N)',
  syntax: '{key value} ...',
  run(session): void {
    if (session.args.count % 2 === 0) return session.reply.error(wrongArity(mset));
    writePairs(session);
    session.reply.ok();
  },
};

/** Writes every pair of arguments. All sizes are checked before the first write. */
function writePairs(session: Session): void {
  const { args } = session;
  requirePairSizes(session);
  session.keyspace.atomically(() => {
    for (let at = 1; at < args.count; at += 2) writeArg(session, at, at + 1);
  });
}

/** Checks every pair before anything is written. */
export function requirePairSizes(session: Session): void {
  const { args } = session;
  for (let at = 1; at < args.count; at += 2) {
    requireSizes(session, at, (args.ends[at + 1] as number) - (args.starts[at + 1] as number));
  }
}

const msetnx: Row = {
  ...mset,
  name: 'msetnx',
  keySpecs: [{ flags: ['OW', 'insert'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_min'],
  summary: 'Sets several keys if none of them exists.',
  run(session): void {
    const { args, reply } = session;
    if (args.count % 2 === 0) return reply.error(wrongArity(msetnx));
    for (let at = 1; at < args.count; at += 2) if (readKey(session, at)) return reply.integer(0);
    writePairs(session);
    reply.integer(1);
  },
};

export const MSET_ROWS: readonly Row[] = [mset, msetnx];
