/** EXISTS, TOUCH and TYPE: whether keys are there. */
import { lookUpKey } from '../key-access.ts';
import type { Row } from '../table/row.ts';

const exists: Row = {
  name: 'exists',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'], last: -1 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Counts the given keys that exist; a key named twice counts twice.',
  complexity: 'O(N)',
  syntax: 'key ...',
  run(session): void {
    let found = 0;
    for (let at = 1; at < session.args.count; at += 1) if (lookUpKey(session, at)) found += 1;
    session.reply.integer(found);
  },
};

const touch: Row = {
  ...exists,
  name: 'touch',
  since: '3.2.1',
  summary: 'Counts the given keys that exist; access times are not tracked.',
};

const type: Row = {
  name: 'type',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '1.0.0',
  summary: 'Returns `string`, or `none` when there is no value.',
  syntax: 'key',
  run(session): void {
    session.reply.status(lookUpKey(session, 1) ? 'string' : 'none');
  },
};

export const EXISTS_ROWS: readonly Row[] = [exists, touch, type];
