/** Every command there is, by family: a folder each. */
import { CommandTable } from '@torc/commands/table/command-table';
import { family } from '@torc/commands/table/row';
import { BIT_ROWS } from '@torc/commands/bits/bit';
import { BITFIELD_ROWS } from '@torc/commands/bits/bitfield';
import { bitop } from '@torc/commands/bits/bitop';
import { cluster } from './cluster/cluster.ts';
import { READONLY_ROWS } from '@torc/commands/connection/readonly';
import { client } from './clients/client.ts';
import { HELLO_ROWS } from './clients/hello.ts';
import { PING_ROWS } from '@torc/commands/connection/ping';
import { STATE_ROWS } from '@torc/commands/connection/select';
import { wait } from '@torc/commands/connection/wait';
import { dbsize } from '@torc/commands/keys/dbsize';
import { DEL_ROWS } from '@torc/commands/keys/del';
import { EXISTS_ROWS } from '@torc/commands/keys/exists';
import { EXPIRE_ROWS } from '@torc/commands/keys/expire';
import { FLUSH_ROWS } from '@torc/commands/keys/flush';
import { keys } from '@torc/commands/keys/keys';
import { object } from '@torc/commands/keys/object';
import { randomkey } from '@torc/commands/keys/randomkey';
import { RENAME_ROWS } from '@torc/commands/keys/rename';
import { scan } from '@torc/commands/keys/scan';
import { swapdb } from '@torc/commands/keys/swapdb';
import { TTL_ROWS } from '@torc/commands/keys/ttl';
import { acl } from './users/acl.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { debug } from './server/debug.ts';
import { hotkeys } from './heat/hotkeys.ts';
import { info } from './info/info.ts';
import { latency } from './info/latency.ts';
import { memory } from './info/memory.ts';
import { moduleCommand } from './server/module.ts';
import { monitor } from './monitor/monitor.ts';
import { role } from './server/role.ts';
import { SAVE_ROWS } from './server/save.ts';
import { SCRIPT_ROWS } from './server/script.ts';
import { shutdown } from './server/shutdown.ts';
import { slowlog } from './info/slowlog.ts';
import { time } from './server/time.ts';
import { COUNTER_ROWS } from '@torc/commands/strings/counter';
import { GET_ROWS } from '@torc/commands/strings/get';
import { lcs } from '@torc/commands/strings/lcs';
import { mget } from '@torc/commands/strings/mget';
import { MSET_ROWS } from '@torc/commands/strings/mset';
import { RANGE_ROWS } from '@torc/commands/strings/range';
import { SET_ROWS } from '@torc/commands/strings/set';
import { torcChange, torcMoves } from './ring/change.ts';
import { torcDc, torcQuiesce } from './ring/dc.ts';
import { torcCompact } from './ring/compact.ts';
import { torcRepair, torcVerify } from './ring/compare.ts';
import { torcAutoscale } from './ring/autoscale.ts';
import { torcExplain } from '@torc/commands/versions/explain';
import { torcGet } from '@torc/commands/versions/get';
import { torcHot } from './ring/hot.ts';
import { torcJoin } from './ring/join.ts';
import { torcLevel } from '@torc/commands/connection/level';
import { torcPut } from '@torc/commands/versions/put';
import { torcRecover } from './ring/recover.ts';
import { torcResolve } from '@torc/commands/versions/resolve';
import { torcSiblings } from '@torc/commands/versions/siblings';
import { torcStatus } from './ring/status.ts';
import { torcTopology, torcVoters } from './ring/topology.ts';
import { exec } from '@torc/commands/transactions/exec';
import { MULTI_ROWS } from '@torc/commands/transactions/multi';
import { WATCH_ROWS } from '@torc/commands/transactions/watch';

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
