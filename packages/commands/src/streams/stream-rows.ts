/** Lists the commands on streams. */
import type { ContainerRow, Row } from '../table/row.ts';
import { XADD_ROWS } from './xadd.ts';
import { XCLAIM_ROWS } from './xclaim.ts';
import { XDELEX_ROWS } from './xdelex.ts';
import { xgroup } from './xgroup.ts';
import { xinfo } from './xinfo.ts';
import { xpending } from './xpending.ts';
import { XRANGE_ROWS } from './xrange.ts';
import { xread } from './xread.ts';
import { XREADGROUP_ROWS } from './xreadgroup.ts';

export const STREAM_ROWS: readonly (Row | ContainerRow)[] = [
  ...XADD_ROWS,
  ...XDELEX_ROWS,
  ...XRANGE_ROWS,
  ...XREADGROUP_ROWS,
  ...XCLAIM_ROWS,
  xgroup,
  xinfo,
  xpending,
  xread,
];
