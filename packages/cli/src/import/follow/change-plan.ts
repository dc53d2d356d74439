/**
 * Decides how a command of the replication stream is applied to the target. Either the command is *replayed*, or its
 * keys are *copied* from the source again. Copying is correct for every command, including those that Torc lacks, but
 * takes time in proportion to the key's size. Only commands whose result depends solely on their own keys are replayed.
 *
 * The target lags behind the source, and expires keys by its own clock. A key may therefore have expired in the target
 * although it still existed when the source ran the command. To detect this, a command on a key that has ever had an
 * expiry is replayed in a transaction with an existence check, and the key is copied if the check fails. As a result,
 * each key in the target is either correct, or missing because it has expired.
 */
import { upperCaseArgument } from '../reply-fields.ts';
import { withoutTrimLimit } from '../stream-options.ts';
import type { CommandArgument } from '../target/command-buffer.ts';

export interface SourceDbAndKey {
  readonly db: number;
  readonly name: Uint8Array;
}

export interface CommandReplayStep {
  /** The keys that the command changes. */
  readonly keys: readonly SourceDbAndKey[];
  /** The command to replay. The keys are copied instead if it is absent, fails or returns null. */
  readonly words?: readonly CommandArgument[];
  /** Whether a reply of 0 is a failure, too. The source replicates only commands that had an effect. */
  readonly needsEffect?: boolean;
  /** Skips the existence check, for a command that ignores the old value, or that fails if the key is missing. */
  readonly needsNoTest?: boolean;
  /** A hash field whose old value the command reads. The existence check then tests this field. */
  readonly field?: Uint8Array | undefined;
  /** `sets`: the command sets an expiry on its key. `moves`: it transfers the first key's expiry to the second. */
  readonly expiry?: 'sets' | 'moves' | undefined;
}

const ONE_KEY = new Set(
  [
    'SETNX APPEND SETRANGE SETBIT BITFIELD INCR DECR INCRBY DECRBY',
    'HSET HMSET HSETNX HDEL',
    'LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LSET LINSERT LREM LTRIM',
    'SADD SREM',
    'ZADD ZINCRBY ZREM ZPOPMIN ZPOPMAX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX',
    'XDEL XDELEX XACK XACKDEL XCLAIM XSETID',
  ].flatMap((line) => line.split(' ')),
);
const TWO_KEYS = new Set(['LMOVE', 'RPOPLPUSH', 'SMOVE']);
/**
 * Commands that are not replayed, and change only their first key. Listing them avoids a COMMAND GETKEYS request, and
 * avoids copying the keys that they only read.
 */
const COPY_FIRST_KEY = new Set(
  [
    'SETEX PSETEX EXPIRE PEXPIRE EXPIREAT RESTORE PFADD HPEXPIREAT HPERSIST HSETEX',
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
    case 'XADD':
    case 'XTRIM':
      return [{ keys: [keyAt(1)], words: withoutTrimLimit(args) }];
    case 'XGROUP':
      return [{ keys: [keyAt(2)], words: args }];
    case 'SET':
      return [planSet(keyAt(1), args)];
    case 'HINCRBY':
      return [{ keys: [keyAt(1)], words: args, field: args[2] }];
    case 'PERSIST':
      return [{ keys: [keyAt(1)], words: args, needsEffect: true, needsNoTest: true }];
    case 'PEXPIREAT':
      return [{ keys: [keyAt(1)], words: args.slice(0, 3), needsEffect: true, needsNoTest: true, expiry: 'sets' }];
    case 'RENAME':
    case 'RENAMENX':
      return [{ keys: [keyAt(1), keyAt(2)], words: args, needsEffect: true, needsNoTest: true, expiry: 'moves' }];
    case 'DEL':
    case 'UNLINK':
      return args.slice(1).map((key) => ({ keys: [{ db, name: key }], words: ['DEL', key], needsNoTest: true }));
    case 'MSET':
    case 'MSETNX':
      return Array.from({ length: args.length >>> 1 }, (_, pair) => ({
        keys: [keyAt(2 * pair + 1)],
        words: ['SET', ...args.slice(2 * pair + 1, 2 * pair + 3)],
        needsNoTest: true,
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

/** A SET with a relative expiry, as Redis 6 replicates it, is copied: replaying it would extend the TTL by the lag. */
function planSet(key: SourceDbAndKey, args: readonly Uint8Array[]): CommandReplayStep {
  const options = args.slice(3).map(upperCaseArgument);
  if (options.includes('EX') || options.includes('PX')) return { keys: [key] };
  const expiry = options.includes('PXAT') || options.includes('EXAT') ? 'sets' : undefined;
  return { keys: [key], words: args, needsNoTest: !options.includes('KEEPTTL'), expiry };
}
