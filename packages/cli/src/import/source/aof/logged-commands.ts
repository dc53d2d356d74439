/**
 * Rewrites commands of an append-only file to account for the replay node's frozen clock, and for Torc's differences.
 */
import { withDumpChecksum } from '@torc/rdb/payload';
import { REPLAY_CLOCK_MS } from '@torc/server/replay-node';
import { upperCaseArgument } from '../../reply-fields.ts';
import type { CommandArgument } from '../../target/command-buffer.ts';

export type Words = readonly CommandArgument[];

export interface SlotRange {
  readonly first: number;
  readonly last: number;
}

/** Commands that only affect data that Torc cannot store. Each maps to a description of that data for the report. */
export const COMMANDS_LEFT_OUT: ReadonlyMap<string, string> = new Map([
  ['XCFGSET', 'the IDs by which XADD IDMP detects duplicates'],
  ['XIDMPRECORD', 'the IDs by which XADD IDMP detects duplicates'],
  ['XNACK', 'the effect of XNACK: the released entries stay pending for their consumers'],
  ['PEXPIREMEMBERAT', "the expiries that KeyDB's EXPIREMEMBER has given to members"],
]);

/** Commands whose second argument is a TTL, with its unit in ms. Redis 7 logs absolute times instead. */
const DURATION_UNITS: ReadonlyMap<string, number> = new Map(
  Object.entries({ EXPIRE: 1000, SETEX: 1000, HEXPIRE: 1000, PEXPIRE: 1, PSETEX: 1, HPEXPIRE: 1, RESTORE: 1 }),
);
const OPTION_UNITS: ReadonlyMap<string, number> = new Map(Object.entries({ EX: 1000, PX: 1 }));
/** The index of the first option, for commands that take EX and PX. */
const FIRST_OPTIONS: ReadonlyMap<string, number> = new Map(Object.entries({ SET: 3, GETEX: 2, HSETEX: 2, HGETEX: 2 }));
const NEVER_IDLE_MS = String(Number.MAX_SAFE_INTEGER);

/**
 * Rewrites a relative TTL so that it counts from `nowMs` instead of the frozen clock. The key then expires as it would
 * in a Redis server that loaded the file now.
 */
export function withDurationFrom(nowMs: number, name: string, words: Words): Words {
  let [at, unitMs] = [2, DURATION_UNITS.get(name)];
  if (name === 'RESTORE' && words.slice(4).some((word) => upperCaseArgument(word) === 'ABSTTL')) return words;
  for (
    let option = FIRST_OPTIONS.get(name) ?? words.length;
    option < words.length && unitMs === undefined;
    option += 1
  ) {
    const word = upperCaseArgument(words[option]);
    if (word === 'FIELDS') break;
    [at, unitMs] = [option + 1, OPTION_UNITS.get(word)];
  }
  const amount = unitMs === undefined ? '' : upperCaseArgument(words[at]);
  if (unitMs === undefined || !/^[1-9]\d*$/.test(amount)) return words;
  return words.with(at, String(BigInt(amount) + BigInt(Math.ceil((nowMs - REPLAY_CLOCK_MS) / unitMs))));
}

/** A cluster's node logs a migrated key as RESTORE-ASKING, or as a RESTORE whose payload has no checksum. */
export function asPlainRestore(words: Words): Words {
  const payload = words[3];
  return payload instanceof Uint8Array ? words.with(0, 'RESTORE').with(3, withDumpChecksum(payload)) : words;
}

/**
 * Whether a command changes no value: PFDEBUG converts the encoding of a HyperLogLog, and Valkey logs CLUSTER SYNCSLOTS
 * around the keys of a slot migration. The end of a failed migration is not included, so it is reported.
 */
export function changesNoValue(name: string, words: Words): boolean {
  if (name !== 'CLUSTER') return name === 'PFDEBUG';
  return /^SYNCSLOTS (ESTABLISH|FINISH STATE SUCCESS)/.test(words.slice(1, 5).map(upperCaseArgument).join(' '));
}

/**
 * Returns the slots whose keys a command deletes, or `undefined` for any other command. Redis logs
 * `TRIMSLOTS RANGES count first last ...` after a slot migration, and Valkey has `CLUSTER FLUSHSLOT slot`.
 */
export function flushedSlotsOf(name: string, words: Words): readonly SlotRange[] | undefined {
  const slotAt = (at: number): number => Number(upperCaseArgument(words[at]));
  if (name === 'CLUSTER' && upperCaseArgument(words[1]) === 'FLUSHSLOT') return [{ first: slotAt(2), last: slotAt(2) }];
  if (name !== 'TRIMSLOTS') return undefined;
  const count = (words.length - 3) >> 1;
  return Array.from({ length: count }, (_, index) => ({ first: slotAt(3 + 2 * index), last: slotAt(4 + 2 * index) }));
}

/**
 * Translates a logged XCLAIM into TORC.SETPENDING. Redis logs each delivery to a consumer as
 *
 *     XCLAIM key group consumer 0 id TIME t RETRYCOUNT n FORCE JUSTID LASTID id
 *
 * Replaying that unchanged would lose the delivery time, which lies in the future of the frozen clock, and would not
 * update the group's `entries-read`. An AOF rewrite logs pending entries in the same form without LASTID, including
 * those whose messages have been deleted.
 */
export function commandsForClaim(words: Words): readonly Words[] {
  const texts = words.map(upperCaseArgument);
  const [id = '', time = '', count = ''] = [texts[5], texts[7], texts[9]];
  if (texts[4] !== '0' || texts[6] !== 'TIME' || texts[8] !== 'RETRYCOUNT' || !texts.includes('FORCE', 10))
    return [words];
  const owner = words.slice(1, 4);
  const lastId = texts.at(-2) === 'LASTID' ? texts.at(-1) : undefined;
  const delivery = ['TORC.SETPENDING', ...owner, ...(lastId === id ? ['READ'] : []), id, time, count];
  // The huge minimum idle time keeps this XCLAIM from claiming anything. It only advances the last delivered ID, and
  // drops the pending entry if its message has been deleted.
  return lastId === undefined ? [delivery] : [delivery, ['XCLAIM', ...owner, NEVER_IDLE_MS, id, 'LASTID', lastId]];
}
