/** PFADD, PFCOUNT and PFMERGE. Unlike in Redis, PFCOUNT does not cache its result in the value, so it never writes. */
import { COLLECTIONS } from '@torc/base/ports/transport';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import { lookUpString, readString } from '../key-access.ts';
import { notify } from '../pubsub/notify.ts';
import { OK_REPLY, ONE_REPLY, type Row } from '../table/row.ts';
import { INT64_MIN } from '../values/int64.ts';
import { rewrite } from '../values/rewrite.ts';
import {
  cachedCount,
  denseRegister,
  encode,
  isDense,
  mergeInto,
  raise,
  requireHyperLogLog,
  setDenseRegister,
} from './encoding.ts';
import { estimate, observationOf, REGISTER_COUNT, REGISTER_VALUES } from './registers.ts';

/** All commands share these decoded registers. */
const REGISTERS = new Uint8Array(REGISTER_COUNT);

/** Returns the value that was just read, without copying it. It is valid until the next read. */
function viewedValue({ view }: Call): Uint8Array {
  const value = view.bytes.subarray(view.valueStart, view.valueEnd);
  requireHyperLogLog(value);
  return value;
}

/** Calls `offer` with the register and the value of each of PFADD's elements. */
function observe({ bytes, starts, ends, count }: CommandArgs, offer: (index: number, register: number) => void): void {
  for (let arg = 2; arg < count; arg += 1) {
    const observation = observationOf(bytes, starts[arg] as number, ends[arg] as number);
    offer(Math.floor(observation / REGISTER_VALUES), observation % REGISTER_VALUES);
  }
}

/** Like the next function, returns the new value, or `undefined` if no register has changed. */
function addToDense(args: CommandArgs, stored: Uint8Array): Uint8Array | undefined {
  let changed: Uint8Array | undefined;
  observe(args, (index, register) => {
    if (denseRegister(changed ?? stored, index) >= register) return;
    setDenseRegister((changed ??= new Uint8Array(stored)), index, register);
  });
  return changed;
}

function addToSparse(args: CommandArgs, stored: Uint8Array | undefined): Uint8Array | undefined {
  REGISTERS.fill(0);
  if (stored !== undefined && args.count > 2) mergeInto(REGISTERS, stored);
  let isChanged = stored === undefined;
  observe(args, (index, register) => {
    if (raise(REGISTERS, index, register)) isChanged = true;
  });
  return isChanged ? encode(REGISTERS, true) : undefined;
}

const pfadd: Row = {
  name: 'pfadd',
  since: '2.8.9',
  summary: 'Adds elements to a HyperLogLog.',
  complexity: 'O(1) for each element',
  syntax: 'key [element ...]',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'insert'] }],
  needsFeature: COLLECTIONS,
  replyIfChanged: ONE_REPLY,
  run(call): void {
    const stored = readString(call, 1) ? viewedValue(call) : undefined;
    const value =
      stored !== undefined && isDense(stored) ? addToDense(call.args, stored) : addToSparse(call.args, stored);
    if (value === undefined) return call.reply.integer(0);
    rewrite(call, value);
    notify(call, 'pfadd', 1);
    call.reply.integer(1);
  },
};

const pfcount: Row = {
  name: 'pfcount',
  since: '2.8.9',
  summary: 'Estimates the number of distinct elements in the union of HyperLogLogs.',
  complexity: 'O(1) for each key',
  syntax: 'key ...',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RW', 'access'], last: -1, notes: 'RW as in Redis, which caches the count in the value' }],
  needsFeature: COLLECTIONS,
  run(call): void {
    const { args, reply } = call;
    REGISTERS.fill(0);
    for (let arg = 1; arg < args.count; arg += 1) {
      if (!lookUpString(call, arg)) continue;
      const value = viewedValue(call);
      const cached = args.count === 2 ? cachedCount(value) : undefined;
      if (cached !== undefined) return reply.int64(cached);
      mergeInto(REGISTERS, value);
    }
    // Only a forged value has an estimate beyond 64 bits. Redis then answers with the lowest integer.
    const count = estimate(REGISTERS);
    reply.int64(count < 2 ** 63 ? BigInt(count) : INT64_MIN);
  },
};

const pfmerge: Row = {
  name: 'pfmerge',
  since: '2.8.9',
  summary: 'Adds the elements of HyperLogLogs to another one.',
  complexity: 'O(1) for each key',
  syntax: 'destkey:key [sourcekey:key ...]',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'insert'] }, { flags: ['RO', 'access'], first: 2, last: -1 }],
  needsFeature: COLLECTIONS,
  replyIfChanged: OK_REPLY,
  run(call): void {
    let maySparse = true;
    REGISTERS.fill(0);
    for (let arg = 1; arg < call.args.count; arg += 1) {
      if (!lookUpString(call, arg)) continue;
      const value = viewedValue(call);
      maySparse &&= !isDense(value);
      mergeInto(REGISTERS, value);
    }
    readString(call, 1);
    rewrite(call, encode(REGISTERS, maySparse));
    notify(call, 'pfadd', 1);
    call.reply.ok();
  },
};

export const HYPERLOGLOG_ROWS: readonly Row[] = [pfadd, pfcount, pfmerge];
