/** Lists the commands on sorted sets. */
import type { CommandTableRow } from '../table/row.ts';
import { ZADD_COMMANDS } from './zadd.ts';
import { ZCOUNT_COMMANDS } from './zcount.ts';
import { ZPOP_COMMANDS } from './zpop.ts';
import { zrandmember } from './zrandmember.ts';
import { ZRANGE_COMMANDS } from './zrange.ts';
import { zscan } from './zscan.ts';
import { ZSCORE_COMMANDS } from './zscore.ts';
import { ZUNION_COMMANDS } from './zunion.ts';

export const SORTED_SET_COMMANDS: readonly CommandTableRow[] = [
  ...ZADD_COMMANDS,
  ...ZCOUNT_COMMANDS,
  ...ZPOP_COMMANDS,
  ...ZRANGE_COMMANDS,
  ...ZSCORE_COMMANDS,
  ...ZUNION_COMMANDS,
  zrandmember,
  zscan,
];
