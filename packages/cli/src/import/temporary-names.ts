/**
 * Generates names for the temporary keys in which `--replace` builds collections. Each name hashes to the same slot as
 * the final key, as RENAME requires.
 */
import { randomBytes } from 'node:crypto';
import { SLOT_COUNT, slotOfKey } from '@torc/base/position';
import { MAX_KEY_BYTES } from './key-sink.ts';

export class TemporaryNames {
  readonly #run = randomBytes(6).toString('hex');
  #count = 0;
  /** A hash tag for each slot. It is computed on first use. */
  #tags: readonly string[] | undefined;

  /**
   * If possible, the name starts with `key`, so that an ACL prefix pattern that allows the key also allows the name.
   */
  next(key: Uint8Array): Uint8Array {
    const slot = slotOfKey(key);
    this.#tags ??= hashTags();
    this.#count += 1;
    const suffix = Buffer.from(`{${this.#tags[slot]}}torc-import-${this.#run}-${this.#count}`);
    const name = Buffer.concat([key, suffix]);
    return name.length <= MAX_KEY_BYTES && slotOfKey(name) === slot ? name : suffix;
  }
}

function hashTags(): string[] {
  const tags = new Array<string>(SLOT_COUNT);
  for (let number = 0, missing = SLOT_COUNT; missing > 0; number += 1) {
    const slot = slotOfKey(Buffer.from(String(number)));
    if (tags[slot] === undefined) missing -= 1;
    tags[slot] ??= String(number);
  }
  return tags;
}
