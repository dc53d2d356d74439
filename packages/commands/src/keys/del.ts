/** DEL and UNLINK, which are the same here: no delete frees memory in the turn. */
import { removeKey } from '../key-access.ts';
import type { Row } from '../table/row.ts';

const del: Row = {
  name: 'del',
  writes: true,
  keySpecs: [{ flags: ['RM', 'delete'], last: -1 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Deletes keys and returns how many existed.',
  complexity: 'O(N)',
  syntax: 'key ...',
  run(session): void {
    let removed = 0;
    for (let at = 1; at < session.args.count; at += 1) if (removeKey(session, at)) removed += 1;
    session.reply.integer(removed);
  },
};

const unlink: Row = {
  ...del,
  name: 'unlink',
  flags: ['fast'],
  since: '4.0.0',
  summary: 'Deletes keys, as DEL does.',
  complexity: 'O(1)',
};

export const DEL_ROWS: readonly Row[] = [del, unlink];
