/**
 * Decides whether a node may write the stored forms that release 0.3 does not know. While the gate is closed, a command
 * uses the older form. Readers must not depend on it: a follower can receive a new form before the new topology.
 */
export interface FormatGatePolicy {
  readonly isDone: boolean;
  /** Proposes the upgrade if it may succeed now, and returns a promise for the end of that attempt. */
  attemptIfPossible(): Promise<void> | undefined;
  /**
   * Like `attemptIfPossible`, but with a timeout from the start of the attempt, after which it returns `undefined`. The
   * timeout grows with the bytes that the waiting commands would otherwise rewrite.
   */
  attemptWithShortWait(rewriteBytes: number): Promise<void> | undefined;
}

export class FormatGate {
  /** Undefined on a standalone node, whose gate is always open. */
  policy: FormatGatePolicy | undefined;

  get isOpen(): boolean {
    return this.policy === undefined || this.policy.isDone;
  }

  /** Returns whether the gate is open. If not, asks the ring to open it for later commands. */
  request(): boolean {
    void this.opening();
    return this.isOpen;
  }

  /** Asks the ring to open a closed gate. Returns a promise if it may do so soon; the caller then checks `isOpen`. */
  opening(): Promise<void> | undefined {
    return this.isOpen ? undefined : this.policy?.attemptIfPossible();
  }

  /**
   * Like `opening`, for a command that should rewrite `rewriteBytes` in the older form rather than wait for members
   * that do not answer. If it returns a promise, the command should run again after that.
   */
  shortWait(rewriteBytes: number): Promise<void> | undefined {
    return this.isOpen ? undefined : this.policy?.attemptWithShortWait(rewriteBytes);
  }
}
