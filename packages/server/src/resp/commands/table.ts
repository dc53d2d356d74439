/** Every command there is: one row, one file. Subcommands stand in their container's folder. */
import { CommandTable } from '../command-table.ts';
import { append } from './append.ts';
import { asking } from './asking.ts';
import { auth } from './auth.ts';
import { bgsave } from './bgsave.ts';
import { bitcount } from './bitcount.ts';
import { bitfieldRo } from './bitfield-ro.ts';
import { bitfield } from './bitfield.ts';
import { bitop } from './bitop.ts';
import { bitpos } from './bitpos.ts';
import { client } from './client.ts';
import { cluster } from './cluster.ts';
import { command } from './command.ts';
import { config } from './config.ts';
import { copy } from './copy.ts';
import { dbsize } from './dbsize.ts';
import { debug } from './debug.ts';
import { decr } from './decr.ts';
import { decrby } from './decrby.ts';
import { del } from './del.ts';
import { discard } from './discard.ts';
import { echo } from './echo.ts';
import { exec } from './exec.ts';
import { exists } from './exists.ts';
import { expire } from './expire.ts';
import { expireat } from './expireat.ts';
import { expiretime } from './expiretime.ts';
import { flushall } from './flushall.ts';
import { flushdb } from './flushdb.ts';
import { functionCommand } from './function.ts';
import { get } from './get.ts';
import { getbit } from './getbit.ts';
import { getdel } from './getdel.ts';
import { getex } from './getex.ts';
import { getrange } from './getrange.ts';
import { getset } from './getset.ts';
import { hello } from './hello.ts';
import { incr } from './incr.ts';
import { incrby } from './incrby.ts';
import { incrbyfloat } from './incrbyfloat.ts';
import { info } from './info.ts';
import { keys } from './keys.ts';
import { lastsave } from './lastsave.ts';
import { latency } from './latency.ts';
import { lcs } from './lcs.ts';
import { memory } from './memory.ts';
import { mget } from './mget.ts';
import { move } from './move.ts';
import { mset } from './mset.ts';
import { msetnx } from './msetnx.ts';
import { multi } from './multi.ts';
import { object } from './object.ts';
import { persist } from './persist.ts';
import { pexpire } from './pexpire.ts';
import { pexpireat } from './pexpireat.ts';
import { pexpiretime } from './pexpiretime.ts';
import { ping } from './ping.ts';
import { psetex } from './psetex.ts';
import { pttl } from './pttl.ts';
import { quit } from './quit.ts';
import { randomkey } from './randomkey.ts';
import { readonly } from './readonly.ts';
import { readwrite } from './readwrite.ts';
import { rename } from './rename.ts';
import { renamenx } from './renamenx.ts';
import { reset } from './reset.ts';
import { save } from './save.ts';
import { scan } from './scan.ts';
import { script } from './script.ts';
import { select } from './select.ts';
import { set } from './set.ts';
import { setbit } from './setbit.ts';
import { setex } from './setex.ts';
import { setnx } from './setnx.ts';
import { setrange } from './setrange.ts';
import { shutdown } from './shutdown.ts';
import { slowlog } from './slowlog.ts';
import { strlen } from './strlen.ts';
import { substr } from './substr.ts';
import { time } from './time.ts';
import { torcExplain } from './torc-explain.ts';
import { torcGet } from './torc-get.ts';
import { torcJoin } from './torc-join.ts';
import { torcLevel } from './torc-level.ts';
import { torcPut } from './torc-put.ts';
import { torcRecover } from './torc-recover.ts';
import { torcResolve } from './torc-resolve.ts';
import { torcSiblings } from './torc-siblings.ts';
import { torcStatus } from './torc-status.ts';
import { touch } from './touch.ts';
import { ttl } from './ttl.ts';
import { type } from './type.ts';
import { unlink } from './unlink.ts';
import { unwatch } from './unwatch.ts';
import { wait } from './wait.ts';
import { watch } from './watch.ts';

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
