/** PFADD, PFCOUNT and PFMERGE. Unlike in Redis, PFCOUNT does not cache its result in the value, so it never writes. */
import { hash32 } from '@torc/base/hash';
import { copyToSlab } from '@torc/base/slab';
import { argLength, type CommandArgs } from '../args.ts';
import { argsFitOneBatch } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { countWrite, lookUpString, readString } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { runTimeSlicedSteps, timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { OK_REPLY, INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { INT64_MIN } from '../values/int64.ts';
import { replaceValueKeepingType } from '../values/rewrite.ts';
import {
  cachedCardinality,
  denseRegister,
  encodeRegisters,
  histogramOfValue,
  isDense,
  mergeRegisters,
  raiseRegisterIfLower,
  requireHyperLogLog,
  setDenseRegister,
  withSparseRegisterRaised,
} from './encoding.ts';
import { estimateOfDense } from './recent-estimates.ts';
import {
  estimateCardinality,
  hashToRegisterIndexAndValue,
  Histogram,
  REGISTER_COUNT,
  DISTINCT_VALUES_PER_REGISTER,
} from './registers.ts';

/** All commands share these decoded registers, so none may keep them across a yield. */
const REGISTERS = new Uint8Array(REGISTER_COUNT);

/** With more elements, decoding all registers once is cheaper than a pass over the runs for each. */
const MAX_SPLICED_ELEMENTS = 4;

/** Returns the value that was just read, without copying it. It is valid until the next read. */
function viewedValue({ view }: Call): Uint8Array {
  const value = view.bytes.subarray(view.valueStart, view.valueEnd);
  requireHyperLogLog(value);
  return value;
}

/** Calls `offer` with each register that PFADD's elements select, and a value for it. */
type Observations = (offer: (index: number, register: number) => void) => void;

function observe({ bytes, starts, ends }: CommandArgs, arg: number, offer: Parameters<Observations>[0]): void {
  const observation = hashToRegisterIndexAndValue(bytes, starts[arg] as number, ends[arg] as number);
  offer(Math.floor(observation / DISTINCT_VALUES_PER_REGISTER), observation % DISTINCT_VALUES_PER_REGISTER);
}

function addFew(call: Call): void {
  add(call, (offer) => {
    for (let arg = 2; arg < call.args.count; arg += 1) observe(call.args, arg, offer);
  });
}

/** Collects the elements in registers of its own, so that it reads the key only after its last yield. */
function* addMany(call: Call): TimeSlicedSteps {
  const { args } = call;
  const observed = new Uint8Array(REGISTER_COUNT);
  const collect = (index: number, register: number): boolean => raiseRegisterIfLower(observed, index, register);
  const pace = new YieldPacer();
  for (let arg = 2; arg < args.count; arg += 1) {
    observe(args, arg, collect);
    if (pace.shouldYield(argLength(args, arg))) yield;
  }
  add(call, (offer) => {
    for (let index = 0; index < REGISTER_COUNT; index += 1)
      if (observed[index] !== 0) offer(index, observed[index] as number);
  });
}

function add(call: Call, observations: Observations): void {
  const stored = readString(call, 1) ? viewedValue(call) : undefined;
  const value =
    stored !== undefined && isDense(stored)
      ? addToDense(observations, stored)
      : addToSparse(call.args, observations, stored);
  if (value === undefined) {
    countWrite(call, 1, call.db);
    return call.reply.integer(0);
  }
  replaceValueKeepingType(call, value);
  notifyKeyspaceEvent(call, 'pfadd', 1);
  call.reply.integer(1);
}

/** Like the next function, returns the new value, or `undefined` if no register has changed. */
function addToDense(observations: Observations, stored: Uint8Array): Uint8Array | undefined {
  let changed: Uint8Array | undefined;
  observations((index, register) => {
    if (denseRegister(changed ?? stored, index) >= register) return;
    setDenseRegister((changed ??= copyToSlab(stored, 0, stored.length)), index, register);
  });
  return changed;
}

function addToSparse(
  args: CommandArgs,
  observations: Observations,
  stored: Uint8Array | undefined,
): Uint8Array | undefined {
  if (stored !== undefined && args.count <= 2 + MAX_SPLICED_ELEMENTS) {
    let value: Uint8Array | undefined = stored;
    observations((index, register) => (value &&= withSparseRegisterRaised(value, index, register)));
    if (value !== undefined) return value === stored ? undefined : value;
  }
  REGISTERS.fill(0);
  if (stored !== undefined && args.count > 2) mergeRegisters(REGISTERS, stored);
  let isChanged = stored === undefined;
  observations((index, register) => {
    if (raiseRegisterIfLower(REGISTERS, index, register)) isChanged = true;
  });
  return isChanged ? encodeRegisters(REGISTERS, true) : undefined;
}

/** Merges the values of all keys into `registers`, and returns whether any of them is dense. */
function* mergeKeys(call: Call, registers: Uint8Array): TimeSlicedSteps<boolean> {
  let hasDense = false;
  const pace = new YieldPacer();
  for (let arg = 1; arg < call.args.count; arg += 1) {
    const isFound = lookUpString(call, arg);
    if (isFound) {
      const value = viewedValue(call);
      hasDense ||= isDense(value);
      mergeRegisters(registers, value);
    }
    // A value has thousands of registers, so each is a step.
    if (isFound || pace.shouldYield(0)) yield;
  }
  return hasDense;
}

function countOne(call: Call): void {
  if (!lookUpString(call, 1)) return call.reply.integer(0);
  const value = viewedValue(call);
  const cached = cachedCardinality(value);
  if (cached !== undefined) return call.reply.int64(cached);
  if (!isDense(value)) return replyEstimate(call, estimateCardinality(histogramOfValue(value)));
  const { bytes, starts, ends } = call.args;
  replyEstimate(call, estimateOfDense(value, hash32(bytes, starts[1] as number, ends[1] as number, 0)));
}

function* countUnion(call: Call): TimeSlicedSteps {
  const registers = new Uint8Array(REGISTER_COUNT);
  yield* mergeKeys(call, registers);
  replyEstimate(call, estimateCardinality(Histogram.of(registers)));
}

/** Only a forged value has an estimate beyond 64 bits. Redis then answers with the lowest integer. */
function replyEstimate({ reply }: Call, count: number): void {
  reply.int64(count < 2 ** 63 ? BigInt(count) : INT64_MIN);
}

const pfadd: CommandTableRow = {
  name: 'pfadd',
  since: '2.8.9',
  summary: 'Adds elements to a HyperLogLog.',
  complexity: 'O(1) for each element',
  syntax: 'key [element ...]',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'insert'] }],
  replyIfChanged: INTEGER_ONE_REPLY,
  run: (call) => (argsFitOneBatch(call.args) ? addFew(call) : runTimeSlicedSteps(call, addMany(call))),
};

