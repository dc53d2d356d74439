/**
 * Rewrites commands of an append-only file to account for the replay node's frozen clock, and for Torc's differences.
 */
import { REPLAY_CLOCK_MS } from '@torc/server/replay-node';
import { upperCaseArgument } from '../../reply-fields.ts';
import type { CommandArgument } from '../../target/command-buffer.ts';

export type Words = readonly CommandArgument[];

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
/** The number of arguments of each XADD option, not counting the `=` or `~` that may follow MAXLEN and MINID. */
const XADD_OPTIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    NOMKSTREAM: 0,
    KEEPREF: 0,
    DELREF: 0,
    ACKED: 0,
    MAXLEN: 1,
    MINID: 1,
    LIMIT: 1,
    IDMPAUTO: 1,
    IDMP: 2,
  }),
);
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

/** Removes the IDMP or IDMPAUTO option from an XADD. Returns `words` itself if there is none. */
export function withoutIdempotence(words: Words): Words {
  for (let at = 2; ; ) {
    const option = upperCaseArgument(words[at]);
    const count = XADD_OPTIONS.get(option);
    if (count === undefined) return words;
    if (option.startsWith('IDMP')) return words.toSpliced(at, 1 + count);
    at += 1 + count + Number(/^[=~]$/.test(upperCaseArgument(words[at + 1])));
  }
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
