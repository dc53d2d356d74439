/**
 * Lists the commands that also work without a server, in an embedded node. Add the commands of a new source file here.
 */
import { BIT_ROWS } from './bits/bit.ts';
import { BITFIELD_ROWS } from './bits/bitfield.ts';
import { bitop } from './bits/bitop.ts';
import type { Command } from './command.ts';
import { LEVEL_ROWS } from './connection/level.ts';
import { PING_ROWS } from './connection/ping.ts';
import { time } from './connection/time.ts';
import { wait } from './connection/wait.ts';
import { DUMP_ROWS } from './dump/dump.ts';
import { restore } from './dump/restore.ts';
import { GEOADD_ROWS } from './geo/geoadd.ts';
import { GEOSEARCH_ROWS } from './geo/geosearch.ts';
import { HEXPIRE_ROWS } from './hashes/hexpire.ts';
import { HGET_ROWS } from './hashes/hget.ts';
import { HSET_ROWS } from './hashes/hset.ts';
import { HSETEX_ROWS } from './hashes/hsetex.ts';
import { HYPERLOGLOG_ROWS } from './hyperloglog/pfadd.ts';
import { DEL_ROWS } from './keys/del.ts';
import { EXPIRE_ROWS } from './keys/expire.ts';
import { FLUSH_ROWS } from './keys/flush.ts';
import { KEYS_ROWS } from './keys/keys.ts';
import { object } from './keys/object.ts';
import { RENAME_ROWS } from './keys/rename.ts';
import { scan, torcScan } from './keys/scan.ts';
import { swapdb } from './keys/swapdb.ts';
import { TTL_ROWS } from './keys/ttl.ts';
import { LIST_ROWS } from './lists/list-rows.ts';
import { PUBLISH_ROWS } from './pubsub/publish.ts';
import { pubsub } from './pubsub/pubsub.ts';
import { EVAL_ROWS } from './scripting/eval.ts';
import { functionCommand } from './scripting/function.ts';
import { script } from './scripting/script.ts';
import { SET_ALGEBRA_ROWS } from './sets/algebra.ts';
import { SADD_ROWS } from './sets/sadd.ts';
import { SMEMBERS_ROWS } from './sets/smembers.ts';
import { SORTED_SET_ROWS } from './sorted-sets/sorted-set-rows.ts';
import { SORT_ROWS } from './sort/sort.ts';
import { STREAM_ROWS } from './streams/stream-rows.ts';
import { COUNTER_ROWS } from './strings/counter.ts';
import { DELEX_ROWS } from './strings/delex.ts';
import { GET_ROWS } from './strings/get.ts';
import { lcs } from './strings/lcs.ts';
import { MSET_ROWS } from './strings/mset.ts';
import { RANGE_ROWS } from './strings/range.ts';
import { SET_ROWS } from './strings/set.ts';
import { commandFamily } from './table/row.ts';
import { EXEC_ROWS } from './transactions/exec.ts';
import { WATCH_ROWS } from './transactions/watch.ts';
import { torcExplain } from './version-vectors/torc-explain.ts';
import { VERSION_ROWS } from './version-vectors/torc-get.ts';
import { torcPut } from './version-vectors/torc-put.ts';

export const DATA_COMMANDS: readonly Command[] = [
  ...commandFamily('string', [
    ...COUNTER_ROWS,
    ...DELEX_ROWS,
    ...GET_ROWS,
    lcs,
    ...MSET_ROWS,
    ...RANGE_ROWS,
    ...SET_ROWS,
  ]),
  ...commandFamily('hash', [...HEXPIRE_ROWS, ...HGET_ROWS, ...HSET_ROWS, ...HSETEX_ROWS]),
  ...commandFamily('set', [...SADD_ROWS, ...SET_ALGEBRA_ROWS, ...SMEMBERS_ROWS]),
  ...commandFamily('bitmap', [...BIT_ROWS, ...BITFIELD_ROWS, bitop]),
  ...commandFamily('generic', [...DEL_ROWS, ...EXPIRE_ROWS, ...RENAME_ROWS, ...TTL_ROWS, object]),
  ...commandFamily('generic', [...FLUSH_ROWS, ...KEYS_ROWS, ...SORT_ROWS, scan, swapdb]),
  ...commandFamily('generic', [...DUMP_ROWS, restore, torcScan]),
  ...commandFamily('list', LIST_ROWS),
  ...commandFamily('sorted-set', SORTED_SET_ROWS),
  ...commandFamily('geo', [...GEOADD_ROWS, ...GEOSEARCH_ROWS]),
  ...commandFamily('hyperloglog', HYPERLOGLOG_ROWS),
  ...commandFamily('stream', STREAM_ROWS),
  ...commandFamily('transactions', [...EXEC_ROWS, ...WATCH_ROWS]),
  ...commandFamily('pubsub', [...PUBLISH_ROWS, pubsub]),
  ...commandFamily('scripting', [...EVAL_ROWS, functionCommand, script]),
  ...commandFamily('server', [time]),
  ...commandFamily('connection', [...LEVEL_ROWS, ...PING_ROWS, wait]),
  ...commandFamily('string', [...VERSION_ROWS, torcExplain, torcPut]),
];
