/** Every command there is: one row, one file. Subcommands stand in their container's folder. */
import { CommandTable } from '../table/command-table.ts';
import { append } from './strings/append.ts';
import { asking } from './cluster/asking.ts';
import { auth } from './connection/auth.ts';
import { bgsave } from './server/bgsave.ts';
import { bitcount } from './bits/bitcount.ts';
import { bitfieldRo } from './bits/bitfield-ro.ts';
import { bitfield } from './bits/bitfield.ts';
import { bitop } from './bits/bitop.ts';
import { bitpos } from './bits/bitpos.ts';
import { client } from './connection/client.ts';
import { cluster } from './cluster/cluster.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { copy } from './keys/copy.ts';
import { dbsize } from './keys/dbsize.ts';
import { debug } from './server/debug.ts';
import { decr } from './strings/decr.ts';
import { decrby } from './strings/decrby.ts';
import { del } from './keys/del.ts';
import { discard } from './transactions/discard.ts';
import { echo } from './connection/echo.ts';
import { exec } from './transactions/exec.ts';
import { exists } from './keys/exists.ts';
import { expire } from './keys/expire.ts';
import { expireat } from './keys/expireat.ts';
import { expiretime } from './keys/expiretime.ts';
import { flushall } from './keys/flushall.ts';
import { flushdb } from './keys/flushdb.ts';
import { functionCommand } from './server/function.ts';
import { get } from './strings/get.ts';
import { getbit } from './bits/getbit.ts';
import { getdel } from './strings/getdel.ts';
import { getex } from './strings/getex.ts';
import { getrange } from './strings/getrange.ts';
import { getset } from './strings/getset.ts';
import { hello } from './connection/hello.ts';
import { incr } from './strings/incr.ts';
import { incrby } from './strings/incrby.ts';
import { incrbyfloat } from './strings/incrbyfloat.ts';
import { info } from './server/info.ts';
import { keys } from './keys/keys.ts';
import { lastsave } from './server/lastsave.ts';
import { latency } from './server/latency.ts';
import { lcs } from './strings/lcs.ts';
import { memory } from './server/memory.ts';
import { mget } from './strings/mget.ts';
import { move } from './keys/move.ts';
import { mset } from './strings/mset.ts';
import { msetnx } from './strings/msetnx.ts';
import { multi } from './transactions/multi.ts';
import { object } from './keys/object.ts';
import { persist } from './keys/persist.ts';
import { pexpire } from './keys/pexpire.ts';
import { pexpireat } from './keys/pexpireat.ts';
import { pexpiretime } from './keys/pexpiretime.ts';
import { ping } from './connection/ping.ts';
import { psetex } from './strings/psetex.ts';
import { pttl } from './keys/pttl.ts';
import { quit } from './connection/quit.ts';
import { randomkey } from './keys/randomkey.ts';
import { readonly } from './cluster/readonly.ts';
import { readwrite } from './cluster/readwrite.ts';
import { rename } from './keys/rename.ts';
import { renamenx } from './keys/renamenx.ts';
import { reset } from './connection/reset.ts';
import { save } from './server/save.ts';
import { scan } from './keys/scan.ts';
import { script } from './server/script.ts';
import { select } from './connection/select.ts';
import { set } from './strings/set.ts';
import { setbit } from './bits/setbit.ts';
import { setex } from './strings/setex.ts';
import { setnx } from './strings/setnx.ts';
import { setrange } from './strings/setrange.ts';
import { shutdown } from './server/shutdown.ts';
import { slowlog } from './server/slowlog.ts';
import { strlen } from './strings/strlen.ts';
import { substr } from './strings/substr.ts';
import { time } from './server/time.ts';
import { torcExplain } from './torc/explain.ts';
import { torcGet } from './torc/get.ts';
import { torcJoin } from './torc/join.ts';
import { torcLevel } from './torc/level.ts';
import { torcPut } from './torc/put.ts';
import { torcRecover } from './torc/recover.ts';
import { torcResolve } from './torc/resolve.ts';
import { torcSiblings } from './torc/siblings.ts';
import { torcStatus } from './torc/status.ts';
import { touch } from './keys/touch.ts';
import { ttl } from './keys/ttl.ts';
import { type } from './keys/type.ts';
import { unlink } from './keys/unlink.ts';
import { unwatch } from './transactions/unwatch.ts';
import { wait } from './connection/wait.ts';
import { watch } from './transactions/watch.ts';

export const COMMANDS: CommandTable = new CommandTable([
  append,
  asking,
  auth,
  bgsave,
  bitcount,
  bitfieldRo,
  bitfield,
  bitop,
  bitpos,
  client,
  cluster,
  command,
  config,
  copy,
  dbsize,
  debug,
  decr,
  decrby,
  del,
  discard,
  echo,
  exec,
  exists,
  expire,
  expireat,
  expiretime,
  flushall,
  flushdb,
  functionCommand,
  get,
  getbit,
  getdel,
  getex,
  getrange,
  getset,
  hello,
  incr,
  incrby,
  incrbyfloat,
  info,
  keys,
  lastsave,
  latency,
  lcs,
  memory,
  mget,
  move,
  mset,
  msetnx,
  multi,
  object,
  persist,
  pexpire,
  pexpireat,
  pexpiretime,
  ping,
  psetex,
  pttl,
  quit,
  randomkey,
  readonly,
  readwrite,
  rename,
  renamenx,
  reset,
  save,
  scan,
  script,
  select,
  set,
  setbit,
  setex,
  setnx,
  setrange,
  shutdown,
  slowlog,
  strlen,
  substr,
  time,
  torcExplain,
  torcGet,
  torcJoin,
  torcLevel,
  torcPut,
  torcRecover,
  torcResolve,
  torcSiblings,
  torcStatus,
  touch,
  ttl,
  type,
  unlink,
  unwatch,
  wait,
  watch,
]);
