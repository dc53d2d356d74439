/** MSET key value [key value …]: all of them or none; on a ring an error says which are not written. */
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';
import { writeArg, requireSizes } from '../../key-access.ts';
import type { Session } from '../../session.ts';

export const mset: Command = {
  name: 'mset',
  writes: true,
  arity: -3,
  flags: ['denyoom'],
  keys: [1, -1, 2],
  keySpecs: [{ flags: ['OW', 'update'], first: 1, last: -1, step: 2 }],
  group: 'string',
  categories: ['string'],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '1.0.1',
  summary: 'Sets several keys: alone, all or none; on a ring each by itself.',
  complexity: 'O(N)',
  syntax: '{key value} ...',
  run(session): void {
    if (session.args.count % 2 === 0) return session.reply.error(wrongArity(mset));
    writePairs(session);
    session.reply.ok();
  },
};

/** Writes every pair of arguments. What could refuse one of them is looked at before the first is written. */
export function writePairs(session: Session): void {
  const { args } = session;
  requirePairSizes(session);
  session.coordinator.together(() => {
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
