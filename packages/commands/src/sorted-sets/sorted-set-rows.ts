/** Lists the commands on sorted sets. */
import type { Row } from '../table/row.ts';
import { ZADD_ROWS } from './zadd.ts';
import { ZCOUNT_ROWS } from './zcount.ts';
import { ZPOP_ROWS } from './zpop.ts';
import { zrandmember } from './zrandmember.ts';
import { ZRANGE_ROWS } from './zrange.ts';
import { zscan } from './zscan.ts';
import { ZSCORE_ROWS } from './zscore.ts';
import { ZUNION_ROWS } from './zunion.ts';

export const SORTED_SET_ROWS: readonly Row[] = [
  ...ZADD_ROWS,
  ...ZCOUNT_ROWS,
  ...ZPOP_ROWS,
  ...ZRANGE_ROWS,
  ...ZSCORE_ROWS,
  ...ZUNION_ROWS,
  zrandmember,
  zscan,
];