const pfcount: CommandTableRow = {
  name: 'pfcount',
  since: '2.8.9',
  summary: 'Estimates the number of distinct elements in the union of HyperLogLogs.',
  complexity: 'O(1) for each key',
  syntax: 'key ...',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RW', 'access'], last: -1, notes: 'RW as in Redis, which caches the count in the value' }],
  run: (call) => (call.args.count === 2 ? countOne(call) : runTimeSlicedSteps(call, countUnion(call))),
};

const pfmerge: CommandTableRow = {
  name: 'pfmerge',
  since: '2.8.9',
  summary: 'Adds the elements of HyperLogLogs to another one.',
  complexity: 'O(1) for each key',
  syntax: 'destkey:key [sourcekey:key ...]',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'insert'] }, { flags: ['RO', 'access'], first: 2, last: -1 }],
  replyIfChanged: OK_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const registers = new Uint8Array(REGISTER_COUNT);
    const hasDense = yield* mergeKeys(call, registers);
    readString(call, 1);
    replaceValueKeepingType(call, encodeRegisters(registers, !hasDense));
    notifyKeyspaceEvent(call, 'pfadd', 1);
    call.reply.ok();
  }),
};

export const HYPERLOGLOG_COMMANDS: readonly CommandTableRow[] = [pfadd, pfcount, pfmerge];
