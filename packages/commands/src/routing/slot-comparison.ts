/** Compares the slots of a call's keys, whatever the layout of their database is. */
import { keyLengthThroughHashTag, ringPositionOf, slotOf } from '@torc/base/position';
import type { KeyBytes } from '@torc/node/usage/key-prefix';
import type { CommandArgs } from '../args.ts';
import type { Command } from '../command.ts';
import { keyArguments, MAX_KEYS_EXTRACTED_PER_COMMAND } from '../table/keys.ts';

/** Looks for a key whose slot differs from that of the first key, among at most `MAX_KEYS_EXTRACTED_PER_COMMAND`. */
export class SlotComparison {
  /** The two keys, once they are found. */
  differing: readonly [KeyBytes, KeyBytes] | undefined;
  #first: KeyBytes | undefined;
  #slot = 0;
  #count = 0;

  addKeys(command: Command, args: CommandArgs): this {
    if (this.#isDone) return this;
    for (const arg of keyArguments(command, args)) {
      if (this.#isDone) break;
      this.add(keyAt(args, arg));
    }
    return this;
  }

  add(key: KeyBytes): void {
    if (this.#isDone) return;
    const slot = slotOf(ringPositionOf(key.bytes, key.start, key.end));
    this.#count += 1;
    if (this.#first === undefined) {
      this.#first = key;
      this.#slot = slot;
    } else if (slot !== this.#slot) this.differing = [this.#first, key];
  }

  get #isDone(): boolean {
    return this.differing !== undefined || this.#count >= MAX_KEYS_EXTRACTED_PER_COMMAND;
  }
}

export function keyAt({ bytes, starts, ends }: CommandArgs, arg: number): KeyBytes {
  return { bytes, start: starts[arg] as number, end: ends[arg] as number };
}

export function positionAt({ bytes, starts, ends }: CommandArgs, arg: number): number {
  return ringPositionOf(bytes, starts[arg] as number, ends[arg] as number);
}

/**
 * Fast path that neither hashes nor allocates: whether all keys are equal up to the end of their hash tags, and so
 * share a slot.
 */
export function haveOneTagPrefix({ keySpecs }: Command, { bytes, starts, ends, count }: CommandArgs): boolean {
  const spec = keySpecs[0];
  if (spec === undefined || keySpecs.length > 1 || spec.find !== undefined || spec.countAt !== undefined) return false;
  const { first, last, step } = spec;
  const from = starts[first] as number;
  const length = keyLengthThroughHashTag(bytes, from, ends[first] as number);
  const lastArg = Math.min(
    last < 0 ? count + last : first + last,
    count - 1,
    first + (MAX_KEYS_EXTRACTED_PER_COMMAND - 1) * step,
  );
  for (let arg = first + step; arg <= lastArg; arg += step) {
    const start = starts[arg] as number;
    if ((ends[arg] as number) - start < length) return false;
    for (let at = 0; at < length; at += 1) if (bytes[start + at] !== bytes[from + at]) return false;
  }
  return length > 0;
}
