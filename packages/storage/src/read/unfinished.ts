/**
 * The call that a cursor over other cursors is in the middle of, because one of those answered `NEEDS_DISK`.
 *
 * After such an answer comes the same call, which goes on where it stood, or a seek, which gives it up. A step in the
 * middle of a seek would start from a place that is half left already: it is refused as a bug.
 */
import { assert } from '@torc/base/assert';
import { KeyBuffer } from './key-buffer.ts';

export const FINISHED = 0;
const IN_NEXT = 1;
const IN_SEEK = 2;

export type CallCode = typeof FINISHED | typeof IN_NEXT | typeof IN_SEEK;

export class Unfinished {
  call: CallCode = FINISHED;
  /** Of the last seek. */
  readonly target: KeyBuffer = new KeyBuffer();

  /** Whether a step begins; `false`: it goes on. */
  beginsStep(): boolean {
    if (this.call === IN_NEXT) return false;
    assert(this.call === FINISHED, 'after "needs disk" a cursor gets the same call again, or a seek');
    this.call = IN_NEXT;
    return true;
  }

  /** Whether a seek begins, its key copied to `target`; `false`: it goes on. */
  beginsSeek(key: Uint8Array, start: number, end: number): boolean {
    if (this.call === IN_SEEK && this.target.equals(key, start, end)) return false;
    this.call = IN_SEEK;
    this.target.set(key, start, end);
    return true;
  }
}
