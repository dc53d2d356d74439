/**
 * Decides how a command of the replication stream is applied to the target. It is either *replayed*, or its keys are
 * *copied* from the source again. Copying is right for every command, including those that Torc lacks, but takes time
 * in proportion to the key's size. Only commands whose result depends on nothing but their own keys are replayed.
 *
 * The target lags, and expires keys by its own clock. It may thus drop a key whose expiry the source has extended in
 * time. The command that extended it is replayed so that it fails in that case, and the key is copied.
 */
import type { CommandArgument } from '../target/command-buffer.ts';

export interface SourceDbAndKey {
  readonly db: number;
  readonly name: Uint8Array;
}

export interface CommandReplayStep {
  /** The keys that it changes. */
  readonly keys: readonly SourceDbAndKey[];
  /** The command to replay. Without one, the keys are copied. They also are if it fails or returns null. */
  readonly words?: readonly CommandArgument[];
  /** Whether a reply of 0 is a failure, too. The source replicates only commands that had an effect. */
  readonly needsEffect?: boolean;
}

const ONE_KEY = new Set(
  [
    'SET SETEX PSETEX SETNX APPEND SETRANGE SETBIT BITFIELD INCR DECR INCRBY DECRBY',
    'HSET HMSET HSETNX HDEL HINCRBY',
    'LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LSET LINSERT LREM LTRIM',
    'SADD SREM',
    'ZADD ZINCRBY ZREM ZPOPMIN ZPOPMAX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX',
    'XADD XDEL XDELEX XTRIM XACK XACKDEL XCLAIM XSETID',
  ].flatMap((line) => line.split(' ')),
);
const TWO_KEYS = new Set(['RENAME', 'RENAMENX', 'LMOVE', 'RPOPLPUSH', 'SMOVE']);
/** Commands that change only their first key. Listing them saves a question to the source, and needless copies. */
const COPY_FIRST_KEY = new Set(
  [
    'EXPIRE PEXPIRE EXPIREAT RESTORE PFADD HPEXPIREAT HPERSIST HSETEX',
    'SUNIONSTORE SINTERSTORE SDIFFSTORE ZUNIONSTORE ZINTERSTORE ZDIFFSTORE ZRANGESTORE GEOSEARCHSTORE',
  ].flatMap((line) => line.split(' ')),
);

/** `args` starts with the command's name. Returns `undefined` if only the source knows which arguments are keys. */
export function planCommandReplay(
  name: string,
  args: readonly Uint8Array[],
  db: number,
): readonly CommandReplayStep[] | undefined {
  const keyAt = (at: number, keyDb = db): SourceDbAndKey => ({ db: keyDb, name: args[at] ?? new Uint8Array(0) });
  if (ONE_KEY.has(name)) return [{ keys: [keyAt(1)], words: args }];
  if (TWO_KEYS.has(name)) return [{ keys: [keyAt(1), keyAt(2)], words: args, needsEffect: true }];
  if (COPY_FIRST_KEY.has(name)) return [{ keys: [keyAt(1)] }];
  switch (name) {
    case 'XGROUP':
      return [{ keys: [keyAt(2)], words: args }];
    case 'PERSIST':
      return [{ keys: [keyAt(1)], words: args, needsEffect: true }];
    case 'PEXPIREAT':
      // A key that expired too early, and was then created again by a write, has no expiry. XX detects that.
      return [{ keys: [keyAt(1)], words: [...args.slice(0, 3), 'XX'], needsEffect: true }];
    case 'DEL':
    case 'UNLINK':
      return args.slice(1).map((key) => ({ keys: [{ db, name: key }], words: ['DEL', key] }));
    case 'MSET':
    case 'MSETNX':
      return Array.from({ length: args.length >>> 1 }, (_, pair) => ({
        keys: [keyAt(2 * pair + 1)],
        words: ['SET', ...args.slice(2 * pair + 1, 2 * pair + 3)],
      }));
    case 'BITOP':
      return [{ keys: [keyAt(2)] }];
    case 'MOVE':
      return [{ keys: [keyAt(1), keyAt(1, Number(upperCaseArgument(args[2])))] }];
    case 'COPY': {
      const option = args.findLastIndex((arg, at) => at > 2 && upperCaseArgument(arg) === 'DB');
      return [{ keys: [keyAt(2, option < 0 ? db : Number(upperCaseArgument(args[option + 1])))] }];
    }
    default:
      return undefined;
  }
}

/** Returns a command's name, option or number, in upper case. */
export function upperCaseArgument(arg: Uint8Array | undefined): string {
  return String.fromCharCode(...(arg?.subarray(0, 64) ?? [])).toUpperCase();
}
