/**
 * Lists the commands that also work without a server, in an embedded node. Add the commands of a new source file here.
 */
import { BIT_COMMANDS } from './bits/bit.ts';
import { BITFIELD_COMMANDS } from './bits/bitfield.ts';
import { bitop } from './bits/bitop.ts';
import type { Command } from './command.ts';
import { CONSISTENCY_LEVEL_COMMANDS } from './connection/level.ts';
import { PING_COMMANDS } from './connection/ping.ts';
import { time } from './connection/time.ts';
import { wait } from './connection/wait.ts';
import { DUMP_COMMANDS } from './dump/dump.ts';
import { restore } from './dump/restore.ts';
import { GEOADD_COMMANDS } from './geo/geoadd.ts';
import { GEOSEARCH_COMMANDS } from './geo/geosearch.ts';
import { HEXPIRE_COMMANDS } from './hashes/hexpire.ts';
import { HGET_COMMANDS } from './hashes/hget.ts';
import { HSET_COMMANDS } from './hashes/hset.ts';
import { HSETEX_COMMANDS } from './hashes/hsetex.ts';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/pfadd.ts';
import { JSON_EDIT_COMMANDS } from './json/edit.ts';
import { JSON_GET_COMMANDS } from './json/get.ts';
import { JSON_INSPECT_COMMANDS } from './json/inspect.ts';
import { JSON_SET_COMMANDS } from './json/set.ts';
import { DEL_COMMANDS } from './keys/del.ts';
import { EXPIRE_COMMANDS } from './keys/expire.ts';
import { FLUSH_COMMANDS } from './keys/flush.ts';
import { KEYS_COMMANDS } from './keys/keys.ts';
import { randomkey } from './keys/randomkey.ts';
import { torcFeed } from './feed/feed.ts';
import { object } from './keys/object.ts';
import { RENAME_COMMANDS } from './keys/rename.ts';
import { torcRange } from './keys/range.ts';
import { scan, torcScan } from './keys/scan.ts';
import { swapdb } from './keys/swapdb.ts';
import { TTL_COMMANDS } from './keys/ttl.ts';
import { torcEvictable } from './keys/torc-evictable.ts';
import { LIST_EDIT_COMMANDS } from './lists/edit.ts';
import { LIST_MOVE_COMMANDS } from './lists/move.ts';
import { POP_COMMANDS } from './lists/pop.ts';
import { PUSH_COMMANDS } from './lists/push.ts';
import { LIST_READ_COMMANDS } from './lists/read.ts';
import { LIST_SEARCH_COMMANDS } from './lists/search.ts';
import { PUBLISH_COMMANDS } from './pubsub/publish.ts';
import { pubsub } from './pubsub/pubsub.ts';
import { EVAL_COMMANDS } from './scripting/eval.ts';
import { functionCommand } from './scripting/function.ts';
import { script } from './scripting/script.ts';
import { INDEX_COMMANDS } from './search/index-commands.ts';
import { QUERY_COMMANDS } from './search/query-commands.ts';
import { torcDocuments } from './search/torc-documents.ts';
import { SET_ALGEBRA_COMMANDS } from './sets/algebra.ts';
import { SADD_COMMANDS } from './sets/sadd.ts';
import { SMEMBERS_COMMANDS } from './sets/smembers.ts';
import { SORT_COMMANDS } from './sort/sort.ts';
import { ZADD_COMMANDS } from './sorted-sets/zadd.ts';
import { ZCOUNT_COMMANDS } from './sorted-sets/zcount.ts';
import { ZPOP_COMMANDS } from './sorted-sets/zpop.ts';
import { zrandmember } from './sorted-sets/zrandmember.ts';
import { ZRANGE_COMMANDS } from './sorted-sets/zrange.ts';
import { zscan } from './sorted-sets/zscan.ts';
import { ZSCORE_COMMANDS } from './sorted-sets/zscore.ts';
import { ZUNION_COMMANDS } from './sorted-sets/zunion.ts';
import { torcSetPending } from './streams/torc-setpending.ts';
import { XADD_COMMANDS } from './streams/xadd.ts';
import { XCLAIM_COMMANDS } from './streams/xclaim.ts';
import { XDELEX_COMMANDS } from './streams/xdelex.ts';
import { xgroup } from './streams/xgroup.ts';
import { xinfo } from './streams/xinfo.ts';
import { xpending } from './streams/xpending.ts';
import { XRANGE_COMMANDS } from './streams/xrange.ts';
import { xread } from './streams/xread.ts';
import { XREADGROUP_COMMANDS } from './streams/xreadgroup.ts';
import { COUNTER_COMMANDS } from './strings/counter.ts';
import { DELEX_COMMANDS } from './strings/delex.ts';
import { GET_COMMANDS } from './strings/get.ts';
import { lcs } from './strings/lcs.ts';
import { MSET_COMMANDS } from './strings/mset.ts';
import { STRING_RANGE_COMMANDS } from './strings/range.ts';
import { SET_COMMANDS } from './strings/set.ts';
import { defineCommandGroup } from './table/row.ts';
import { EXEC_COMMANDS } from './transactions/exec.ts';
import { WATCH_COMMANDS } from './transactions/watch.ts';
import { torcExplain } from './version-vectors/torc-explain.ts';
import { VERSION_READ_COMMANDS } from './version-vectors/torc-get.ts';
import { torcPut } from './version-vectors/torc-put.ts';

