/** What a connection waits for before its next command can run: its keys from the disk, its own long work, or the end of a pause. */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';

export class CommandWait {
  isOn = false;
  /** It is not for a pause of all commands: this one is under way. */
  isUnderWay = false;
  /** What it needs has been brought: the command may read in the turn what is missing after all. */
  isLoaded = false;
  /** Why that could not be brought. */
  #failure: Error | undefined;

  /** `isAll`: the command then has all that it needs. `done` is given what `work` brought. */
  begin(work: Promise<unknown>, isAll: boolean, done: (brought: unknown) => void): void {
    this.isOn = true;
    this.isUnderWay = isAll;
    const end = (brought: unknown): void => {
      this.isOn = false;
      this.isUnderWay = false;
      this.isLoaded = isAll;
      done(brought);
    };
    void work.then(end, (error: unknown) => {
      if (!(error instanceof DamageError || error instanceof DiskError || error instanceof Refusal)) throw error;
      // Where keys were loaded, the command meets it itself, at the key that it is about.
      this.#failure = error;
      end(undefined);
    });
  }

  /** Answers it once. */
  takeFailure(): Error | undefined {
    const failure = this.#failure;
    if (failure !== undefined) this.#failure = undefined;
    return failure;
  }
}
