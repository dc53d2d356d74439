/**
 * Tracks the interrupted call of a cursor that wraps other cursors, after one of them returned
 * `CURSOR_NEEDS_DISK_READ`.
 *
 * The caller must either repeat the same call, which resumes it, or start a new seek, which abandons it. Calling `next`
 * during an interrupted seek is a bug, because the cursor is only partly positioned.
 */
import { assert } from '@torc/base/assert';
import { KeyBuffer } from './key-buffer.ts';

export const NO_PENDING_CURSOR_CALL = 0;
const IN_NEXT = 1;
const IN_SEEK = 2;

export type PendingCursorCallKind = typeof NO_PENDING_CURSOR_CALL | typeof IN_NEXT | typeof IN_SEEK;

export class InterruptedCursorCall {
  call: PendingCursorCallKind = NO_PENDING_CURSOR_CALL;
  /** The key of the last seek. */
  readonly target: KeyBuffer = new KeyBuffer();

  /**
   * Called at the start of the cursor's `next`. Returns `true` for a new call, or `false` if it resumes a call that
   * `CURSOR_NEEDS_DISK_READ` interrupted.
   */
  beginsStep(): boolean {
    if (this.call === IN_NEXT) return false;
    assert(
      this.call === NO_PENDING_CURSOR_CALL,
      'after CURSOR_NEEDS_DISK_READ, the caller must repeat the call or seek',
    );
    this.call = IN_NEXT;
    return true;
  }

  /** Returns `true` if this starts a new seek, whose key is copied to `target`, or `false` if it resumes one. */
  beginsSeek(key: Uint8Array, start: number, end: number): boolean {
    if (this.call === IN_SEEK && this.target.equals(key, start, end)) return false;
    this.call = IN_SEEK;
    this.target.set(key, start, end);
    return true;
  }
}