export const DATA_COMMANDS: readonly Command[] = [
  ...defineCommandGroup('string', [
    ...COUNTER_COMMANDS,
    ...DELEX_COMMANDS,
    ...GET_COMMANDS,
    lcs,
    ...MSET_COMMANDS,
    ...STRING_RANGE_COMMANDS,
    ...SET_COMMANDS,
  ]),
  ...defineCommandGroup('hash', [...HEXPIRE_COMMANDS, ...HGET_COMMANDS, ...HSET_COMMANDS, ...HSETEX_COMMANDS]),
  ...defineCommandGroup('set', [...SADD_COMMANDS, ...SET_ALGEBRA_COMMANDS, ...SMEMBERS_COMMANDS]),
  ...defineCommandGroup('bitmap', [...BIT_COMMANDS, ...BITFIELD_COMMANDS, bitop]),
  ...defineCommandGroup('generic', [...DEL_COMMANDS, ...EXPIRE_COMMANDS, ...RENAME_COMMANDS, ...TTL_COMMANDS, object]),
  ...defineCommandGroup('generic', [...FLUSH_COMMANDS, ...KEYS_COMMANDS, randomkey, ...SORT_COMMANDS, scan, swapdb]),
  ...defineCommandGroup('generic', [...DUMP_COMMANDS, restore, torcEvictable, torcFeed, torcRange, torcScan]),
  ...defineCommandGroup('list', [...LIST_EDIT_COMMANDS, ...LIST_MOVE_COMMANDS, ...POP_COMMANDS, ...PUSH_COMMANDS]),
  ...defineCommandGroup('list', [...LIST_READ_COMMANDS, ...LIST_SEARCH_COMMANDS]),
  ...defineCommandGroup('sorted-set', [...ZADD_COMMANDS, ...ZCOUNT_COMMANDS, ...ZPOP_COMMANDS, ...ZRANGE_COMMANDS]),
  ...defineCommandGroup('sorted-set', [...ZSCORE_COMMANDS, ...ZUNION_COMMANDS, zrandmember, zscan]),
  ...defineCommandGroup('geo', [...GEOADD_COMMANDS, ...GEOSEARCH_COMMANDS]),
  ...defineCommandGroup('hyperloglog', HYPERLOGLOG_COMMANDS),
  ...defineCommandGroup('stream', [...XADD_COMMANDS, ...XDELEX_COMMANDS, ...XRANGE_COMMANDS, ...XREADGROUP_COMMANDS]),
  ...defineCommandGroup('stream', [...XCLAIM_COMMANDS, torcSetPending, xgroup, xinfo, xpending, xread]),
  ...defineCommandGroup('json', [
    ...JSON_EDIT_COMMANDS,
    ...JSON_GET_COMMANDS,
    ...JSON_INSPECT_COMMANDS,
    ...JSON_SET_COMMANDS,
  ]),
  ...defineCommandGroup('search', [...INDEX_COMMANDS, ...QUERY_COMMANDS, torcDocuments]),
  ...defineCommandGroup('transactions', [...EXEC_COMMANDS, ...WATCH_COMMANDS]),
  ...defineCommandGroup('pubsub', [...PUBLISH_COMMANDS, pubsub]),
  ...defineCommandGroup('scripting', [...EVAL_COMMANDS, functionCommand, script]),
  ...defineCommandGroup('server', [time]),
  ...defineCommandGroup('connection', [...CONSISTENCY_LEVEL_COMMANDS, ...PING_COMMANDS, wait]),
  ...defineCommandGroup('string', [...VERSION_READ_COMMANDS, torcExplain, torcPut]),
];
