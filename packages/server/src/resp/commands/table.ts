/** Every command there is, by family: a folder each. */
import { CommandTable } from '../table/command-table.ts';
import { family } from '../table/row.ts';
import { BIT_ROWS } from './bits/bit.ts';
import { BITFIELD_ROWS } from './bits/bitfield.ts';
import { bitop } from './bits/bitop.ts';
import { cluster } from './cluster/cluster.ts';
import { READONLY_ROWS } from './cluster/readonly.ts';
import { client } from './connection/client.ts';
import { HELLO_ROWS } from './connection/hello.ts';
import { PING_ROWS } from './connection/ping.ts';
import { STATE_ROWS } from './connection/state.ts';
import { wait } from './connection/wait.ts';
import { dbsize } from './keys/dbsize.ts';
import { DEL_ROWS } from './keys/del.ts';
import { EXISTS_ROWS } from './keys/exists.ts';
import { EXPIRE_ROWS } from './keys/expire.ts';
import { FLUSH_ROWS } from './keys/flush.ts';
import { keys } from './keys/keys.ts';
import { object } from './keys/object.ts';
import { randomkey } from './keys/randomkey.ts';
import { RENAME_ROWS } from './keys/rename.ts';
import { scan } from './keys/scan.ts';
import { swapdb } from './keys/swapdb.ts';
import { TTL_ROWS } from './keys/ttl.ts';
import { acl } from './server/acl.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { debug } from './server/debug.ts';
import { hotkeys } from './server/hotkeys.ts';
import { info } from './server/info.ts';
import { latency } from './server/latency.ts';
import { memory } from './server/memory.ts';
import { moduleCommand } from './server/module.ts';
import { monitor } from './server/monitor.ts';
import { role } from './server/role.ts';
import { SAVE_ROWS } from './server/save.ts';
import { SCRIPT_ROWS } from './server/script.ts';
import { shutdown } from './server/shutdown.ts';
import { slowlog } from './server/slowlog.ts';
import { time } from './server/time.ts';
import { COUNTER_ROWS } from './strings/counter.ts';
import { GET_ROWS } from './strings/get.ts';
import { lcs } from './strings/lcs.ts';
import { mget } from './strings/mget.ts';
import { MSET_ROWS } from './strings/mset.ts';
import { RANGE_ROWS } from './strings/range.ts';
import { SET_ROWS } from './strings/set.ts';
import { torcChange, torcMoves } from './torc/change.ts';
import { torcDc, torcQuiesce } from './torc/dc.ts';
import { torcCompact } from './torc/compact.ts';
import { torcRepair, torcVerify } from './torc/compare.ts';
import { torcAutoscale } from './torc/autoscale.ts';
import { torcExplain } from './torc/explain.ts';
import { torcGet } from './torc/get.ts';
import { torcHot } from './torc/hot.ts';
import { torcJoin } from './torc/join.ts';
import { torcLevel } from './torc/level.ts';
import { torcPut } from './torc/put.ts';
import { torcRecover } from './torc/recover.ts';
import { torcResolve } from './torc/resolve.ts';
import { torcSiblings } from './torc/siblings.ts';
import { torcStatus } from './torc/status.ts';
import { torcTopology, torcVoters } from './torc/topology.ts';
import { exec } from './transactions/exec.ts';
import { MULTI_ROWS } from './transactions/multi.ts';
import { WATCH_ROWS } from './transactions/watch.ts';

export const COMMANDS: CommandTable = new CommandTable([
  ...family('string', [...COUNTER_ROWS, ...GET_ROWS, lcs, mget, ...MSET_ROWS, ...RANGE_ROWS, ...SET_ROWS]),
  ...family('bitmap', [...BIT_ROWS, ...BITFIELD_ROWS, bitop]),
  ...family('generic', [
    dbsize,
    ...DEL_ROWS,
    ...EXISTS_ROWS,
    ...EXPIRE_ROWS,
    ...FLUSH_ROWS,
    keys,
    object,
    randomkey,
    ...RENAME_ROWS,
    scan,
    swapdb,
    ...TTL_ROWS,
  ]),
  ...family('transactions', [exec, ...MULTI_ROWS, ...WATCH_ROWS]),
  ...family('connection', [client, ...HELLO_ROWS, ...PING_ROWS, ...STATE_ROWS, wait]),
  ...family('server', [
    acl,
    command,
    config,
    debug,
    hotkeys,
    info,
    latency,
    memory,
    moduleCommand,
    monitor,
    role,
    ...SAVE_ROWS,
    ...SCRIPT_ROWS,
    shutdown,
    slowlog,
    time,
  ]),
  ...family('cluster', [cluster, ...READONLY_ROWS]),
  ...family('server', [
    torcChange,
    torcDc,
    torcQuiesce,
    torcAutoscale,
    torcExplain,
    torcGet,
    torcHot,
    torcJoin,
    torcLevel,
    torcMoves,
    torcPut,
    torcRecover,
    torcRepair,
    torcVerify,
    torcCompact,
    torcResolve,
    torcSiblings,
    torcStatus,
    torcTopology,
    torcVoters,
  ]),
]);
