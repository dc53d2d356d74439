/**
 * Generates random sequences of cursor calls, and compares any cursor's results with those of an `ArrayCursor`. The
 * keys are few, and some are prefixes of others, so that sources, bounds and seek targets often coincide.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { compareBytes } from '@torc/base/bytes';
import { encodeRecord } from '@torc/base/record/codec';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '../../src/cursor.ts';
import { ArrayCursor, type ArrayEntry } from './array-cursor.ts';
import { fakeBlockFor, entryAt, retryWithBlocks } from './flaky-cursor.ts';
import { recordHistoryOf } from './history.ts';

function engineKey(bucket: number, ...rest: number[]): Uint8Array {
  return Uint8Array.of(0, bucket, 1, 2, 3, 4, ...rest);
}

/** The test keys, in sorted order. */
export const KEYS: readonly Uint8Array[] = [
  engineKey(0),
  engineKey(0, 0),
  engineKey(0, 0, 0),
  engineKey(0, 0, 1),
  engineKey(0, 1),
  engineKey(0, 0x61),
  engineKey(0, 0x61, 0),
  engineKey(0, 0x61, 0x62),
  engineKey(0, 0xff),
  engineKey(0, 0xff, 0xff),
  engineKey(1),
  engineKey(1, 0x61),
  engineKey(2, 0x61, 0x61),
];

/** Generates seek targets: the test keys, and keys below and above all of them. */
export const anySeekTarget: fc.Arbitrary<Uint8Array> = fc.constantFrom(
  new Uint8Array(0),
  ...KEYS,
  Uint8Array.of(0, 1, 0),
  Uint8Array.of(0xff),
);

export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}

/** Generates an entry with any test key. All records come from the same generated write history. */
export const anyEntry: fc.Arbitrary<ArrayEntry> = fc.record({
  key: fc.constantFrom(...KEYS),
  record: fc.constantFrom(...recordHistoryOf(1).map(encodeRecord)),
});

/** Generates the entries of one cursor source, sorted and without duplicate keys. */
export const anyEntries: fc.Arbitrary<ArrayEntry[]> = fc
  .uniqueArray(anyEntry, { selector: (entry) => KEYS.indexOf(entry.key), maxLength: 10 })
  .map((entries) => entries.sort((a, b) => compareKeys(a.key, b.key)));

export const anyDiskMisses: fc.Arbitrary<number[]> = fc.array(fc.constantFrom(0, 0, 1, 2), { maxLength: 17 });

/** The newest entry of each key; `sources` are newest first. */
export function mergeModel(sources: readonly (readonly ArrayEntry[])[]): ArrayEntry[] {
  return KEYS.flatMap((key) => sources.flat().find((entry) => entry.key === key) ?? []).map((entry) => ({ ...entry }));
}

export type CursorCall =
  | { readonly call: 'next' }
  /** With `giveUp`, the seek is made even if the previous call is still waiting for a block. */
  | { readonly call: 'seek'; readonly key: Uint8Array; readonly giveUp: boolean };

const anyStep: fc.Arbitrary<CursorCall> = fc.oneof(
  { weight: 3, arbitrary: fc.constant<CursorCall>({ call: 'next' }) },
  {
    weight: 1,
    arbitrary: fc.record({
      call: fc.constant('seek' as const),
      key: anySeekTarget,
      giveUp: fc.boolean(),
    }),
  },
);

export const anyCursorCalls: fc.Arbitrary<CursorCall[]> = fc.array(anyStep, { minLength: 1, maxLength: 30 });

/**
 * Runs a program and checks each result. A call that needs a block is retried with it, or abandoned for the next seek.
 */
export function checkCursorCalls(
  cursor: Cursor,
  expected: readonly ArrayEntry[],
  program: readonly CursorCall[],
): void {
  const model = new ArrayCursor(expected);
  for (const [at, step] of program.entries()) {
    const following = program[at + 1];
    const mayGiveUp = following !== undefined && 'giveUp' in following && following.giveUp;
    if (mayGiveUp) {
      const code = make(cursor, step);
      make(model, step);
      if (code !== CURSOR_NEEDS_DISK_READ) check(cursor, code, model);
      else if (at % 2 === 0) cursor.provide(fakeBlockFor(cursor.wants));
      continue;
    }
    const code = retryWithBlocks(cursor, () => make(cursor, step));
    make(model, step);
    check(cursor, code, model);
  }
}

function make(cursor: Cursor, step: CursorCall): CursorResultCode {
  if (!('key' in step)) return cursor.next();
  // Pass a new buffer each time: a cursor must not rely on the caller's bytes between calls.
  const bytes = Uint8Array.of(7, ...step.key, 7);
  return cursor.seek(bytes, 1, bytes.length - 1);
}

function check(cursor: Cursor, code: CursorResultCode, model: ArrayCursor): void {
  const there = model.isAtEntry;
  assert.equal(code, there ? CURSOR_AT_ENTRY : CURSOR_AT_END);
  if (there) assert.deepEqual(entryAt(cursor), entryAt(model));
}
