/** The arguments of the command that a script is calling. The object and its buffers are reused. */
import { writeLatin1 } from '@torc/base/bytes';
import type { CommandArgs } from '../args.ts';

/** A longer command gets buffers of its own, which are released with the next command. */
const KEPT_BYTES = 4096;
const KEPT_ARGS = 64;

export class ScriptArgs implements CommandArgs {
  readonly #kept = {
    bytes: new Uint8Array(KEPT_BYTES),
    starts: new Int32Array(KEPT_ARGS),
    ends: new Int32Array(KEPT_ARGS),
  };
  bytes: Uint8Array = this.#kept.bytes;
  starts: Int32Array = this.#kept.starts;
  ends: Int32Array = this.#kept.ends;
  count = 0;

  /** Replaces the arguments with these byte strings. */
  set(words: readonly string[]): void {
    const count = words.length;
    let size = 0;
    for (let arg = 0; arg < count; arg += 1) size += (words[arg] as string).length;
    const kept = this.#kept;
    const bytes = size <= KEPT_BYTES ? kept.bytes : new Uint8Array(size);
    const starts = count <= KEPT_ARGS ? kept.starts : new Int32Array(count);
    const ends = count <= KEPT_ARGS ? kept.ends : new Int32Array(count);
    let at = 0;
    for (let arg = 0; arg < count; arg += 1) {
      const word = words[arg] as string;
      starts[arg] = at;
      at = writeLatin1(bytes, at, word);
      ends[arg] = at;
    }
    this.bytes = bytes;
    this.starts = starts;
    this.ends = ends;
    this.count = count;
  }
}
